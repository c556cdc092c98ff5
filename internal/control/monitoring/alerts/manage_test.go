package alerts

import (
	"strings"
	"testing"
)

func TestWarnAboutLinks(t *testing.T) {
	for _, c := range []struct{ configured, base, want string }{
		{"", "http://127.0.0.1:7070", "only this machine"},
		{"https://localhost:7070", "https://localhost:7070", "only this machine"},
		{"", "https://andon-control-0:7070", "may not open on other machines"},
		{"", "https://10.0.0.5:7070", "may not open on other machines"},
		{"https://andon.acme.example", "https://andon.acme.example", ""},
	} {
		got := warnAboutLinks(c.configured, c.base)
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("With control.url %q and links to %s, the warning is %q.", c.configured, c.base, got)
		}
	}
}
