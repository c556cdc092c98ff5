package interactions

import (
	"bytes"
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/scan"
	"andon/order"
)

// Usage reads "usage" of an interaction, or of an event of its stream. Reasoning is output,
// and the results of tools are input. The counts of a stream are cumulative.
func Usage(data []byte, u *wire.Usage) (found bool) {
	if !bytes.Contains(data, []byte(`usage"`)) {
		return false
	}
	s := scan.New(data)
	defer s.Free()
	var tier string
	var searches int64
	var read func(name []byte)
	read = func(name []byte) {
		switch string(name) {
		case "interaction", "metadata":
			s.Members(read)
		case "usage", "total_usage":
			found = counts(s, u) || found
		case "service_tier":
			tier = s.Word()
		case "steps", "outputs":
			s.Elements(func() { searches += countQueries(s) })
		default:
			s.Skip()
		}
	}
	s.Members(read)
	if found {
		u.Most(&wire.Usage{Breakdown: order.Breakdown{Tier: order.NormalizeTier(tier), Searches: searches}})
	}
	return found
}

// countQueries returns the number of web searches in a step.
func countQueries(s *scan.Scanner) (queries int64) {
	var kind string
	s.Members(func(name []byte) {
		switch string(name) {
		case "type":
			kind = s.Word()
		case "arguments":
			s.Field("queries", func() {
				s.Elements(func() {
					s.Skip()
					queries++
				})
			})
		default:
			s.Skip()
		}
	})
	if kind != "google_search_call" {
		return 0
	}
	return max(queries, 1)
}

func counts(s *scan.Scanner, u *wire.Usage) (found bool) {
	var n wire.Usage
	var total int64
	s.Members(func(name []byte) {
		switch string(name) {
		case "total_input_tokens", "total_tool_use_tokens":
			n.Input = wire.Sum(n.Input, s.Number())
		case "total_cached_tokens": // part of the prompt
			n.Cached = s.Number()
		case "total_output_tokens":
			n.Output = wire.Sum(n.Output, s.Number())
		case "total_thought_tokens":
			n.Reasoning = s.Number()
			n.Output = wire.Sum(n.Output, n.Reasoning)
		case "total_tokens":
			total = s.Number()
		case "grounding_tool_count":
			s.Elements(func() { countGrounding(s, &n) })
		default:
			readModalities(s, name, &n)
			return
		}
		found = true
	})
	if s.Err() != nil || !found {
		return false
	}
	n.Output = max(n.Output, total-n.Input)
	u.Most(&n)
	return true
}

// countGrounding reads how often one tool was used.
func countGrounding(s *scan.Scanner, u *wire.Usage) {
	var tool string
	var calls int64
	s.Members(func(name []byte) {
		switch string(name) {
		case "type":
			tool = s.Word()
		case "count":
			calls = s.Number()
		default:
			s.Skip()
		}
	})
	u.Tools = wire.Sum(u.Tools, calls)
	u.CountToolCalls(tool, calls)
}

// readModalities reads a member that splits tokens by modality, and skips any other.
func readModalities(s *scan.Scanner, name []byte, u *wire.Usage) {
	switch string(name) {
	case "input_tokens_by_modality":
		u.SetInputMedia(wire.ReadModalityTokens(s))
	case "cached_tokens_by_modality":
		u.SetCachedMedia(wire.ReadModalityTokens(s))
	case "output_tokens_by_modality":
		u.SetOutputMedia(wire.ReadModalityTokens(s))
	default:
		s.Skip()
	}
}

// Outcome reads an interaction, or an event of its stream. It counts a tool call when its step
// begins; an event that repeats the interaction does not count it again.
func Outcome(data []byte, o *wire.Outcome) {
	if len(data) == 0 || data[0] == '[' || !tells(data) {
		return
	}
	s := scan.New(data)
	defer s.Free()
	r := outcome{s: s, o: o}
	s.Members(r.member)
	if s.Err() == nil {
		if r.events {
			r.calls = r.begun
			r.paid = r.paidBegun
		}
		o.Paid.Add(r.paid)
		o.ToolCalls += r.calls
		o.Refusal = o.Refusal || r.no
	}
}

// tells reports whether an event may have any outcome. Most events are parts of texts.
func tells(data []byte) bool {
	for _, has := range [...]string{`"interaction":`, `"interaction" :`, `"step":`, `"step" :`, `"steps"`, `"error"`, `"status"`} {
		if bytes.Contains(data, []byte(has)) {
			return true
		}
	}
	return false
}

// outcome is the state for reading one interaction or event.
type outcome struct {
	s *scan.Scanner
	o *wire.Outcome

	events bool  // it is an event
	begun  int64 // tool calls that it begins
	calls  int64 // tool calls in the steps of an interaction
	no     bool  // the model refuses

	paidBegun, paid wire.PaidCalls // the parts of begun and calls that have a fee
}

func (r *outcome) member(name []byte) {
	s, o := r.s, r.o
	switch string(name) {
	case "event_type":
		r.events = true
		s.Skip()
	case "interaction":
		s.Members(r.member)
	case "id":
		wire.Keep(&o.ID, s.Word())
	case "model":
		wire.Keep(&o.Model, strings.TrimPrefix(s.Word(), "models/"))
	case "status":
		wire.Keep(&o.Status, s.Word())
	case "environment_id":
		wire.Keep(&o.Container, s.Word())
	case "steps":
		s.Elements(func() { r.calls += r.step(&r.paid) })
	case "step":
		r.begun += r.step(&r.paidBegun)
	case "error":
		s.Members(r.error)
	case "errors":
		s.Elements(func() { s.Members(r.error) })
	default:
		s.Skip()
	}
}

// step reads one step, and returns 1 if it is a tool call. It counts a call with a fee in paid.
func (r *outcome) step(paid *wire.PaidCalls) (calls int64) {
	r.s.Members(func(name []byte) {
		switch string(name) {
		case "type":
			if typ := r.s.Word(); strings.HasSuffix(typ, "_call") && toolOf(typ) != 0 {
				calls = 1
				if typ != "file_search_call" { // Google charges for the tokens that a file search finds.
					paid.Count(typ)
				}
			}
		case "error":
			r.s.Members(r.error)
		default:
			r.s.Skip()
		}
	})
	return calls
}

// error reads why there is no answer.
func (r *outcome) error(name []byte) {
	if string(name) != "code" {
		r.s.Skip()
		return
	}
	r.no = wire.ClassifyErrorCode(r.s.Word()) == wire.FinishDeclined || r.no
}
