package people

import (
	"errors"
	"strings"
	"testing"
)

// formatHash returns a hash with these parameters, whose salt and tag have these sizes.
func formatHash(params string, saltSize, tagSize int) string {
	salt := b64.EncodeToString(make([]byte, saltSize))
	tag := b64.EncodeToString(make([]byte, tagSize))
	return "$argon2id$v=19$" + params + "$" + salt + "$" + tag
}

func TestCheckHash_BoundsOfTheParameters(t *testing.T) {
	t.Parallel()
	for params, valid := range map[string]bool{
		"m=8,t=1,p=1":        true,
		"m=262144,t=16,p=16": true,
		"m=16,t=1,p=2":       true,
		"m=15,t=1,p=2":       false,
		"m=7,t=1,p=1":        false,
		"m=262145,t=1,p=1":   false,
		"m=256,t=0,p=1":      false,
		"m=256,t=17,p=1":     false,
		"m=256,t=1,p=0":      false,
		"m=256,t=1,p=17":     false,
	} {
		if err := CheckHash(formatHash(params, SaltBytes, tagBytes)); (err == nil) != valid {
			t.Errorf("%s: got the error %v", params, err)
		}
	}
}

func TestCheckHash_Format(t *testing.T) {
	t.Parallel()
	const params = "m=64,t=1,p=1"
	good := formatHash(params, SaltBytes, tagBytes)
	for _, tc := range []struct {
		name, hash string
		want       error
	}{
		{"shortest salt and tag", formatHash(params, 8, 16), nil},
		{"longest salt and tag", formatHash(params, 64, 64), nil},
		{"short salt", formatHash(params, 7, 16), errHash},
		{"long salt", formatHash(params, 65, 16), errHash},
		{"short tag", formatHash(params, 8, 15), errHash},
		{"long tag", formatHash(params, 8, 65), errHash},
		{"salt that ends in another character", strings.Replace(good, "A$", "A!$", 1), errHash},
		{"tag that ends in another character", good + "!", errHash},
		{"line break in the salt", strings.Replace(good, "A$", "A\n$", 1), errHash},
		{"text in front", "x" + good, errHash},
		{"another part", good + "$", errHash},
		{"another algorithm", strings.Replace(good, "argon2id", "argon2i", 1), errHash},
		{"another version", strings.Replace(good, "v=19", "v=16", 1), errHash},
		{"two parameters", formatHash("m=64,t=1", 8, 16), errHash},
		{"four parameters", formatHash(params+",x=1", 8, 16), errHash},
		{"parameter without a name", formatHash("64,t=1,p=1", 8, 16), errHash},
		{"leading zero", formatHash("m=064,t=1,p=1", 8, 16), errHash},
	} {
		if err := CheckHash(tc.hash); !errors.Is(err, tc.want) {
			t.Errorf("%s: got %v, want %v", tc.name, err, tc.want)
		}
	}
}

func TestVerify_ReportsADamagedHash(t *testing.T) {
	t.Parallel()
	if ok, err := Verify("damaged", ""); ok || !errors.Is(err, errHash) {
		t.Errorf("got %t and %v", ok, err)
	}
}

func TestOutdated(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, hash string
		want       bool
	}{
		{"current", formatHash("m=64,t=1,p=1", SaltBytes, tagBytes), false},
		{"other parameters", formatHash("m=32,t=1,p=1", SaltBytes, tagBytes), true},
		{"shorter salt", formatHash("m=64,t=1,p=1", 8, tagBytes), true},
		{"shorter tag", formatHash("m=64,t=1,p=1", SaltBytes, 16), true},
		{"damaged", "damaged", true},
	} {
		if got := Outdated(tc.hash, quick); got != tc.want {
			t.Errorf("%s: got %t", tc.name, got)
		}
	}
}
