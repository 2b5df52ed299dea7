package fsm_test

import (
	"cmp"
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/notify"
	"acquired/fsm/project"
	"acquired/fsm/source"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A repeatedPut is a put, and a second one that may leave some of its settings out.
type repeatedPut struct {
	name          string
	command       *command.Definition
	first, second proto.Message
	// leftOut is the detail of the second put's refusal, or empty if it is accepted.
	leftOut string
}

func (p repeatedPut) send(as *fsmtest.Client, req proto.Message) error {
	_, err := fsmtest.Do(as, command.Command[proto.Message, proto.Message]{Definition: p.command}, req)
	return err
}

func repeatedPuts(t *testing.T) []repeatedPut {
	client := func(c *pb.ClientSettings) proto.Message {
		c.Id = "/workload/wiki"
		return &pb.PutClientRequest{Client: c}
	}
	ldap := func(c *pb.SourceConfig) *statev1.RecordSourceRequest {
		c.Name, c.Kind, c.Base, c.Into = "uni", source.LDAP, "dc=org", "/user/uni"
		return &statev1.RecordSourceRequest{Source: c}
	}
	provider := func(c *pb.SourceConfig) *statev1.RecordSourceRequest {
		c.Name, c.Kind, c.Into = "fed", source.SAML, "/user/fed"
		return &statev1.RecordSourceRequest{Source: c}
	}
	endPasswords := provider(&pb.SourceConfig{})
	endPasswords.EndLocalPasswords = true
	store := func(endpoint string, s *pb.StoreSettings) proto.Message {
		s.Name, s.Endpoint, s.AccessKeyId, s.Bucket = "main", endpoint, "id", "drives"
		return &statev1.RecordStoreRequest{Store: s}
	}
	issuer := func(keys string, i *pb.Issuer) proto.Message {
		i.Issuer, i.Audience, i.Algorithm, i.Discover = "https://ci", "acquired", "RS256", keys == ""
		i.Subject = cmp.Or(i.Subject, "/user/{sub}")
		record, err := identity.Recordable(i)
		if err != nil {
			t.Fatal(err)
		}
		return &statev1.RecordIssuerRequest{Issuer: record, Keys: []byte(keys)}
	}
	const s3, moved = "https://s3.example.org", "https://new.example.org"
	return []repeatedPut{
		{"client", identity.PutClient.Definition,
			client(&pb.ClientSettings{Redirects: []string{"https://a/"}, RequiredRoles: []string{"/role/staff"}, Trusted: true}),
			client(&pb.ClientSettings{Redirects: []string{"https://b/"}}), "required_roles,trusted"},
		{"source", source.Record.Definition,
			ldap(&pb.SourceConfig{RequiredGroups: []string{"hpc"}, IntervalSeconds: 60}), ldap(&pb.SourceConfig{}), "interval_seconds,required_groups"},
		{"source with defaults", source.Record.Definition,
			ldap(&pb.SourceConfig{IntervalSeconds: 300, UserBase: "dc=org", GroupBase: "dc=org"}), ldap(&pb.SourceConfig{}), ""},
		{"source without guests", source.Record.Definition, provider(&pb.SourceConfig{NoGuests: true}), provider(&pb.SourceConfig{}), ""},
		{"source with passwords", source.Record.Definition, provider(&pb.SourceConfig{LocalPasswords: true}), provider(&pb.SourceConfig{}), "local_passwords"},
		{"source that ends passwords", source.Record.Definition, provider(&pb.SourceConfig{LocalPasswords: true}), endPasswords, ""},
		{"store", bucket.RecordStore.Definition,
			store(s3, &pb.StoreSettings{Encrypt: true, GraceSeconds: 60}), store(s3, &pb.StoreSettings{}), "encrypt,grace_seconds"},
		{"store with the default grace period", bucket.RecordStore.Definition,
			store(s3, &pb.StoreSettings{}), store(s3, &pb.StoreSettings{}), ""},
		{"store with the default grace period of format 9", bucket.RecordStore.Definition,
			store(s3, &pb.StoreSettings{GraceSeconds: 14 * 24 * 60 * 60}), store(s3, &pb.StoreSettings{}), ""},
		{"store at a new address", bucket.RecordStore.Definition,
			store(s3, &pb.StoreSettings{Region: "us-east-1"}), store(moved, &pb.StoreSettings{}), ""},
		{"store that gets a KMS key", bucket.RecordStore.Definition,
			store(s3, &pb.StoreSettings{Encrypt: true}), store(s3, &pb.StoreSettings{KmsKey: "key"}), ""},
		{"store that loses its KMS key", bucket.RecordStore.Definition,
			store(s3, &pb.StoreSettings{KmsKey: "key"}), store(s3, &pb.StoreSettings{Encrypt: true}), "kms_key"},
		{"dataset", bucket.Place.Definition,
			&pb.PlaceDatasetRequest{Path: "/data/sky", Store: "lab", Bucket: "sky", Prefix: "survey/"},
			&pb.PlaceDatasetRequest{Path: "/data/sky", Store: "lab", Bucket: "sky"}, "prefix"},
		{"issuer", identity.RecordIssuer.Definition,
			issuer("old", &pb.Issuer{Subject: "/user/{id}", Match: []string{"sub=main:{id}"}}), issuer("new", &pb.Issuer{}), "match"},
		{"issuer that loses its keys", identity.RecordIssuer.Definition, issuer("keys", &pb.Issuer{}), issuer("", &pb.Issuer{}), "keys"},
		{"issuer that gets keys", identity.RecordIssuer.Definition, issuer("", &pb.Issuer{}), issuer("keys", &pb.Issuer{}), ""},
		{"certification", project.SetLevels.Definition,
			&pb.SetLevelsRequest{Path: "/workload/wiki", Levels: "low/low/low", ExpiresUnixNanos: 1, Evidence: "audit"},
			&pb.SetLevelsRequest{Path: "/workload/wiki", Levels: "high/low/low"}, "evidence,expires_unix_nanos"},
		{"levels", project.SetLevels.Definition,
			&pb.SetLevelsRequest{Path: "/data/sky", Levels: "high/low/low"}, &pb.SetLevelsRequest{Path: "/data/sky"}, "levels"},
		{"field", project.PutField.Definition,
			&pb.PutFieldRequest{Name: "funder", Choices: []string{"ERC"}}, &pb.PutFieldRequest{Name: "funder", Label: "Funder"}, "choices"},
		{"field with a label", project.PutField.Definition,
			&pb.PutFieldRequest{Name: "funder", Label: "Funder"}, &pb.PutFieldRequest{Name: "funder", Choices: []string{"ERC"}}, ""},
		{"webhook", notify.PutWebhook.Definition,
			&pb.PutWebhookRequest{Name: "chat", Ca: []byte("ca"), Events: []string{"job"}}, &pb.PutWebhookRequest{Name: "chat"}, "ca,events"},
		{"mail", notify.RecordMailServer.Definition,
			&statev1.RecordMailServerRequest{Tls: "implicit", Username: "hpc"}, &statev1.RecordMailServerRequest{}, "tls,username"},
		{"mail with the default mode", notify.RecordMailServer.Definition,
			&statev1.RecordMailServerRequest{Tls: notify.StartTLS}, &statev1.RecordMailServerRequest{}, ""},
		{"mail that returns to the default mode", notify.RecordMailServer.Definition,
			&statev1.RecordMailServerRequest{Tls: "none"}, &statev1.RecordMailServerRequest{Tls: notify.StartTLS}, ""},
	}
}

// newPutSite returns a cluster that has the objects which repeatedPuts refer to.
func newPutSite(t *testing.T, format uint32) *fsmtest.Machine {
	m := fsmtest.New(t)
	fsmtest.Must(m.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
	m.Clause("/", command.View)
	m.Directory("/project")
	m.Leaf("/workload/wiki")
	m.Leaf("/role/staff")
	m.Leaf("/data/sky")
	lab := &pb.StoreSettings{Name: "lab", Endpoint: "https://lab.example.org", AccessKeyId: "id"}
	fsmtest.Must(m.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{Store: lab})
	return m
}

func TestPutRefusesToLeaveOutAStoredSetting(t *testing.T) {
	t.Parallel()
	for _, put := range repeatedPuts(t) {
		t.Run(put.name, func(t *testing.T) {
			m := newPutSite(t, command.LeftOutFormat)
			for range 2 {
				if err := put.send(m.Operator, put.first); err != nil {
					t.Fatal(err)
				}
			}
			if err := put.send(m.Principal("/user/eve"), put.second); !errors.Is(err, fault.Denied) {
				t.Errorf("without permission: got %v, want denied", err)
			}
			err := put.send(m.Operator, put.second)
			if put.leftOut == "" {
				if err != nil {
					t.Errorf("got %v, want success", err)
				}
				return
			}
			refusal, ok := errors.AsType[*fault.Fault](err)
			if !ok || refusal.Kind != fault.Conflict || refusal.Details["left_out"] != put.leftOut {
				t.Fatalf("got %v, want a conflict that names %s", err, put.leftOut)
			}

			replacing := proto.Clone(put.second).ProtoReflect()
			replacing.Set(replacing.Descriptor().Fields().ByName("replace"), protoreflect.ValueOfBool(true))
			if err := put.send(m.Operator, replacing.Interface()); err != nil {
				t.Errorf("with replace: %v", err)
			}
			if err := put.send(m.Operator, put.second); err != nil {
				t.Errorf("after the settings were removed: %v", err)
			}
		})
	}
}

func TestPutOfFormat9MayLeaveOutSettings(t *testing.T) {
	t.Parallel()
	for _, put := range repeatedPuts(t) {
		m := newPutSite(t, 9)
		if err := errors.Join(put.send(m.Operator, put.first), put.send(m.Operator, put.second)); err != nil {
			t.Errorf("%s: %v", put.name, err)
		}
	}
}
