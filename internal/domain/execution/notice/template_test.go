package notice_test

import (
	"strings"
	"testing"

	"andon/internal/domain/execution/notice"
)

func TestTemplateFaultsHaveTheirLine(t *testing.T) {
	for _, c := range []struct {
		text string
		line int
		want string
	}{
		{"Hello\n{{.Modle}}", 2, `".Modle" is not a field`},
		{"a\n{{if .Model}}{{if .Until}}{{else}}\n{{.Secret}}{{end}}{{end}}", 3, "not a field"}, // in a branch that no sample takes
		{"{{.What.String}}", 1, "not a field"},
		{"\n\n{{printf \"%s\" .Model}}", 3, "calls"},
		{"{{.Model | len}}", 1, "calls"},
		{"{{range 1000000000}}x{{end}}", 1, "constants"},
		{"{{range .What}}\n{{range $.What}}{{end}}{{end}}", 2, "one range inside another"},
		{"{{$x := .Model}}", 1, "variables"},
		{"{{.}}", 1, "one field"},
		{"{{with .Instead}}{{.Reason}}{{end}}", 1, "$.Reason"},
		{"{{define \"x\"}}a{{end}}b", 1, "define"},
		{"{{template \"notice\"}}", 1, "only fields"},
		{"a\nb\n{{if .Model}}", 3, "unexpected EOF"},
		{"a\n{{range .Reason}}{{end}}", 2, "range can't iterate"},
	} {
		if got := notice.CheckTemplate(c.text); got == nil || got.Line != c.line || !strings.Contains(got.Detail, c.want) {
			t.Errorf("%q: got %v, want line %d: %s", c.text, got, c.line, c.want)
		}
	}
}

func TestRender(t *testing.T) {
	f := notice.Fields{Model: notice.List{"a", "b"}, What: notice.List{"x", "y"}, Reason: "{{.Page}}", Page: "p"}.Without("Page")
	got, err := notice.Render("{{.Model}}:{{range .What}} {{.}}{{$.Page}};{{end}}\n\n{{with .Until}}{{.}}{{end}}\n\n{{.Reason}}\n", &f)
	if want := "a, b: x; y;\n\n{{.Page}}"; err != nil || got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
