package openai

import (
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// Troubled looks for a refusal or an error that is not null, and for an unusual reason why the response ended.
func (api) Troubled(data []byte) bool {
	return wire.Unusual(data, `fusal"`, "null", `""`) || wire.HasUnusualFinish(data, `reason"`) || wire.Unusual(data, `rror"`, "null")
}

// Trouble reads an answer or an event of chat, completions, responses, decisions, a run or a
// session, or an error of any route.
func (api) Trouble(_ wire.Route, data []byte) (t wire.Trouble) {
	s := scan.New(data)
	defer s.Free()
	r := trouble{s: s}
	s.Members(r.member)
	if s.Err() != nil {
		return t
	}
	if r.reason != "" {
		t.Refuse(r.category, r.reason)
	} else if r.refuses {
		t.Refuse(wire.Unspecified)
	}
	readError(data).AddTo(&t)
	return t
}

// readError reads the error of a response or an event as a whole. Errors of its items do not count: for
// example, a tool call that failed is an ordinary part of a response.
func readError(data []byte) *wire.ProviderError {
	s := scan.New(data)
	defer s.Free()
	var nested, flat wire.ProviderError
	isFlat := false // The object is itself the error.
	var member func(name []byte)
	member = func(name []byte) {
		switch string(name) {
		case "error", "last_error":
			nested.Read(s)
		case "response", "status_details", "turn":
			s.Members(member)
		case "choices":
			s.Elements(func() { s.Members(member) })
		case "finish_reason":
			nested.AddFinish(s.Word())
		case "type", "object":
			kind := s.Word()
			isFlat = isFlat || kind == "error"
			flat.AddCode(kind)
		case "code", "message":
			flat.ReadMember(s, name)
		default:
			s.Skip()
		}
	}
	if s.Members(member); isFlat && nested == (wire.ProviderError{}) {
		return &flat
	}
	return &nested
}

// trouble is the state for reading one answer, error or event.
type trouble struct {
	s *scan.Scanner

	reason   string // for which the provider's filter refused
	category string // of Azure's filter
	refuses  bool   // the model itself
	invalid  bool   // the code is invalid_prompt, which only its message tells from a malformed prompt
	policy   bool   // a message speaks of safety
}

// member reads a member of any object on the way to a refusal. Their names do not collide.
func (r *trouble) member(name []byte) {
	s := r.s
	switch string(name) {
	case "choices", "output", "content", "answers":
		s.Elements(func() { s.Members(r.member) })
	case "response", "delta", "item", "part", "turn", "error", "last_error", "innererror", "incomplete_details", "status_details":
		s.Members(r.member)
	case "message":
		if s.Kind() == '{' {
			s.Members(r.member)
			break
		}
		text := s.Word()
		r.policy = r.policy || strings.Contains(text, "safety") || strings.Contains(text, "usage polic")
	case "refusal":
		r.refuses = s.Word() != "" || r.refuses
	case "native_finish_reason": // OpenRouter may report a provider's block only here.
		if reason := s.Word(); r.reason == "" && wire.ClassifyFinish(reason) == wire.FinishDeclined {
			r.reason = reason
		}
	case "finish_reason", "reason", "code", "type":
		r.code(s.Word())
	case "content_filter_result", "content_filter_results":
		s.Members(r.filtered)
	default:
		s.Skip()
	}
	if r.invalid && r.policy {
		r.reason = "invalid_prompt"
	}
}

func (r *trouble) code(code string) {
	switch code {
	case "content_filter", "content_policy_violation", "image_content_policy_violation", "moderation_blocked", "cyber_policy", "bio_policy", "misalignment_policy_violation":
		r.reason = code
	case "invalid_prompt":
		r.invalid = true
	case "refusal":
		r.refuses = true
	}
}

// filtered reads the result of Azure's filter for one category.
func (r *trouble) filtered(name []byte) {
	category := string(name)
	r.s.Members(func(name []byte) {
		if yes := string(name) == "filtered" && r.s.Kind() == 't'; yes && r.category == "" {
			r.category = category
		}
		r.s.Skip()
	})
}
