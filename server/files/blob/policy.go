package blob

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// awsRole matches the ARN of a role in an AWS account, and captures its partition. Other stores have no
// account number there.
var awsRole = regexp.MustCompile(`^arn:(aws[a-z-]*):iam::\d{12}:role/`)

type statement struct {
	Effect           string
	Action, Resource []string
	Condition        map[string]map[string][]string `json:",omitempty"`
}

func stringLike(key, pattern string) map[string]map[string][]string {
	return map[string]map[string][]string{"StringLike": {key: {pattern}}}
}

// sessionPolicy returns an IAM policy for the bucket and prefix, without white space, which Ceph would refuse.
func (c *S3Config) sessionPolicy(may Permissions, withKMS bool) string {
	partition := "aws"
	if role := awsRole.FindStringSubmatch(c.RoleARN); role != nil {
		partition = role[1]
	}
	bucketARN := "arn:" + partition + ":s3:::" + c.Bucket
	objectsARN := bucketARN + "/" + c.Prefix + "*"
	objects := statement{Effect: "Allow", Resource: []string{objectsARN}}
	// The condition lets S3 use KMS keys on behalf of the credential's holder, who cannot call KMS directly.
	kms := statement{Effect: "Allow", Action: []string{"kms:Decrypt"}, Resource: []string{"*"}, Condition: stringLike("kms:ViaService", "s3.*")}
	var statements []statement
	if may.Read {
		// "aws s3 cp" reads the tags of a large object that it copies.
		objects.Action = append(objects.Action, "s3:GetObject", "s3:GetObjectVersion", "s3:GetObjectTagging", "s3:GetObjectVersionTagging")
		// SeaweedFS requires objectsARN as a second resource. The condition must include the prefix's final slash:
		// otherwise a key for "data/" could also list "data2/".
		list := statement{Effect: "Allow", Action: []string{"s3:ListBucket", "s3:ListBucketVersions"}, Resource: []string{bucketARN, objectsARN}}
		if c.Prefix != "" {
			list.Condition = stringLike("s3:prefix", c.Prefix+"*")
		}
		statements = append(statements, list)
	}
	if may.Write {
		objects.Action = append(objects.Action, "s3:PutObject", "s3:PutObjectTagging", "s3:AbortMultipartUpload", "s3:ListMultipartUploadParts")
		kms.Action = append(kms.Action, "kms:GenerateDataKey") // a multipart upload needs both
	}
	if may.Delete {
		objects.Action = append(objects.Action, "s3:DeleteObject", "s3:DeleteObjectVersion")
	}
	statements = append(statements, objects)
	if may.CurrentOnly {
		for i := range statements {
			statements[i].Action = slices.DeleteFunc(statements[i].Action, coversVersionsOrTags)
		}
	}
	if withKMS && (may.Read || may.Write) {
		statements = append(statements, kms)
	}
	var policy strings.Builder
	encoder := json.NewEncoder(&policy)
	encoder.SetEscapeHTML(false) // escapes could take a long prefix over the size limit
	_ = encoder.Encode(struct {  // cannot fail
		Version   string
		Statement []statement
	}{"2012-10-17", statements})
	return strings.TrimSpace(policy.String())
}

func coversVersionsOrTags(action string) bool {
	return strings.Contains(action, "Version") || strings.Contains(action, "Tagging")
}
