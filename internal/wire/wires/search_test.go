package wires

import (
	"errors"
	"testing"

	"andon/correction"
	"andon/internal/wire"
)

// Other providers with OpenAI's API have their own switches for a web search. Each is
// recognised, and can be removed if another tool stays.
func TestSearchesOfOtherProvidersAreTakenOut(t *testing.T) {
	const f = `"tools":[{"type":"function","function":{"name":"f"}}]`
	for _, at := range []string{"/v1/chat/completions", "/v1/responses"} {
		for _, c := range []struct{ member, left string }{
			{`"plugins":[{"id":"web","max_results":3}]`, `"plugins":[]`},
			{`"plugins":[{"id":"file-parser"},{"id":"web"}]`, `"plugins":[{"id":"file-parser"}]`},
			{`"search_parameters":{"mode":"on","sources":[{"type":"web"}]}`, ``},
			{`"search_parameters":{}`, ``},
			{`"enable_search":true`, ``},
		} {
			w, rt := target(t, at)
			var e wire.Envelope
			body, want := `{"model":"m",`+c.member+`,`+f+`}`, `{"model":"m",`+f+`}`
			if c.left != "" {
				want = `{"model":"m",` + c.left + `,` + f + `}`
			}
			if err := w.Read(rt, []byte(body), &e); err != nil || e.Features&correction.WebSearch == 0 {
				t.Errorf("%s: no search of the web, %v", body, err)
				continue
			}
			if got, err := wire.Rewrite(nil, []byte(body), &e, &wire.Change{Strip: correction.WebSearch, Temperature: -1}); err != nil || string(got) != want {
				t.Errorf("%s: got %s, %v; want %s", body, got, err, want)
			}
			body = `{"model":"m",` + c.member + `}`
			if err := w.Read(rt, []byte(body), &e); err != nil {
				t.Fatal(err)
			}
			if got, err := wire.Rewrite(nil, []byte(body), &e, &wire.Change{Strip: correction.WebSearch, Temperature: -1}); !errors.Is(err, wire.ErrKept) {
				t.Errorf("%s: got %s, %v", body, got, err)
			}
		}
		for _, off := range []string{`"plugins":[{"id":"file-parser"}]`, `"plugins":[{"id":"web","enabled":false}]`, `"plugins":null`, `"search_parameters":{"mode":"off"}`, `"search_parameters":null`, `"enable_search":false`} {
			w, rt := target(t, at)
			var e wire.Envelope
			if err := w.Read(rt, []byte(`{"model":"m",`+off+`}`), &e); err != nil || e.Features&(correction.WebSearch|correction.Tools) != 0 {
				t.Errorf("%s: %v %v", off, e.Features, err)
			}
		}
	}
}
