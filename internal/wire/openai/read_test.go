package openai_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// target returns the wire and route of a POST.
func target(t testing.TB, target string) (wire.Wire, wire.Route) {
	t.Helper()
	path, query, _ := strings.Cut(target, "?")
	w, rt, ok := wires.Match("POST", path, query, http.Header{}.Get)
	if !ok {
		t.Fatalf("POST %s is not known", target)
	}
	return w, rt
}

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

// oneField returns a form with a model and one more field.
func oneField(name, value string) string {
	const part = "--b\r\nContent-Disposition: form-data; name="
	return part + "\"model\"\r\n\r\nm\r\n" + part + `"` + name + "\"\r\n\r\n" + value + "\r\n--b--\r\n"
}

const oneFieldType = "multipart/form-data; boundary=b"

func TestLogprobsOfTranscriptions(t *testing.T) {
	_, rt := target(t, "/v1/audio/transcriptions")
	var e wire.Envelope
	if err := wire.ReadForm(rt, oneFieldType, []byte(oneField("include[]", "logprobs")), &e); err != nil || e.Features&correction.Logprobs == 0 {
		t.Errorf("%v, %v", e.Features.Names(), err)
	}
}
