package password_test

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"

	"acquired/server/auth/password"
)

// TestCodesOfTheStandard: the vectors of RFC 6238, appendix B, in 6 digits.
func TestCodesOfTheStandard(t *testing.T) {
	t.Parallel()
	secret := []byte("12345678901234567890")
	for unix, want := range map[int64]string{
		1111111109: "081804", 1111111111: "050471", 1234567890: "005924", 2000000000: "279037", 20000000000: "353130",
	} {
		now := time.Unix(unix, 0)
		if got := password.Code(secret, uint64(unix/30)); got != want {
			t.Errorf("the code at %d is %s, want %s", unix, got, want)
		}
		for late, good := range map[time.Duration]bool{0: true, 30 * time.Second: true, -30 * time.Second: true, time.Minute: false, -time.Minute: false} {
			step, ok := password.Step(secret, want[:3]+" "+want[3:], now.Add(late))
			if ok != good || ok && step != uint64(unix/30) {
				t.Errorf("the code of %d, %s later, is of step %d, %t", unix, late, step, ok)
			}
		}
	}
}

func TestMain(m *testing.M) {
	password.Serve()
	os.Exit(m.Run())
}

func TestPasswords(t *testing.T) {
	t.Parallel()
	var here *password.Hasher
	key := []byte("key")
	salt := password.Salt(key, "/user/rosa")
	hash := here.HashWithParameters(key, salt, "cafe\u0301 au lait, s'il vous plait")
	for _, test := range []struct {
		key, hash []byte
		text      string
		want      bool
	}{
		{key, hash, "caf\u00e9 au lait, s'il vous plait", true}, // as another keyboard writes it
		{key, hash, "cafe au lait, s'il vous plait", false},
		{[]byte("another"), hash, "caf\u00e9 au lait, s'il vous plait", false},
		{key, nil, "caf\u00e9 au lait, s'il vous plait", false},
	} {
		if got := here.Is(test.key, test.hash, test.text); got != test.want {
			t.Errorf("%q is right: %t, want %t", test.text, got, test.want)
		}
	}
}

func TestRules(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"correct horse battery staple": "",
		"жёлтыйпаровозик":              "",
		"my password is in the garden": "",
		"k7#Qv9x!Lm2$Rt8":              "",
		"fourteen bytes":               "15 characters, but has 14",
		"我的密码啊":                        "15 characters, but has 5",
		"ﷺ":                            "15 characters, but has 1",
		"e\u0301a\u0301i\u0301o\u0301u\u0301y\u0301n\u0303c\u0327": "15 characters, but has 8",
		strings.Repeat("long ", 205):                               "1025 bytes",
		strings.Repeat("a", 15):                                    "predictable",
		strings.Repeat("я", 500):                                   "predictable",
		strings.Repeat("tulip ", 5):                                "predictable",
		"123456789012345":                                          "predictable",
		"zyxwvutsrqponmlk":                                         "predictable",
		"qwertyuiopasdfgh":                                         "predictable",
		"1qaz2wsx3edc4rfv":                                         "predictable",
		"PasswordPassword":                                         "predictable",
		"Password12345678!":                                        "predictable",
		"Rosalind.Franklin2026":                                    "predictable",
	} {
		err := password.CheckFor("rosalind.franklin", text)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %q", text, err, want)
		}
	}
}

// TestHashesRecordTheirParameters: so the parameters can change without resetting passwords.
func TestHashesRecordTheirParameters(t *testing.T) {
	t.Parallel()
	var here *password.Hasher
	key, salt, words := []byte("key"), make([]byte, 16), "correct horse battery staple"
	cheap := here.HashWithCost(key, salt, words, 64, 1)
	// Formats 1 and 2 stored only the salt and the digest.
	unrecorded := here.HashWithCost(key, salt, words, 19<<10, 2)[:48]
	for name, hash := range map[string][]byte{"current": here.HashWithParameters(key, salt, words), "other": cheap, "unrecorded": unrecorded} {
		if !here.Is(key, hash, words) || here.Is(key, hash, words+"!") {
			t.Errorf("a hash with the %s parameters does not tell the password from another", name)
		}
	}
	if here.Is(key, cheap[:48], words) || here.Is(key, append(cheap[:48:48], 1, 0xff, 0xff, 0xff, 0xff, 0, 0), words) {
		t.Error("a hash with missing or damaged parameters is accepted")
	}
}

// TestHasher: a process of its own makes the same hashes, and the node does without it.
func TestHasher(t *testing.T) {
	t.Parallel()
	var here *password.Hasher
	key, salt, words := []byte("key"), make([]byte, 16), "correct horse battery staple"
	want := here.HashWithParameters(key, salt, words)
	for _, test := range []struct {
		hasher *password.Hasher
		works  bool
	}{
		{password.NewHasher(os.Args[0], "hash-password"), true},
		{password.NewHasher("/none"), false},
		{password.NewHasher("head", "-c", "1"), false},
	} {
		if got := test.hasher.HashWithParameters(key, salt, words); !bytes.Equal(got, want) {
			t.Errorf("the hash is %x, in the node %x", got, want)
		}
		if got := test.hasher.Works(); got != test.works {
			t.Errorf("a process makes hashes: %t, want %t", got, test.works)
		}
	}
}

func TestRecoveryCodes(t *testing.T) {
	t.Parallel()
	random := make([]byte, password.RecoveryBytes(3))
	for i := range random {
		random[i] = byte(i * 37)
	}
	codes := password.RecoveryCodes(random, 3)
	if len(codes) != 3 || len(codes[2]) != 11 {
		t.Fatalf("the codes are %q", codes)
	}
	if got := password.Recovery(codes, " "+codes[1][:5]+codes[1][6:]); got != 2 {
		t.Errorf("the second code has the number %d", got)
	}
	if got := password.Recovery(codes, ""); got != 0 {
		t.Errorf("no code has the number %d", got)
	}
}
