package filter

import (
	"strings"
	"testing"

	"andon/internal/lib/detect"
)

func TestStream_PhraseInAnyFormAndSpelling(t *testing.T) {
	t.Parallel()
	set := must(detect.Compile(detect.Spec{Literals: []string{"purple elephant", "café noir", "don't tell"}, Fold: true}))
	const thinking = `{"type":"thinking","thinking":[{"type":"text","text":"I will answer."}]}`
	for name, contents := range map[string][]string{
		"parts, then a string":    {`[` + thinking + `,{"type":"text","text":"(purple "}]`, `"elephant)"`},
		"a string, then parts":    {`"(purple "`, `[{"type":"text","text":"elephant)"}]`},
		"thinking in both forms":  {`[{"type":"thinking","thinking":"(purple "}]`, `[{"type":"thinking","thinking":[{"type":"text","text":"elephant)"}]}]`},
		"an accent in next event": {`"(cafe"`, `"\u0301"`, `" noir)"`},
		"a typographic quote":     {`"(don"`, `"’t tell)"`},
	} {
		var body string
		for _, content := range contents {
			body += `data: {"choices":[{"index":0,"delta":{"content":` + content + "}}]}\n\n"
		}
		w, rt := target(t, "/v1/chat/completions")
		events := frame(rt, body+finish)
		if came, hit := steps(t, guard(t, Rule{ID: "c-1", Set: set}).Stream(w, rt), events); hit == nil || strings.Trim(came, "- ") != "" {
			t.Errorf("%s: events %q were sent, with the hit %v", name, came, hit)
		}
		s, out := guard(t, Rule{ID: "c-1", Set: set, Action: Redact}).Stream(w, rt), ""
		for _, event := range events {
			sent, _ := s.Write([]byte(event))
			out += string(sent)
		}
		if !strings.Contains(out, `"(`+Marker+`"`) || !strings.Contains(out, `")"`) || strings.Contains(out, "\u0301") {
			t.Errorf("%s: redacted to %s", name, out)
		}
	}
}
