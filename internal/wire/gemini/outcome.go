package gemini

import (
	"bytes"
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/gemini/interactions"
	"andon/internal/wire/scan"
)

// minImageChunk is the size from which a chunk may hold a generated image. Chunks of text are far smaller.
const minImageChunk = 16 << 10

// Outcome reads an answer, or one chunk of it. Every chunk repeats the id and the model.
func (api) Outcome(rt wire.Route, data []byte, o *wire.Outcome) {
	if rt.API == interactions.API {
		interactions.Outcome(data, o)
		return
	}
	if rt.Op != wire.OpGenerate || len(data) == 0 {
		return
	}
	if o.ID != "" && o.Model != "" && len(data) < minImageChunk && !bytes.Contains(data, []byte(`unctionCall"`)) && !bytes.Contains(data, []byte(`"finishReason"`)) &&
		!bytes.Contains(data, []byte(`xecutableCode"`)) && !bytes.Contains(data, []byte(`"toolCall"`)) && !bytes.Contains(data, []byte(`"blockReason"`)) {
		return
	}
	s := scan.New(data)
	defer s.Free()
	r := outcome{s: s, o: o}
	r.s.Members(r.answer)
	if s.Err() == nil {
		o.ToolCalls += r.calls
		o.Paid.Images += r.images
		o.Refusal = o.Refusal || r.no
	}
}

// outcome is the state for reading one answer.
type outcome struct {
	s *scan.Scanner
	o *wire.Outcome

	calls  int64
	images int64
	no     bool // the model refuses
}

func (r *outcome) answer(name []byte) {
	switch string(name) {
	case "responseId":
		wire.Keep(&r.o.ID, r.s.Word())
	case "modelVersion":
		wire.Keep(&r.o.Model, r.s.Word())
	case "candidates":
		r.s.Elements(func() { r.s.Members(r.candidate) })
	case "promptFeedback":
		r.s.Field("blockReason", func() { r.no = r.s.Word() != "" || r.no })
	default:
		r.s.Skip()
	}
}

func (r *outcome) candidate(name []byte) {
	switch string(name) {
	case "content":
		r.s.Field("parts", func() { r.s.Elements(func() { r.s.Members(r.part) }) })
	case "finishReason":
		r.o.SetFinish(r.s.Word())
	default:
		r.s.Skip()
	}
}

// part counts the calls in a part: a function, whose name is only sent at the beginning of the
// call, code that the provider runs, or another tool of the provider. It also counts images.
func (r *outcome) part(name []byte) {
	switch string(name) {
	case "functionCall":
		r.s.Field("name", func() {
			if r.s.Word() != "" {
				r.calls++
			}
		})
	case "inlineData":
		r.s.Field("mimeType", func() {
			if strings.HasPrefix(r.s.Word(), "image/") {
				r.images++
			}
		})
	case "executableCode", "toolCall":
		if !r.s.Null() {
			r.s.Skip()
			r.calls++
		}
	default:
		r.s.Skip()
	}
}
