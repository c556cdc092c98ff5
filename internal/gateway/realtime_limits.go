package gateway

import (
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/limit"
	"andon/internal/gateway/autonomy"
	"andon/internal/gateway/estimate"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire"
	"andon/internal/wire/openai"
)

// reply is one response, with what it has reserved under limits.
type reply struct{ grants []grant }

const mostTurns = 32 // responses that were requested and have not begun

// ask counts a response that the client requests. If several gateways share a limit, it waits
// for this gateway's part of it, as admit does; it does not queue for the limit itself.
func (s *socket) ask(rl *ruleset.Ruleset) *reason {
	began := time.Now()
	for {
		s.mu.Lock()
		why, wait := s.reserve(rl, &s.verdict, s.event.MaxTokens, time.Since(began) >= longestShare)
		if why == nil {
			if len(s.turns)-s.began > mostTurns {
				s.settle(s.turns[s.began], wire.Usage{}, 0) // the provider has ignored the request for it
				s.turns = slices.Delete(s.turns, s.began, s.began+1)
			}
		}
		s.mu.Unlock()
		if why == nil || wait == 0 {
			return why
		}
		t := time.NewTimer(wait)
		select {
		case <-t.C:
		case <-s.x.r.Context().Done():
		}
		t.Stop()
		if s.c.state.Load() != running {
			return why
		}
	}
}

// reserve reserves one more response under all limits or under none. It returns why it cannot,
// and when to try again if other gateways may have left capacity.
func (s *socket) reserve(rl *ruleset.Ruleset, v *correction.Verdict, most int64, last bool) (*reason, time.Duration) {
	x, c := s.x, s.c
	x.limits.pricing.noteAudio(c.req.Features)
	x.limits.tariff.Asked = x.tariff(c.model).Asked
	unpriced := x.limits.tariff.FindUnpricedOptions()
	if rule := s.step(v, len(unpriced) == 0); rule != nil {
		if _, capsSpend := rule.Correction.Params.Clamp[autonomy.Spend]; capsSpend && len(unpriced) > 0 {
			return refuseUnpricedOptions(rl, rule, c.req.Model, unpriced), 0
		}
		return limitReason(rl, rule), 0
	}
	now := x.g.limits.Now(x.g.clock.Mono())
	input := s.bytes/bytesPerToken + 1
	guessed := most == 0 && v.OutputTokens == 0
	if most == 0 {
		most = unboundedAsks
	}
	if v.OutputTokens > 0 {
		most = min(most, v.OutputTokens)
	}
	most = min(most, 1<<40)
	var t reply
	for _, r := range v.Limits {
		params := &r.Correction.Params
		a := limit.Ask{N: 1, AtMost: true, Last: last}
		switch params.Metric {
		case "requests":
			a.AtMost = false
		case "input_tokens", "uncached_input_tokens":
			a.N = input
		case "output_tokens":
			a.N = most
		case "total_tokens":
			a.N = input + most
		case correction.MetricSpend:
			if x.limits.tariff.IsFree() {
				continue
			} else if !x.limits.tariff.IsKnown() {
				freeAll(t.grants, now)
				s.unstep()
				return refuseUnpriced(rl, r, &c.req, x.limits.tariff), 0
			}
			if len(unpriced) > 0 {
				freeAll(t.grants, now)
				s.unstep()
				return refuseUnpricedOptions(rl, r, c.req.Model, unpriced), 0
			}
			a = x.limits.tariff.Reserve(input, most, guessed)
			a.Last = last
		case "tool_calls":
			if c.req.Features&correction.Tools == 0 {
				a.N = 0
			}
		default:
			continue // a limit on the whole session
		}
		grants, no, ok := x.g.takeAll(t.grants, x.listBuckets(r, &c.req), now, a, r, input)
		if !ok {
			freeAll(t.grants, now)
			s.unstep()
			c.retryAfter = no.RetryAfter()
			why := limitReason(rl, r)
			if why.detail = held(r, no); no.Share && !last {
				return why, max(no.Wait, time.Millisecond)
			}
			return why, 0
		}
		t.grants = grants
	}
	s.turns = append(s.turns, t)
	return nil, 0
}

// step counts one more step under the clamps on sessions. It returns the rule that allows
// none; nil if the step is allowed.
func (s *socket) step(v *correction.Verdict, optionsPriced bool) *correction.Rule {
	x := s.x
	as := autonomy.Call{At: x.g.clock.Mono(), Priced: optionsPriced && x.limits.tariff.IsKnown()}
	for _, w := range x.sessions.work {
		if w.parallel {
			continue
		}
		as.Judges = w.judges
		if by := w.of.Step(v.Sessions, as); by != nil {
			return by
		}
		x.sessions.share(w, autonomy.Use{Steps: 1})
	}
	return nil
}

func (s *socket) unstep() { s.addUse(autonomy.Use{Steps: -1}) }

// addUse adds to the counts of the sessions that the connection belongs to.
func (s *socket) addUse(u autonomy.Use) {
	for _, w := range s.x.sessions.work {
		if !w.parallel {
			w.of.Add(u)
			s.x.sessions.share(w, u)
		}
	}
}

func (s *socket) settle(t reply, u wire.Usage, calls int64) {
	now := s.x.g.limits.Now(s.x.g.clock.Mono())
	for i := range t.grants {
		if g := &t.grants[i]; g.rule.Correction.IsSpendLimit() {
			g.Settle(now, s.x.limits.tariff.Count(u, g.input))
		} else {
			g.settle(now, u, calls)
		}
	}
}

// measureOutput counts the text or audio in an event of the running response.
func (s *socket) measureOutput(e *openai.ServerEvent, data []byte) {
	switch {
	case e.Input:
	case e.Sound:
		s.sounds++
	case !s.output.AddSimilarEvent(data):
		s.output.AddEvent(s.x.wr, s.x.rt, data, data)
	}
}

// completeUsage returns the usage of the response that has ended, with an estimate if it has no output.
func (s *socket) completeUsage(reported wire.Usage) wire.Usage {
	if reported.Output == 0 {
		reported.Output = s.output.Tokens() + s.sounds
	}
	s.output = estimate.Text{}
	s.sounds = 0
	return reported
}

// follow counts what an event from the provider reports, and what it adds to the session. It
// returns why the session has to end; nil if it continues.
func (s *socket) follow(e *openai.ServerEvent) *reason {
	switch {
	case e.Type == "response.created":
		if s.began == len(s.turns) { // the provider has started it by itself, at the end of a spoken turn
			rl, v := s.now()
			if why, _ := s.reserve(rl, v, 0, true); why != nil {
				return why
			}
		}
		s.began++
	case e.Type == "response.done":
		s.calls += e.Calls
		used := s.completeUsage(e.Usage)
		s.use(used, e.Calls)
		if s.began == 0 {
			break
		}
		s.settle(s.turns[0], used, e.Calls)
		s.turns = slices.Delete(s.turns, 0, 1)
		if s.began--; len(s.turns) == 0 && !s.asking {
			s.turn = facts{}
			q := s.c.req
			if s.sum(&q, s.session, s.turn); q.Features != s.c.req.Features || len(q.Tools) != len(s.c.req.Tools) {
				s.state(&q, s.c.others)
			}
		}
	case e.Used && e.Type == "conversation.item.input_audio_transcription.completed":
		rl, v := s.now()
		if why := s.count(rl, v, e.Usage); why != nil {
			return why
		}
		s.use(e.Usage, 0)
	}
	if !e.Sound {
		return nil
	}
	if s.c.req.Features&correction.AudioOutput == 0 {
		s.session.features |= correction.AudioOutput
		q := s.c.req
		q.Features |= correction.AudioOutput
		s.state(&q, s.c.others)
	}
	if why := s.forbidden(); why != nil {
		return why
	}
	if r := filters(&s.heard, false); r != nil {
		return &reason{ruleset: s.x.g.current.Load(), refused: []*correction.Rule{r}, detail: "A content filter currently applies to responses, and it cannot check audio. Open a new session with text output."}
	}
	return nil
}

// forbidden decides the running session under the active policy. It returns why it has to end;
// nil if it may continue.
func (s *socket) forbidden() *reason {
	rl := s.x.g.current.Load()
	q := s.c.req
	q.Live = true
	at, _ := s.x.g.clock.Span()
	rl.Policy.Decide(&q, at, &s.heard)
	s.c.kept.Join(rl.Policy, &q, at, &s.heard)
	if !s.heard.Allowed() {
		return &reason{ruleset: rl, refused: slices.Clone(s.heard.Refused)}
	}
	if refused := s.c.decideOthers(rl, at, true, &s.heard); refused != nil {
		return &reason{ruleset: rl, refused: slices.Clone(refused)}
	}
	return nil
}

// now decides a response that the provider starts by itself. Only the limits in the verdict
// matter; sweeps enforce the rest.
func (s *socket) now() (*ruleset.Ruleset, *correction.Verdict) {
	rl := s.x.g.current.Load()
	q := s.c.req
	q.Continues = true
	at, _ := s.x.g.clock.Span()
	v := &s.heard
	rl.Policy.Decide(&q, at, v)
	s.c.kept.Join(rl.Policy, &q, at, v)
	return rl, v
}

// count counts tokens that were used outside a response.
func (s *socket) count(rl *ruleset.Ruleset, v *correction.Verdict, u wire.Usage) *reason {
	now := s.x.g.limits.Now(s.x.g.clock.Mono())
	for _, r := range v.Limits {
		params := &r.Correction.Params
		n := int64(0)
		switch params.Metric {
		case "input_tokens":
			n = u.Input
		case "uncached_input_tokens":
			n = u.Input - u.Cached
		case "output_tokens":
			n = u.Output
		case "total_tokens":
			n = u.Input + u.Output
		case correction.MetricSpend:
			n = s.x.limits.tariff.Count(u, 0)
		default:
			continue
		}
		grants, no, ok := s.x.g.takeAll(nil, s.x.listBuckets(r, &s.c.req), now, limit.Ask{N: n, AtMost: true, Last: true}, r, 0)
		if !ok {
			s.c.retryAfter = no.RetryAfter()
			return limitReason(rl, r)
		}
		for i := range grants {
			grants[i].Settle(now, n)
		}
	}
	return nil
}

// use adds to the session's usage.
func (s *socket) use(u wire.Usage, calls int64) {
	s.total.Add(&u)
	cost, _ := s.x.limits.tariff.Cost(u, 0)
	s.spent += cost
	s.addUse(autonomy.Use{ToolCalls: calls, Spend: cost})
}

// keep releases the tokens that were reserved when the session opened: each response reserves
// its own.
func (s *socket) keep() {
	x := s.x
	now := x.g.limits.Now(x.g.clock.Mono())
	x.limits.grants = slices.DeleteFunc(x.limits.grants, func(g grant) bool {
		if tokens(g.metric()) {
			g.Free(now)
			return true
		}
		return false
	})
}

// account settles the rest when the session has ended. What was counted for each response is
// not counted again.
func (s *socket) account() {
	x := s.x
	s.mu.Lock()
	defer s.mu.Unlock()
	now := x.g.limits.Now(x.g.clock.Mono())
	for i, t := range s.turns {
		if i < s.began {
			used := s.completeUsage(wire.Usage{})
			s.use(used, 0)
			s.settle(t, used, 0)
			continue
		}
		freeAll(t.grants, now)
	}
	x.tally.usage, x.sessions.input = s.total, 0
	x.tally.parsed.ToolCalls = s.calls
	s.addUse(autonomy.Use{ToolCalls: -s.calls, Spend: -s.spent})
}
