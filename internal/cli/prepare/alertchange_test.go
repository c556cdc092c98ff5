package prepare

import (
	"strings"
	"testing"
)

func TestDecodeSecret(t *testing.T) {
	t.Parallel()
	for _, saved := range []string{"key", "\ufeffkey\r\n", "\n key\u00a0\n\n", "\"key\" \r\n", "key\r\n\x1a", "\xff\xfek\x00e\x00y\x00\r\x00\n\x00", "\xfe\xff\x00k\x00e\x00y"} {
		got, err := decodeSecret(strings.NewReader(saved))
		if got != "key" || err != nil {
			t.Errorf("%q gives %q, %v", saved, got, err)
		}
	}
	for saved, want := range map[string]string{
		"\r\n":                         "is empty",
		"hidden\nhidden":               "more than one line",
		"hidden\xe4 ":                  "not in UTF-8",
		strings.Repeat("hidden", 1000): "4096 bytes",
	} {
		_, err := decodeSecret(strings.NewReader(saved))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%.20q gives the error %v", saved, err)
		}
	}
}
