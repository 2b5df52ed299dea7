package blob

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"acquired/proto/fault"
)

// awsSTS answers as AWS documents it, because no store that runs locally throttles or limits a role's sessions.
type awsSTS struct {
	// throttle is how many more requests are throttled.
	throttle int
	// refusal is the code and message of every answer, if set.
	refusal  [2]string
	requests []time.Time
	policy   string
}

func (a *awsSTS) RoundTrip(req *http.Request) (*http.Response, error) {
	a.requests, a.policy = append(a.requests, time.Now()), req.FormValue("Policy")
	w := httptest.NewRecorder()
	refuse := func(code, message string) {
		w.WriteHeader(http.StatusBadRequest)
		fmt.Fprintf(w, "<ErrorResponse><Error><Type>Sender</Type><Code>%s</Code><Message>%s</Message></Error></ErrorResponse>", code, message)
	}
	switch a.throttle--; {
	case a.throttle >= 0:
		refuse("Throttling", "Rate exceeded")
	case a.refusal[0] != "":
		refuse(a.refusal[0], a.refusal[1])
	case must(time.ParseDuration(req.FormValue("DurationSeconds")+"s")) > time.Hour:
		refuse("ValidationError", "The requested DurationSeconds exceeds the MaxSessionDuration set for this role.")
	default:
		fmt.Fprint(w, "<AssumeRoleResponse><AssumeRoleResult><Credentials><SessionToken>t</SessionToken></Credentials></AssumeRoleResult></AssumeRoleResponse>")
	}
	return w.Result(), nil
}

func (a *awsSTS) assume(t *testing.T, role string, may Permissions, lifetime time.Duration) error {
	s := &S3{config: S3Config{
		Name: "aws", STSEndpoint: "https://sts.invalid", Region: "eu-west-1", RoleARN: role, AccessKeyID: "id", SecretKey: "hush",
		Bucket: "sky", Prefix: "survey/", Transport: a,
	}}
	_, err := s.assumeRole(t.Context(), "rosa", may, lifetime)
	return err
}

const roleOfAWS = "arn:aws:iam::111122223333:role/lend"

func TestSTSIsRetriedWithBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sts := &awsSTS{throttle: 4}
		wantKind(t, "throttled four times", sts.assume(t, roleOfAWS, Permissions{Read: true}, time.Hour), "")
		if first, last := sts.requests[1].Sub(sts.requests[0]), sts.requests[4].Sub(sts.requests[3]); first == 0 || last < 4*first {
			t.Errorf("got pauses from %s to %s, want them to grow", first, last)
		}
		wantKind(t, "always throttled", (&awsSTS{throttle: 100}).assume(t, roleOfAWS, Permissions{Read: true}, time.Hour), fault.Unavailable)
	})
}

func TestTheMessageOfSTSReachesTheUser(t *testing.T) {
	for want, sts := range map[string]*awsSTS{
		"exceeds the MaxSessionDuration set for this role. (a role allows 1h by default": {},
		"400 AccessDenied: not authorized with (secret) to perform sts:AssumeRole":       {refusal: [2]string{"AccessDenied", "not authorized\nwith hush to perform sts:AssumeRole"}},
	} {
		err := sts.assume(t, roleOfAWS, Permissions{Read: true}, 2*time.Hour)
		wantKind(t, want, err, fault.Conflict)
		if !strings.Contains(err.Error(), want) {
			t.Errorf("got %q, want %q in it", err, want)
		}
	}
}

func TestTheLongestSessionPolicyFits(t *testing.T) {
	const limitOfSTS = 2048
	c := S3Config{RoleARN: "arn:aws-us-gov:iam::111122223333:role/lend", Bucket: strings.Repeat("b", 63), Prefix: strings.Repeat("&", 255) + "/"}
	if policy := c.sessionPolicy(Permissions{Read: true, Write: true, Delete: true}, true); len(policy) > limitOfSTS {
		t.Errorf("the policy has %d bytes, and STS accepts %d", len(policy), limitOfSTS)
	}
}

func TestSessionPolicyUsesKMSOnlyThroughS3(t *testing.T) {
	for _, test := range []struct {
		role, objects string
		may           Permissions
		kms           []string
	}{
		{roleOfAWS, "arn:aws:s3:::sky/survey/*", Permissions{Read: true}, []string{"kms:Decrypt"}},
		{"arn:aws-cn:iam::111122223333:role/lend", "arn:aws-cn:s3:::sky/survey/*", Permissions{Write: true}, []string{"kms:Decrypt", "kms:GenerateDataKey"}},
		{roleOfAWS, "arn:aws:s3:::sky/survey/*", Permissions{Delete: true}, nil},
		{"arn:aws:iam:::role/ceph", "arn:aws:s3:::sky/survey/*", Permissions{Read: true, Write: true}, nil},
	} {
		sts := &awsSTS{}
		wantKind(t, test.role, sts.assume(t, test.role, test.may, time.Hour), "")
		var policy struct{ Statement []statement }
		wantKind(t, "decode", json.Unmarshal([]byte(sts.policy), &policy), "")
		var kms []string
		for _, s := range policy.Statement {
			if s.Condition["StringLike"]["kms:ViaService"] != nil {
				kms = s.Action
			} else if !slices.Contains(s.Resource, test.objects) {
				t.Errorf("%s: got a statement for %q, want it to name %s", test.role, s.Resource, test.objects)
			}
		}
		if !slices.Equal(kms, test.kms) {
			t.Errorf("%s with %+v: got the KMS actions %q, want %q", test.role, test.may, kms, test.kms)
		}
	}
}

func TestSessionPolicyForCurrentObjects(t *testing.T) {
	c := S3Config{Bucket: "sky"}
	text := c.sessionPolicy(Permissions{Read: true, Write: true, Delete: true, CurrentOnly: true}, false)
	var policy struct{ Statement []statement }
	wantKind(t, "decode", json.Unmarshal([]byte(text), &policy), "")
	var got []string
	for _, s := range policy.Statement {
		got = append(got, s.Action...)
	}
	want := []string{"s3:ListBucket", "s3:GetObject", "s3:PutObject", "s3:AbortMultipartUpload", "s3:ListMultipartUploadParts", "s3:DeleteObject"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
