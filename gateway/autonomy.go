package gateway

import (
	"hash/maphash"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/wire"
)

// autonomy holds the counts of sessions whose autonomy is limited by the clamps session_steps,
// session_tool_calls, session_seconds, session_spend and session_parallel. A step is a call;
// tool calls are those that begin in answers; seconds run from the session's first call; spend
// is tokens at the configured prices.
//
// A session is identified by the ids that the provider has given out: of a response, a
// conversation or a container that the call continues. The ids in an answer belong to the
// session of its call, so a chain of responses is one session. A call without such an id
// continues the conversation of the same caller and model that began with the same first
// message, if it has earlier turns; otherwise it begins a session.
//
// Session ids that the caller sends also connect calls, so that one whose history was
// shortened keeps its counts. They never reset a count: a call counts in every session that
// one of its ids leads to, and an id without a session is added to one of these.
//
// Counts begin when a correction that limits sessions first reaches the call on this gateway.
// They end when the session was idle for 24 hours, or the gateway restarts. The clamp on
// parallel calls is meant for many agents at once, and callers must not evade it by hiding
// that agents belong together: so calls without an id from the provider count together for
// their caller (org, key and user).
//
// What this does not detect: a caller that changes its first message and its ids with every
// call begins a session each time. Rate corrections by key or user still apply.
//
// At most 2^18 ids are stored. If there are more, ids of sessions that have reached no limit
// and have no running call are deleted: those with the fewest steps first, so that many new
// ids do not displace long-running sessions. If none can be deleted, no further session
// begins.
type autonomy struct {
	seed   maphash.Seed
	timed  atomic.Int64 // running calls with an ending
	shards [autonomyShards]autonomyShard
}

type autonomyShard struct {
	mu    sync.Mutex
	names map[uint64]*sessionUsage
	_     [48]byte
}

const (
	autonomyShards = 64
	autonomyNames  = 1 << 18 / autonomyShards
	autonomyIdle   = int64(24 * time.Hour)
	watchEvery     = 100 * time.Millisecond
	mostSessions   = 4 // sessions that one call can count in
)

// sessionUsage is what one session has used.
type sessionUsage struct {
	mu        sync.Mutex
	began     int64 // monotonic
	last      int64
	steps     int64
	toolCalls int64
	parallel  int64
	spend     float64 // USD, including estimates for running calls
	full      bool    // it has reached a limit, and is not deleted early
}

// work is the part of one call in one session.
type work struct {
	of       *sessionUsage
	parallel bool // only parallel calls are counted: it stands for the caller, not for a session
	expected float64
}

// ending is when a running call has to be ended, and why.
type ending struct {
	at   int64
	rule *correction.Rule
	why  *reason
}

// The clamps on sessions.
const (
	sessionSteps     = "session_steps"
	sessionToolCalls = "session_tool_calls"
	sessionSeconds   = "session_seconds"
	sessionSpend     = "session_spend"
	sessionParallel  = "session_parallel"
)

// onlySession reports whether a rule clamps sessions only.
func onlySession(r *correction.Rule) bool {
	for name := range r.Correction.Params.Clamp {
		if !strings.HasPrefix(name, "session_") {
			return false
		}
	}
	return len(r.Correction.Params.Clamp) > 0
}

// enter counts the call in its sessions. It returns why the call is refused, and the name of
// the model that may serve instead.
func (x sessionStage) enter(c *call, rl *ruleset) (*reason, string) {
	x.acct.call = c
	x.leave(false) // ends an earlier attempt of this call
	x.acct.outcome, x.acct.tied, x.usage, x.counted = wire.Outcome{}, [3]string{}, wire.Usage{}, 0
	rules := x.verdict.Sessions
	var shadows []*correction.Rule
	for _, r := range x.verdict.Shadow {
		if onlySession(r) {
			shadows = append(shadows, r)
		}
	}
	if len(rules) == 0 && len(shadows) == 0 || x.rt.Op == wire.OpCountTokens { // counting tokens is not a step
		return nil, ""
	}
	g := x.g
	mono := g.clock.Mono()
	jobs, ok := x.sessions(c, mono)
	if !ok {
		if len(rules) == 0 {
			return nil, ""
		}
		return &reason{ruleset: rl, refused: slices.Clone(rules[:1]),
			detail: "Sessions are limited for now, and this gateway has no memory to count another one."}, fallbackOf(rules[0])
	}
	if x.probe != nil {
		x.probed().spend(jobs, mono)
	}
	price := c.model.price
	expected := 0.0
	if price != nil {
		in, total := x.limits().estimate("total_tokens")
		expected = price.of(in, total-in)
		x.acct.input = in
	}
	var end *ending
	var would []string
	for _, w := range jobs {
		a := w.of
		a.mu.Lock()
		for _, r := range shadows {
			if name := a.over(r, w.parallel, mono, price != nil); name != "" {
				would = append(would, r.Correction.ID)
			}
		}
		for _, r := range rules {
			name := a.over(r, w.parallel, mono, price != nil)
			if name == "" {
				if n, ok := r.Correction.Params.Clamp[sessionSeconds]; ok && !w.parallel {
					if at := a.began + int64(n*1e9); end == nil || at < end.at {
						end = &ending{at, r, &reason{ruleset: rl, refused: []*correction.Rule{r}, clamp: sessionSeconds}}
					}
				}
				continue
			}
			a.full = name != sessionParallel
			a.mu.Unlock()
			x.leave(false)
			if name == sessionSpend && price == nil {
				return &reason{ruleset: rl, refused: []*correction.Rule{r}, code: "andon_no_price",
					detail: "the correction " + r.Correction.ID + " limits what a session spends, and this gateway's configuration has no price for the model " + strconv.Quote(c.model.Name)}, fallbackOf(r)
			}
			return &reason{ruleset: rl, refused: []*correction.Rule{r}, clamp: name}, fallbackOf(r)
		}
		a.last = mono
		a.parallel++
		if !w.parallel {
			a.steps++
			a.spend += expected
			w.expected = expected
		}
		a.mu.Unlock()
		x.acct.work = append(x.acct.work, w)
	}
	x.acct.price = price
	x.limits().shadowed(c, would)
	g.autonomy.timed.Add(present(end) - present(c.end.Swap(end)))
	return nil, ""
}

// over returns the name of the clamp that one more call of the session would exceed, or "".
// caller says that a stands for a caller: then only parallel calls are limited.
func (a *sessionUsage) over(r *correction.Rule, caller bool, mono int64, priced bool) string {
	clamp := r.Correction.Params.Clamp
	if n, ok := clamp[sessionParallel]; ok && float64(a.parallel) >= n {
		return sessionParallel
	}
	if caller {
		return ""
	}
	if n, ok := clamp[sessionSteps]; ok && float64(a.steps) >= n {
		return sessionSteps
	}
	if n, ok := clamp[sessionToolCalls]; ok && float64(a.toolCalls) >= n {
		return sessionToolCalls
	}
	if n, ok := clamp[sessionSeconds]; ok && float64(mono-a.began) >= n*1e9 {
		return sessionSeconds
	}
	if n, ok := clamp[sessionSpend]; ok && (!priced || a.spend >= n) {
		return sessionSpend
	}
	return ""
}

// evictLocked deletes one session that has no running call, and has reached no limit or was idle
// for a day: the one with the fewest steps, and among equals the one that was idle longest. It
// looks at 64 sessions, and at more only if it cannot delete any of them. It reports whether it
// deleted one.
func (s *autonomyShard) evictLocked(mono int64) bool {
	var least uint64
	var steps, since int64
	seen, found := 0, false
	for name, a := range s.names {
		a.mu.Lock()
		spare := a.parallel == 0 && (!a.full || mono-a.last > autonomyIdle)
		n, last := a.steps, a.last
		a.mu.Unlock()
		if spare && (!found || n < steps || n == steps && last < since) {
			least, steps, since, found = name, n, last, true
		}
		if seen++; seen >= 64 && found {
			break
		}
	}
	if found {
		delete(s.names, least)
	}
	return found
}

// sweep deletes sessions that were idle for a day.
func (t *autonomy) sweep(mono int64) {
	for i := range t.shards {
		s := &t.shards[i]
		s.mu.Lock()
		for name, a := range s.names {
			a.mu.Lock()
			idle := a.parallel == 0 && mono-a.last > autonomyIdle
			a.mu.Unlock()
			if idle {
				delete(s.names, name)
			}
		}
		s.mu.Unlock()
	}
}

// follow reads from an answer, or from the data of one event, what its session counts. It adds
// the answer's ids to the session, so that calls which continue from them count there.
func (x sessionStage) follow(data []byte) {
	o := &x.acct.outcome
	x.wr.Outcome(x.rt, data, o)
	if len(x.acct.work) == 0 {
		return
	}
	for i, id := range [...]struct{ kind, id string }{{"response:", o.ID}, {"conversation:", o.Conversation}, {"container:", o.Container}} {
		if id.id != "" && x.acct.tied[i] != id.id {
			x.acct.tied[i] = id.id
			t := &x.g.autonomy
			t.put(t.name(x.acct.call, id.kind+id.id), x.acct.work[0].of, x.g.clock.Mono())
		}
	}
}

// leave ends the call's part in its sessions. If counted is false, the call did not reach the
// provider, and its step and its spend are taken back.
func (x sessionStage) leave(counted bool) {
	if c := x.acct.call; c != nil {
		x.g.autonomy.timed.Add(-present(c.end.Swap(nil)))
	}
	if len(x.acct.work) == 0 {
		return
	}
	mono := x.g.clock.Mono()
	spent := 0.0
	if p := x.acct.price; p != nil {
		in, out := x.used()
		spent = p.of(in, out)
	}
	for _, w := range x.acct.work {
		a := w.of
		a.mu.Lock()
		a.parallel--
		a.last = mono
		switch {
		case w.parallel:
		case counted:
			a.spend += spent - w.expected
			a.toolCalls += x.acct.outcome.ToolCalls
		default:
			a.steps--
			a.spend -= w.expected
		}
		a.mu.Unlock()
	}
	x.acct.work = x.acct.work[:0]
}

// used returns the tokens that the call has used, estimated where the provider has not
// reported them.
func (x sessionStage) used() (input, output int64) {
	if input = x.usage.Input; input == 0 {
		input = x.acct.input
	}
	return input, max(x.usage.Output, min(x.counted, 1<<31))
}

// watch ends the calls whose sessions have run for too long. As after a sweep, their
// goroutines write the end of the streams.
func (t *autonomy) watch(g *Gateway) {
	if t.timed.Load() <= 0 {
		return
	}
	mono := g.clock.Mono()
	var over []waker
	g.live.all(func(c *call) {
		if e := c.end.Load(); e != nil && mono >= e.at {
			if w, ok := c.mark(cut, e.why); ok {
				over = append(over, w)
			}
		}
	})
	if len(over) > 0 {
		wakeAll(over)
		g.metrics.cuts.Add(float64(len(over)))
		time.AfterFunc(g.patience, g.force)
	}
}

// bound sets when a running call has to end under a new policy. If the correction did not
// apply to the call before, its seconds run from now.
func (t *autonomy) bound(c *call, v *correction.Verdict, rl *ruleset, mono int64) {
	old := c.end.Load()
	if old == nil && len(v.Sessions) == 0 {
		return
	}
	var next *ending
	for _, r := range v.Sessions {
		n, ok := r.Correction.Params.Clamp[sessionSeconds]
		if !ok {
			continue
		}
		e := old
		if old == nil || old.rule.Correction.ID != r.Correction.ID {
			e = &ending{mono + int64(n*1e9), r, &reason{ruleset: rl, refused: []*correction.Rule{r}, clamp: sessionSeconds}}
		}
		if next == nil || e.at < next.at {
			next = e
		}
	}
	if next != old && c.end.CompareAndSwap(old, next) {
		t.timed.Add(present(next) - present(old))
	}
}

func present(e *ending) int64 {
	if e == nil {
		return 0
	}
	return 1
}

// price is what a model's tokens cost, in USD per million.
type price struct{ inputPerM, outputPerM float64 }

func (p *price) of(input, output int64) float64 {
	return (float64(input)*p.inputPerM + float64(output)*p.outputPerM) / 1e6
}
