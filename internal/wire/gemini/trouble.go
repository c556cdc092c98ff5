package gemini

import (
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// Troubled looks for a finishReason or blockReason other than the usual two, and for errors.
func (api) Troubled(data []byte) bool {
	return wire.Unusual(data, `Reason"`, `"STOP"`, `"MAX_TOKENS"`) || wire.Unusual(data, `"error`) || wire.Unusual(data, `k_reason"`, "null")
}

// Trouble reads an answer, a chunk, a decision, an interaction or one of its events, or an error.
func (api) Trouble(_ wire.Route, data []byte) (t wire.Trouble) {
	s := scan.New(data)
	defer s.Free()
	r := trouble{s: s}
	s.Members(r.member)
	if s.Err() != nil {
		return t
	}
	if r.reason != "" {
		t.Refuse(strings.TrimPrefix(r.category, "HARM_CATEGORY_"), r.reason)
	}
	r.problem.AddTo(&t)
	return t
}

// trouble is the state for reading one answer, error or event.
type trouble struct {
	s *scan.Scanner

	reason   string // why the prompt or the answer was blocked
	category string // of the safety rating that blocked it
	problem  wire.ProviderError
}

func (r *trouble) member(name []byte) {
	s := r.s
	switch string(name) {
	case "candidates", "steps":
		s.Elements(func() { s.Members(r.member) })
	case "promptFeedback", "prompt_feedback", "interaction", "step":
		s.Members(r.member)
	case "blockReason", "block_reason":
		r.addReason(s.Word(), wire.FinishDeclined)
	case "finishReason":
		r.addReason(s.Word(), wire.FinishOther)
	case "safetyRatings":
		s.Elements(r.rating)
	case "error":
		if s.Kind() == '{' {
			s.Members(r.error)
		} else {
			r.problem.Read(s)
		}
	case "errors":
		s.Elements(func() { s.Members(r.error) })
	default:
		s.Skip()
	}
}

// addReason adds the reason why a prompt was blocked or an answer ended. The reason counts as at least the given kind.
func (r *trouble) addReason(reason string, least wire.Finish) {
	if reason != "" && max(wire.ClassifyFinish(reason), least) == wire.FinishDeclined {
		r.reason = reason
		return
	}
	r.problem.AddFinish(reason)
}

func (r *trouble) rating() {
	category, blocked := "", false
	r.s.Members(func(name []byte) {
		if string(name) == "category" {
			category = r.s.Word()
			return
		}
		blocked = blocked || string(name) == "blocked" && r.s.Kind() == 't'
		r.s.Skip()
	})
	if blocked && r.category == "" {
		r.category = category
	}
}

// error reads a member of an error. Its code is an HTTP status, or a word in an interaction.
func (r *trouble) error(name []byte) {
	if string(name) != "code" || r.s.Kind() != '"' {
		r.problem.ReadMember(r.s, name)
	} else if code := r.s.Word(); wire.ClassifyErrorCode(code) == wire.FinishDeclined {
		r.reason = code
	} else {
		r.problem.AddCode(code)
	}
}
