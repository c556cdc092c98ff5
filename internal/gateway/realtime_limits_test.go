package gateway

import (
	"testing"

	"andon/correction"
	"andon/internal/gateway/catalog"
	"andon/internal/wire"
	"andon/internal/wire/openai"
	"andon/order"
)

// socket returns a realtime session whose conversation has about 10 tokens.
func (r *stageRig) socket(corrections ...string) *socket {
	x := r.chat("", corrections...)
	return &socket{x: x, c: x.call, verdict: x.verdict, bytes: 9 * bytesPerToken}
}

func TestRealtimeLimits_ReserveForEachResponse(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	nothing := func(*socket) {}
	setPrice := func(price *order.Price) func(*socket) {
		return func(s *socket) { s.x.limits.tariff.Price = price }
	}
	output := limitPerHour("output_tokens", 9000)
	for name, tc := range map[string]struct {
		limit   string
		change  func(s *socket)
		counted int64
		code    string // of the refusal
	}{
		"no maximum":          {output, nothing, unboundedAsks, ""},
		"a maximum":           {output, func(s *socket) { s.event.MaxTokens = 50 }, 50, ""},
		"a clamp":             {output, func(s *socket) { s.verdict.OutputTokens = 20 }, 20, ""},
		"input":               {limitPerHour("input_tokens", 9000), nothing, 10, ""},
		"no tools":            {limitPerHour("tool_calls", 5), nothing, 0, ""},
		"tools":               {limitPerHour("tool_calls", 5), func(s *socket) { s.c.req.Features = correction.Tools }, 1, ""},
		"spend":               {spendLimit, nothing, 10*2 + unboundedAsks*10, ""},
		"a free model":        {spendLimit, setPrice(new(order.Price)), 0, ""},
		"a model of no price": {spendLimit, setPrice(nil), 0, "andon_no_price"},
		"audio of no price":   {spendLimit, func(s *socket) { s.c.req.Features = correction.AudioOutput }, 0, "andon_no_price"},
	} {
		s := r.socket(tc.limit)
		tc.change(s)
		code := ""
		if why := s.ask(s.x.under); why != nil {
			code = why.code
		}
		r.check(name+": refusal", code, tc.code)
		r.check(name, sumCounted(s.x), tc.counted)
	}

	little := correctAll("rate", `"metric":"spend","amount":"0.001","window":"1h"`, "")
	for name, tc := range map[string]struct {
		maximum, clamp int64
		refusedBy      string
	}{"a guess is cut down": {0, 0, ""}, "a maximum is not": {500, 0, "c-1"}, "nor is a clamp": {0, 500, "c-1"}} {
		s := r.socket(little)
		s.event.MaxTokens = tc.maximum
		s.verdict.OutputTokens = tc.clamp
		r.check(name, findRefuser(s.ask(s.x.under)), tc.refusedBy)
	}
}

func TestRealtimeLimits_SettleEachResponse(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	created := &openai.ServerEvent{Type: "response.created"}
	done := &openai.ServerEvent{Type: "response.done", Usage: wire.Usage{Input: 1, Output: 7}}
	s := r.socket(limitPerHour("output_tokens", 100_000))
	s.event.MaxTokens = 100
	for range mostTurns + 1 {
		s.ask(s.x.under)
	}
	r.check("responses that the provider has ignored", sumCounted(s.x), int64(mostTurns*100))
	s.follow(done)
	r.check("after the end of one that never began", sumCounted(s.x), int64(mostTurns*100))
	s.follow(created)
	s.follow(done)
	s.follow(created)
	s.sounds = 3
	s.account()
	r.check("one that has ended, and one that was running", sumCounted(s.x), int64(7+3))

	s = r.socket(limitPerHour("input_tokens", 100))
	s.ask(s.x.under)
	s.account()
	r.check("the input of one that never began", sumCounted(s.x), int64(0))

	s = r.socket(limitPerHour("requests", 1))
	r.check("a response that the provider starts", findRefuser(s.follow(created)), "")
	r.check("a second one", findRefuser(s.follow(created)), "c-1")
}

func TestRealtimeLimits_CountTranscriptions(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	const completed = "conversation.item.input_audio_transcription.completed"
	usage := wire.Usage{Input: 60}
	s := r.socket(limitPerHour("input_tokens", 100), limitPerHour("requests", 1))
	for _, step := range []struct {
		event     openai.ServerEvent
		counted   int64
		refusedBy string
	}{
		{openai.ServerEvent{Type: completed, Usage: usage}, 0, ""},
		{openai.ServerEvent{Type: "other", Usage: usage, Used: true}, 0, ""},
		{openai.ServerEvent{Type: completed, Usage: usage, Used: true}, 60, ""},
		{openai.ServerEvent{Type: completed, Usage: usage, Used: true}, 120, ""},
		{openai.ServerEvent{Type: completed, Usage: usage, Used: true}, 120, "c-1"},
	} {
		r.check("refused by", findRefuser(s.follow(&step.event)), step.refusedBy)
		r.check("counted", sumCounted(s.x), step.counted)
	}
}

func TestRealtimeLimits_ToolsOfAResponseEndWithTheLastOne(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	for name, tc := range map[string]struct {
		turn      facts
		responses int
		asking    bool
		kept      bool
	}{
		"a tool":                     {facts{tools: []string{"search"}}, 1, false, false},
		"a feature":                  {facts{features: correction.Tools}, 1, false, false},
		"another response waits":     {facts{features: correction.Tools}, 2, false, true},
		"another is being requested": {facts{features: correction.Tools}, 1, true, true},
		"nothing to drop":            {facts{}, 1, false, true},
	} {
		s := r.socket()
		s.turn = tc.turn
		s.sum(&s.c.req, s.session, s.turn)
		s.turns = make([]reply, tc.responses)
		s.began = 1
		s.asking = tc.asking
		s.follow(&openai.ServerEvent{Type: "response.done"})
		r.check(name+": decided again", s.stale, !tc.kept)
	}
}

func TestRealtimeLimits_AudioIsDecidedWhenItArrives(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	stopOther := `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["other"]},"reason":"test"}`
	for name, tc := range map[string]struct{ correction, refusedBy string }{
		"nothing forbids it":        {limitPerHour("requests", 5), ""},
		"the model is stopped":      {correctAll("stop", `"level":"L3"`, ""), "c-1"},
		"a second model is stopped": {stopOther, "c-1"},
	} {
		s := r.socket()
		if tc.correction == stopOther {
			s.c.others = []*catalog.Model{{CountsAs: "other"}}
		}
		r.activate(s.x, tc.correction)
		r.check(name, findRefuser(s.follow(&openai.ServerEvent{Sound: true})), tc.refusedBy)
		r.check(name+": features", s.c.req.Features, correction.AudioOutput)
	}
}
