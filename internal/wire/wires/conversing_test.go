package wires

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/wire"
)

const (
	threeItems    = `[{"role":"developer","content":"a"},{"role":"user","content":"b"},{"role":"assistant","content":"c"}]`
	threeSteps    = `[{"type":"system_input","content":"a"},{"type":"user_input","content":"b"},{"type":"model_output","content":"c"}]`
	threeContents = `{"systemInstruction":{"parts":[{"text":"s"}]},"contents":[{"role":"user"},{"role":"model"},{"role":"user"}]}`
)

// conversing has, for each API that generates, a request with three turns and a system prompt,
// or the reason why it cannot have them. An API with turns but no system prompt has an example
// without one, and says why in noSystem.
var conversing = map[string]struct{ example, reason, noSystem string }{
	"openai.chat":                  {example: `{"model":"m","messages":` + threeItems + `}`},
	"openai.responses":             {example: `{"model":"m","input":` + threeItems + `}`},
	"openai.responses.compact":     {example: `{"model":"m","input":` + threeItems + `}`},
	"openai.decisions":             {example: `{"model":"m","input":` + threeItems + `}`},
	"openai.completions":           {reason: "its prompt is one text"},
	"anthropic.messages":           {example: `{"model":"m","system":"s","messages":[{"role":"user"},{"role":"assistant"},{"role":"user"}]}`},
	"anthropic.complete":           {reason: "its prompt is one text"},
	"gemini.generateContent":       {example: threeContents},
	"gemini.streamGenerateContent": {example: threeContents},
	"gemini.interactions":          {example: `{"model":"m","input":` + threeSteps + `}`},
	"gemini.decisions":             {example: `{"model":"m","input":` + threeSteps + `}`},
}

// Without this, disable system_prompt and clamp messages would miss a new API unnoticed.
func TestEveryGenerationShowsItsTurns(t *testing.T) {
	met := map[string]bool{}
	everyRoute(t, func(row string, w wire.Wire, rt wire.Route) {
		if rt.Op != wire.OpGenerate {
			return
		}
		c := conversing[rt.API]
		if met[rt.API] = true; (c.example == "") == (c.reason == "") {
			t.Errorf("%s %s generates: list it in conversing, with an example (and noSystem if it has no system prompt) or with the reason why it has no turns", rt.API, row)
		}
		if c.example == "" {
			return
		}
		var e wire.Envelope
		if err := w.Read(rt, []byte(c.example), &e); err != nil || e.Messages != 3 || (e.Features&correction.SystemPrompt == 0) != (c.noSystem != "") {
			t.Errorf("%s: its reader finds %d turns and the features %v in %s (error: %v): want 3, and system_prompt unless noSystem is set", rt.API, e.Messages, e.Features.Names(), c.example, err)
		}
	})
	for api := range conversing {
		if !met[api] {
			t.Errorf("no route of %s generates: remove it from conversing", api)
		}
	}
}

func TestFeaturesOfOtherBodies(t *testing.T) {
	const question = `"questions":[{"type":"predicate","instructions":"Is it polite?"}]`
	for _, c := range []struct {
		path, body string
		want       correction.Features
	}{
		{"/v1/decisions", `{"model":"m","input":"a","stream":true,` + question + `}`, 0},
		{"/v1/decisions", `{"model":"m","input":[{"role":"user","content":[{"type":"input_json","data":{"role":"system","type":"image"}}]}]}`, 0},
		{"/v1/decisions", `{"model":"m","input":"a","questions":[{"instructions":[{"type":"input_image"}]}]}`, correction.ImageInput},
		{"/v1beta/decisions", `{"model":"m","input":[{"type":"text","text":"a"}],"questions":{"role":{"instructions":"a"}}}`, 0},
		{"/v1beta/decisions", `{"model":"m","input":` + threeItems + `}`, correction.SystemPrompt},
		{"/v1/conversations", `{"items":[{"role":"user","content":"system"}],"metadata":{"role":"system"}}`, 0},
		{"/v1/conversations", `{"items":` + threeItems + `}`, correction.SystemPrompt},
		{"/v1/conversations/c/items", `{"items":[{"type":"additional_tools","tools":[{"type":"web_search"}]}]}`, correction.Tools | wire.UnknownTool},
	} {
		if _, _, e, err := read(t, "POST "+c.path, c.body, nil); err != nil || e.Features != c.want {
			t.Errorf("%s %s: %v, %v", c.path, c.body, e.Features.Names(), err)
		}
	}
}

// oneField returns a form with a model and one more field.
func oneField(name, value string) string {
	const part = "--b\r\nContent-Disposition: form-data; name="
	return part + "\"model\"\r\n\r\nm\r\n" + part + `"` + name + "\"\r\n\r\n" + value + "\r\n--b--\r\n"
}

const oneFieldType = "multipart/form-data; boundary=b"

func TestTheNumberOfPicturesIsClamped(t *testing.T) {
	for path, body := range map[string]string{
		"/v1/images/generations":              `{"model":"m","n":8}`,
		"/v1/images/edits":                    oneField("n", "8"),
		"/v1/images/variations":               oneField("n", "8"),
		"/v1beta/models/m:predict":            `{"instances":[{"prompt":"a"}],"parameters":{"sampleCount":8}}`,
		"/v1beta/models/m:predictLongRunning": `{"parameters":{"sample_count":8}}`,
	} {
		w, rt := target(t, path)
		var e wire.Envelope
		var err error
		if body[0] == '{' {
			err = w.Read(rt, []byte(body), &e)
		} else {
			err = wire.ReadForm(rt, oneFieldType, []byte(body), &e)
		}
		if err != nil || e.Choices != 8 {
			t.Errorf("%s: %d choices, %v", path, e.Choices, err)
			continue
		}
		if out, err := wire.Rewrite(nil, []byte(body), &e, &wire.Change{Choices: 2, Temperature: -1}); err != nil || string(out) != strings.Replace(body, "8", "2", 1) {
			t.Errorf("%s: %s, %v", path, out, err)
		}
	}
}
