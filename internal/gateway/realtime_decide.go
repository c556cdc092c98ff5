package gateway

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/coder/websocket"

	"andon/correction"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire"
	"andon/internal/wire/openai"
	"andon/order"
)

// facts are the features and tools that a part of a session adds to its decisions.
type facts struct {
	features correction.Features
	offered  correction.Features // of the tools that it offers
	tools    []string
}

// decide decides one event from the client. It returns the event to forward, or why it is
// refused.
func (s *socket) decide(data []byte) ([]byte, *wire.Problem) {
	c, e := s.c, &s.event
	s.size = int64(len(data))
	if err := openai.ReadClientEvent(data, e); err != nil {
		if p := wire.AsProblem(err); p != nil {
			return nil, p
		}
		return nil, &wire.Problem{Status: http.StatusBadRequest, Code: "invalid_event", Title: "Event refused", Detail: err.Error()}
	}
	others, p := s.models(e)
	if p != nil {
		return nil, p
	}
	s.mu.Lock()
	before := sessionState{s.session, s.turn, c.req.Features, c.req.Tools, c.others}
	s.asking = e.Creates()
	s.mu.Unlock()
	out, p := s.admit(data, others)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asking = false
	if p != nil {
		s.revert(&before)
		return nil, p
	}
	if len(s.redacted) > 0 {
		s.x.recordDecision(c, order.ActionClamped, s.redacted)
	}
	s.x.restoration.clientEvent(s, data)
	if !e.Audio {
		s.x.noteClientMessage(out)
	}
	c.asked.Prompts.Note(s.x.rt.API, data, e.System, c.req.Org, c.req.Users...)
	if c.state.Load() == running {
		s.note(e)
	}
	return out, nil
}

// admit decides the event. It starts again if a new order comes into force meanwhile.
func (s *socket) admit(data []byte, others []*catalog.Model) ([]byte, *wire.Problem) {
	x := s.x
	for range maxRestarts {
		rl := x.g.current.Load()
		if why := s.judge(rl, data, others); why != nil {
			return nil, s.problem(why)
		}
		out, why := s.look(rl, data)
		if why != nil {
			return nil, s.problem(why)
		}
		s.mu.Lock()
		lapsed := s.under == nil
		s.mu.Unlock()
		if lapsed || x.g.current.Load() != rl {
			continue // the event was not sent yet: it is decided under the new order
		}
		if s.event.Creates() {
			if why := s.ask(rl); why != nil {
				return nil, s.problem(why)
			}
		}
		return s.rewrite(out)
	}
	return nil, &wire.Problem{Status: http.StatusServiceUnavailable, Code: "busy", Title: "Event refused", Detail: "The gateway's access policy changed several times while this event was being checked. Send the event again.", Retry: true}
}

// sessionState is the state of a session before an event.
type sessionState struct {
	session, turn facts
	features      correction.Features
	tools         []string
	others        []*catalog.Model
}

// revert restores the state after an event was refused. Since sweeps have not seen the
// restored state under a new order, it is decided again here.
func (s *socket) revert(b *sessionState) {
	c := s.c
	s.session, s.turn = b.session, b.turn
	if b.features == c.req.Features && slices.Equal(b.tools, c.req.Tools) && len(b.others) == len(c.others) {
		return
	}
	q := c.req
	q.Features, q.Tools = b.features, b.tools
	s.state(&q, b.others)
	s.under = nil
	if why := s.forbidden(); why != nil {
		if w, ok := c.mark(cut, why); ok {
			w.wake()
		}
	}
}

func (s *socket) problem(why *reason) *wire.Problem {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.x.g.problem(s.c, why)
	s.x.recordProblem(s.c, action(p), p.Status, slices.Concat(p.Corrections, p.Unnamed), nil)
	return p
}

// models returns the models that the event names in addition to the session's own. It refuses
// an event that would change the session's model.
func (s *socket) models(e *openai.ClientEvent) (others []*catalog.Model, p *wire.Problem) {
	k, m := s.x.catalog, s.c.model
	if e.Model != "" && !m.IsAccount {
		named := k.Resolve(e.Model)
		same := func(o *catalog.Model) bool {
			return named.Name == o.Name && (named.UpstreamModel == o.UpstreamModel || named.Version == o.Version)
		}
		if named == nil || !same(m) && !same(s.c.asked) {
			return nil, &wire.Problem{Status: http.StatusBadRequest, Code: "model_mismatch", Title: "Event refused", Param: "model",
				Detail: "This session was opened with the model " + strconv.Quote(s.c.asked.Name) + ", which cannot be changed. Open a new session to use another model."}
		}
	}
	names := e.Others
	if e.Model != "" && m.IsAccount {
		names = append(names, e.Model)
	}
	for _, name := range names {
		o := k.Resolve(name)
		if o == nil || !o.Serves(s.x.wr.Name()) || o.Upstream != m.Upstream || o.UpstreamModel != name {
			return nil, s.x.notBeside(m, name)
		}
		others = append(others, o)
	}
	return others, nil
}

// judge decides on the event with what it adds, and on the session as it will be afterwards.
// What the event adds is in the registry from here on, so that sweeps see it.
func (s *socket) judge(rl *ruleset.Ruleset, data []byte, others []*catalog.Model) *reason {
	x, c, e := s.x, s.c, &s.event
	s.mu.Lock()
	defer s.mu.Unlock()
	session, turn := s.with(e.Features, e.Tools)
	voice := s.voice
	if e.Session && e.Voice != openai.Unsaid {
		voice = e.Voice
	} else if e.Voice != openai.Unsaid {
		voice = e.Voice // for this response only
	}
	transcribes := s.transcribes || e.Session && e.Transcribes
	speaks := voice != openai.Silent && !transcribes && (e.Creates() || e.Audio)
	if speaks {
		turn.features |= correction.AudioOutput
	}
	q := s.base
	q.Optional, q.OptionalTools = 0, nil
	if e.Offers { // what the session also has elsewhere is not optional
		has, asked := s.with(0, nil)
		s.sum(&q, has, asked)
		q.Optional = e.Optional &^ q.Features
		q.OptionalTools = slices.DeleteFunc(cloned(e.OptionalTools), func(t string) bool { return slices.Contains(q.Tools, t) })
		if e.SingleTools {
			q.Optional |= correction.SingleTools
		}
	}
	s.sum(&q, session, turn)
	q.Effort, q.Temperature, q.OutputTokens = e.Effort, e.Temperature, e.MaxTokens
	q.Messages = s.items
	if e.Type == "conversation.item.create" {
		q.Messages++
	}
	q.InputTokens = s.bytes/bytesPerToken + 1
	if !e.Audio {
		q.InputTokens += e.InputTokens(len(data))
	}
	all := c.others
	for _, o := range others {
		if !slices.Contains(all, o) {
			all = append(slices.Clip(all), o)
		}
	}
	changed := func() bool {
		return q.Features != c.req.Features || !slices.Equal(q.Tools, c.req.Tools) || len(all) != len(c.others)
	}
	if s.under == rl && !changed() && !e.Creates() && !e.Session && e.Type != "conversation.item.create" {
		return nil
	}
	q.Continues = true
	now, _ := x.g.clock.Span()
	rl.Policy.Decide(&q, now, &s.verdict)
	c.kept.Join(rl.Policy, &q, now, &s.verdict)
	s.under = rl
	if !s.verdict.Allowed() {
		s.under = nil
		return &reason{ruleset: rl, refused: slices.Clone(s.verdict.Refused), detail: needed(&e.Envelope, s.verdict.Refused)}
	}
	x.place.filters(rl, now, &q, &s.verdict)
	if len(all) > 0 {
		if refused := (&call{req: q, others: all}).decideOthers(rl, now, false, &s.verdict); refused != nil {
			s.under = nil
			return &reason{ruleset: rl, refused: slices.Clone(refused)}
		}
	}
	if e.Audio {
		if r := filters(&s.verdict, true); r != nil {
			return &reason{ruleset: rl, refused: []*correction.Rule{r}, detail: "A content filter currently applies to prompts, and it cannot check audio. Send text instead."}
		}
	}
	if speaks {
		if r := filters(&s.verdict, false); r != nil {
			return &reason{ruleset: rl, refused: []*correction.Rule{r}, detail: `A content filter currently applies to responses, and it cannot check audio. Ask for text with "output_modalities": ["text"].`}
		}
	}
	if len(s.verdict.Strips) > 0 { // the session gets the remaining tools
		ch := without(&s.verdict)
		uses, tools, err := e.Without(&ch)
		if err != nil {
			s.under = nil
			return &reason{ruleset: rl, refused: slices.Clone(s.verdict.Strips), detail: needed(&e.Envelope, s.verdict.Strips)}
		}
		spoken := turn.features & correction.AudioOutput
		session, turn = s.with(uses, tools)
		turn.features |= spoken
		s.sum(&q, session, turn)
	}
	if changed() {
		s.state(&q, all)
	}
	s.session, s.turn = session, turn
	return nil
}

// with returns what the session and its responses use, including what the current event adds.
func (s *socket) with(features correction.Features, tools []string) (session, turn facts) {
	const kinds = wire.AllTools | wire.UnknownTool
	e := &s.event
	session, turn = s.session, s.turn
	switch {
	case e.Session:
		if e.Offers {
			session.offered, session.tools = features&kinds, cloned(tools)
			session.features |= features &^ kinds
		} else {
			session.features |= features
		}
	case e.Creates():
		turn.features |= features
		turn.tools = append(slices.Clip(turn.tools), cloned(tools)...)
	default:
		session.features |= features
		session.tools = append(slices.Clip(session.tools), cloned(tools)...)
	}
	return session, turn
}

// sum writes into q what the session and its responses use.
func (s *socket) sum(q *correction.Request, session, turn facts) {
	q.Features = s.base.Features | session.features | session.offered | turn.features
	q.Tools = append(slices.Clip(append(slices.Clip(s.base.Tools), session.tools...)), turn.tools...)
}

// state updates the session's features, tools and models in the registry.
func (s *socket) state(q *correction.Request, others []*catalog.Model) {
	g, c := s.x.g, s.c
	g.live.remove(c)
	c.req.Features, c.req.Tools, c.others = q.Features, q.Tools, others
	g.live.add(c)
	s.x.under, s.stale = nil, true
}

func cloned(list []string) []string {
	out := make([]string, len(list))
	for i, v := range list {
		out[i] = strings.Clone(v)
	}
	return out
}

// filters returns the first filter on texts of one direction; nil if there is none.
func filters(v *correction.Verdict, input bool) *correction.Rule {
	for _, r := range v.Filters {
		if d := r.Filter().Direction; d == "both" || (d == "input") == input {
			return r
		}
	}
	return nil
}

// look runs the filters on prompts on the event. It returns the event to forward, possibly
// redacted, or why it is refused.
func (s *socket) look(rl *ruleset.Ruleset, data []byte) ([]byte, *reason) {
	x, e := s.x, &s.event
	s.redacted = nil
	if e.Audio || len(s.verdict.Filters) == 0 {
		return data, nil
	}
	p, broken := rl.Guards(&s.verdict, true)
	if broken != nil {
		return nil, cannotLook(rl, broken)
	}
	if p.IsEmpty() {
		return data, nil
	}
	ctx, room := openFilterRoom(x.r.Context(), &s.claim.Claim, s.claim.Held()/2)
	defer room.release()
	if _, hit, _ := p.Hold.Input(ctx, x.wr, x.rt, data); hit != nil {
		if room.isRefused {
			return nil, &noRoom
		}
		rule := ruleOf(&s.verdict, hit.ID)
		s.mu.Lock()
		waiting := &call{req: s.c.req} // the call's own means to wait belong to the other goroutine
		s.mu.Unlock()
		if hit.Cause == filter.Unreadable {
			return nil, x.matchReason(rl, rule, hit)
		}
		if !x.prompt.isReleased(waiting, rl, rule, data) {
			if !x.awaitOperator(waiting, rule, "input", x.matchExcerpt(rl, rule, data, true)) {
				return nil, x.matchReason(rl, rule, hit)
			}
			x.rememberRelease(waiting, rule.Correction, x.prompt.texts(data))
		}
	}
	out, hit, redacted := p.Main.Input(ctx, x.wr, x.rt, data)
	if room.isRefused {
		return nil, &noRoom
	}
	if hit != nil {
		return nil, x.matchReason(rl, ruleOf(&s.verdict, hit.ID), hit)
	}
	if len(out) == len(data) && &out[0] == &data[0] {
		return data, nil
	}
	room.keepResult(cap(out) - room.prepaid) // releaseClientEvent gives it back.
	if err := openai.ReadClientEvent(out, e); err != nil {
		return nil, &reason{status: http.StatusBadRequest, code: "cannot_redact", detail: err.Error()}
	}
	s.redacted = redacted
	return out, nil
}

// rewrite writes the provider's name of the model and the clamps into the event. If the
// provider does not know of a clamp on the whole session yet, rewrite sends it an event about
// that first.
func (s *socket) rewrite(data []byte) ([]byte, *wire.Problem) {
	e, v := &s.event, &s.verdict
	ch := wire.Change{Temperature: -1}
	if e.Offers {
		ch = without(v)
	}
	if n := v.OutputTokens; n > 0 {
		switch {
		case e.Bound:
			ch.OutputTokens = n
		case (s.bound == 0 || s.bound > n) && !s.transcribes:
			s.up.Write(context.Background(), websocket.MessageText, s.injected(n))
			s.bound = n
		}
	}
	if e.Session && e.Bound {
		if s.bound = e.MaxTokens; e.MaxNull.End > 0 {
			s.bound = 0
		}
		if n := v.OutputTokens; n > 0 && (s.bound == 0 || s.bound > n) {
			s.bound = n
		}
	}
	if t := v.Temperature; t >= 0 && e.TempAt.End > 0 {
		ch.Temperature = t
	}
	if m := s.c.model; e.ModelAt.End > 0 && !m.IsAccount && e.Model != m.UpstreamModel {
		ch.Model = m.UpstreamModel
	}
	if ch.Model == "" && unchanged(&ch) {
		return data, nil
	}
	var err error
	if s.sent, err = wire.Rewrite(s.sent[:0], data, &e.Envelope, &ch); err != nil {
		return nil, &wire.Problem{Status: http.StatusBadRequest, Code: "cannot_clamp", Title: "Event cannot be limited", Detail: err.Error()}
	}
	return s.sent, nil
}

// note stores what an event that is forwarded has changed.
func (s *socket) note(e *openai.ClientEvent) {
	if e.Session {
		if e.Voice != openai.Unsaid {
			s.voice = e.Voice
		}
		s.transcribes = s.transcribes || e.Transcribes
	}
	if !e.Audio {
		s.bytes += bytesPerToken * e.InputTokens(int(s.size))
	}
	if e.Type == "conversation.item.create" {
		s.items++
	}
}
