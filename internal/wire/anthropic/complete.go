package anthropic

import (
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// Complete is the route of text completions, the API before messages.
const Complete = "anthropic.complete"

var completeNames = scan.NewNames(false, "model", "prompt", "stream", "max_tokens_to_sample", "temperature", "top_p", "metadata")

// readComplete reads the body of POST /v1/complete. It has a single text, and no tools or
// files.
func readComplete(body []byte, e *wire.Envelope) error {
	e.Reset()
	s := scan.New(body)
	defer s.Free()
	r := reader{s: s, e: e}
	if s.Kind() == 'n' {
		s.Fail(scan.CodeType, s.Offset(), "the body must be a JSON object")
	}
	if s.Object() {
		e.Into = wire.Into{At: scan.Span{Start: s.Offset(), End: s.Offset()}, Top: true}
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			e.Into.Count++
			switch string(name) {
			case "model":
				r.named()
			case "stream":
				e.Stream = s.Flag()
			case "prompt":
				e.First, e.Messages = s.Bytes(s.Skip()), 1
			case "max_tokens_to_sample":
				if v, at, ok := s.Count(); ok {
					r.bound = true
					r.limit(v, at)
				} else {
					r.nullAt = at
				}
			case "temperature":
				e.ReadTemperature(s)
			case "top_p":
				from := s.NameAt()
				e.Rival(scan.Span{Start: from, End: s.Skip().End})
			case "metadata":
				r.metadata()
			default:
				s.Other(name, completeNames)
			}
		}
	}
	if err := s.End(); err != nil {
		return wire.BadBody(err)
	}
	if !r.model {
		return wire.MissingModel()
	}
	if e.MaxNull = r.nullAt; !r.bound && r.nullAt.End == 0 {
		e.InsertKey = `"max_tokens_to_sample":`
	}
	if e.TempAt.End == 0 {
		e.TempKey = `"temperature":`
	}
	e.Settle()
	return nil
}

// completion reads the outcome of a completion, or of an event of one.
func completion(data []byte, o *wire.Outcome) {
	s := scan.New(data)
	defer s.Free()
	s.Members(func(name []byte) {
		switch string(name) {
		case "id":
			wire.Keep(&o.ID, s.Word())
		case "model":
			wire.Keep(&o.Model, s.Word())
		case "stop_reason":
			o.SetFinish(s.Word())
		default:
			s.Skip()
		}
	})
}
