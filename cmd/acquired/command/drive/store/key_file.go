package store

import (
	"strings"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
)

// These match the settings of AWS, rclone, s3cmd, MinIO and Ceph, in INI, shell or JSON syntax.
var (
	namedKeyID  = argtype.LazyRegexp(`(?i)(?:\b|_)access_?key(?:_?id)?["']?\s*[=:]\s*["']?([^\s"',{]+)`)
	namedSecret = argtype.LazyRegexp(`(?i)secret_?(?:access_?)?key["']?\s*[=:]\s*["']?([^\s"',{]+)`)
)

// ReadKeyFile reads an S3 access key from a file in any of the usual forms.
func ReadKeyFile(name string) (id, secret string, err error) {
	content, err := cli.ReadSecret(name)
	if err != nil {
		return "", "", err
	}
	id, secret, ok := parseKey(string(content))
	if !ok {
		return "", "", cli.Usage("%s must have exactly one access key id and one secret key, for example on two lines", name)
	}
	return id, secret, nil
}

// parseKey extracts an access key from text. It accepts named settings, two words, or ID and secret joined by a colon
// or a comma. It ignores comments, and the header of the CSV file that AWS exports.
func parseKey(text string) (id, secret string, ok bool) {
	var lines []string
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); !strings.HasPrefix(line, "#") && !strings.HasPrefix(strings.ToLower(line), "access key id,") {
			lines = append(lines, line)
		}
	}
	text = strings.TrimSpace(strings.Join(lines, "\n"))
	if secrets := namedSecret().FindAllStringSubmatch(text, -1); secrets != nil {
		ids := namedKeyID().FindAllStringSubmatch(namedSecret().ReplaceAllString(text, ""), -1)
		if len(ids) != 1 || len(secrets) != 1 {
			return "", "", false
		}
		return ids[0][1], secrets[0][1], true
	}
	words := strings.Fields(text)
	if i := strings.IndexAny(text, ":,"); len(words) == 1 && i > 0 {
		words = []string{text[:i], text[i+1:]}
	}
	if len(words) != 2 || words[1] == "" {
		return "", "", false
	}
	return words[0], words[1], true
}
