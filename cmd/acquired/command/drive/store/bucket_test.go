package store

import "testing"

func TestParseKey(t *testing.T) {
	for _, text := range []string{
		"ID\ns/e+c=\n", "ID s/e+c=", "ID:s/e+c=\r\n", "# the lab\nID\n\ns/e+c=",
		"Access key ID,Secret access key\r\nID,s/e+c=\r\n",
		"[lab]\naws_access_key_id = ID\naws_secret_access_key = s/e+c=\n",
		"export AWS_SECRET_ACCESS_KEY='s/e+c='\nexport AWS_ACCESS_KEY_ID=ID\n",
		"access_key = ID\nsecret_key = s/e+c=\n",
		`{"accessKey":"ID","secretKey":"s/e+c="}`,
		`{"AccessKey": {"AccessKeyId": "ID", "SecretAccessKey": "s/e+c="}}`,
	} {
		if id, secret, ok := parseKey(text); !ok || id != "ID" || secret != "s/e+c=" {
			t.Errorf("%q: got %q and %q", text, id, secret)
		}
	}
	for _, text := range []string{"", "ID", "ID:", "a b c", "secret_key = s", "access_key=a\nsecret_key=b\naccess_key=c\nsecret_key=d"} {
		if _, _, ok := parseKey(text); ok {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestWithProfile(t *testing.T) {
	const process = "credential_process = new " + processFlag
	for _, test := range []struct{ name, config, want string }{
		{"sky", "", "[profile sky]\n" + process + "\n"},
		{"default", "# mine\n[profile a]\nx = 1", "# mine\n[profile a]\nx = 1\n\n[default]\n" + process + "\n"},
		{"sky", "[profile  sky]\noutput = json\ncredential_process=old " + processFlag + "\n\n[profile b]\ncredential_process = b\n",
			"[profile  sky]\n" + process + "\noutput = json\n\n[profile b]\ncredential_process = b\n"},
		{"sky", "[profile sky]\nrole_arn = mine\n", ""},
	} {
		if got, ok := withProfile(test.config, test.name, []string{process}); got != test.want || ok != (test.want != "") {
			t.Errorf("%q: got %q and %t, want %q", test.config, got, ok, test.want)
		}
	}
}
