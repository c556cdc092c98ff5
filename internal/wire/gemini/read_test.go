package gemini_test

import (
	"errors"
	"fmt"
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

// Google accepts a single value instead of a list. Such a body has the same envelope, and the
// same can be removed, as with the list.
func TestGoogleTakesASingleValueForAList(t *testing.T) {
	const generate, embed = "/v1beta/models/m:generateContent", "/v1beta/models/m:batchEmbedContents"
	for _, c := range []struct{ target, single, list string }{
		{generate, `{"contents":{"parts":{"text":"Hello"}}}`, `{"contents":[{"parts":[{"text":"Hello"}]}]}`},
		{generate, `{"contents":{"role":"model","parts":{"inlineData":{"mimeType":"image/png"}}}}`, `{"contents":[{"role":"model","parts":[{"inlineData":{"mimeType":"image/png"}}]}]}`},
		{generate, `{"tools":{"functionDeclarations":{"name":"f"},"googleSearch":{}}}`, `{"tools":[{"functionDeclarations":[{"name":"f"}],"googleSearch":{}}]}`},
		{generate, `{"tools":{"function_declarations":{"name":"f"}},"toolConfig":{"functionCallingConfig":{"mode":"ANY","allowedFunctionNames":"f"}}}`,
			`{"tools":[{"function_declarations":[{"name":"f"}]}],"toolConfig":{"functionCallingConfig":{"mode":"ANY","allowedFunctionNames":["f"]}}}`},
		{generate, `{"generationConfig":{"responseModalities":"AUDIO"}}`, `{"generationConfig":{"responseModalities":["AUDIO"]}}`},
		{embed, `{"requests":{"model":"models/m","content":{"parts":{"text":"a"}}}}`, `{"requests":[{"model":"models/m","content":{"parts":[{"text":"a"}]}}]}`},
	} {
		said := func(body string) string {
			w, rt := target(t, c.target)
			var e wire.Envelope
			if err := w.Read(rt, []byte(body), &e); err != nil {
				return err.Error()
			}
			return fmt.Sprint(e.Features, e.Optional, e.Tools, e.OptionalTools, e.Messages, e.Prior, e.HasTools)
		}
		if a, b := said(c.single), said(c.list); a != b {
			t.Errorf("%s\nalone   %s\nin list %s", c.single, a, b)
		}
	}
	w, rt := target(t, generate)
	for _, c := range []struct {
		body, want string
		strip      correction.Features
	}{
		{`{"tools":{"functionDeclarations":{"name":"f"},"googleSearch":{}}}`, `{"tools":{"functionDeclarations":{"name":"f"}}}`, correction.WebSearch},
		{`{"tools":{"functionDeclarations":{"name":"f"},"googleSearch":{}}}`, `{"tools":{"googleSearch":{}}}`, correction.FunctionTools},
		{`{"tools":{"googleSearch":{}}}`, "", correction.WebSearch},
	} {
		var e wire.Envelope
		if err := w.Read(rt, []byte(c.body), &e); err != nil {
			t.Fatal(err)
		}
		got, err := wire.Rewrite(nil, []byte(c.body), &e, &wire.Change{Strip: c.strip, Temperature: -1})
		if c.want == "" && !errors.Is(err, wire.ErrKept) || c.want != "" && string(got) != c.want {
			t.Errorf("%s: got %s, %v; want %s", c.body, got, err, c.want)
		}
	}
	if w, rt = target(t, "/v1/chat/completions"); w.Read(rt, []byte(`{"model":"m","messages":{"role":"user"}}`), new(wire.Envelope)) == nil {
		t.Error("OpenAI's wire takes no single message for a list")
	}
}

func TestResponseFormatInABatch(t *testing.T) {
	w, rt := target(t, "/v1beta/models/m:batchGenerateContent")
	body := `{"batch":{"inputConfig":{"requests":{"requests":[{"request":{"generationConfig":{"responseFormat":{"image":{}}}}}]}}}}`
	var got correction.Features
	err := wire.BatchLines(w, rt, []byte(body), func(_ wire.Line, e *wire.Envelope) error {
		got |= e.Features
		return nil
	})
	if err != nil || got != correction.ImageOutput {
		t.Errorf("uses %v, %v", got.Names(), err)
	}
}
