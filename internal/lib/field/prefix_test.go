package field

import "testing"

func TestParsePrefix_Forms(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{ // "": an error
		"192.0.2.7":            "192.0.2.7/32",
		"192.0.2.7/24":         "192.0.2.0/24",
		"2001:db8::1":          "2001:db8::1/128",
		"::ffff:192.0.2.7":     "192.0.2.7/32",
		"::ffff:192.0.2.7/120": "192.0.2.0/24",
		"::ffff:192.0.2.7/95":  "",
		"fe80::1%eth0":         "",
		"fe80::1%eth0/64":      "",
		"192.0.2.7/33":         "",
		"acme":                 "",
		"":                     "",
	} {
		p, err := ParsePrefix(text)
		if (err != nil) != (want == "") || err == nil && p.String() != want {
			t.Errorf("ParsePrefix(%q) = %v, %v; want %q", text, p, err, want)
		}
	}
}
