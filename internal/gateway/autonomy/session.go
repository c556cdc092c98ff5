package autonomy

import (
	"cmp"
	"strings"
	"sync"

	"andon/correction"
)

// The clamps on sessions.
const (
	Steps     = "session_steps"
	ToolCalls = "session_tool_calls"
	Seconds   = "session_seconds"
	Spend     = "session_spend"
	Parallel  = "session_parallel"
	Agents    = "session_agents"
)

// OnlySessions reports whether a rule clamps sessions only.
func OnlySessions(r *correction.Rule) bool {
	for name := range r.Correction.Params.Clamp {
		if !strings.HasPrefix(name, "session_") {
			return false
		}
	}
	return len(r.Correction.Params.Clamp) > 0
}

// Session is what one session has used. It is safe for concurrent use.
type Session struct {
	mu        sync.Mutex
	began     int64 // monotonic
	last      int64
	steps     int64
	toolCalls int64
	parallel  int64
	spend     float64 // USD, including estimates for running calls
	remote    Use     // the part of the counts that other gateways have reported
	origin    uint64  // see Origin
	unsaved   bool    // this gateway has changed it since the control plane last got it
	full      bool    // it has reached a limit, and is not deleted early
}

// Begin returns a session that begins now.
func Begin(mono int64) *Session { return &Session{began: mono, last: mono} }

// Origin returns the hashed ID by which all gateways know the session; 0 until a provider has given out an ID.
func (a *Session) Origin() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.origin
}

// Issue notes an ID that a provider has given out in the session, and returns the origin. The first one becomes the origin.
func (a *Session) Issue(name uint64) uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.origin = cmp.Or(a.origin, name)
	return a.origin
}

// agreeOnOrigin takes another gateway's origin. Of two different ones, all gateways keep the lower.
func (a *Session) agreeOnOrigin(origin uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.origin = min(cmp.Or(a.origin, origin), origin)
}

// Call describes a call to its session.
type Call struct {
	At     int64 // monotonic
	Priced bool  // its model has a price; otherwise every clamp on spend refuses it
	Caller bool  // the session stands for its caller, so only parallel calls are limited
	Agents bool  // the session's parallel calls are the agents of the call's session
	Judges Judges
}

// Judges reports whether a clamp of a rule applies to a session's counts. If it is nil, all clamps do.
type Judges func(r *correction.Rule, clamp string) bool

// FindLimit returns the value of a rule's clamp, and whether the rule has that clamp and it applies.
func (j Judges) FindLimit(r *correction.Rule, clamp string) (float64, bool) {
	n, ok := r.Correction.Params.Clamp[clamp]
	return n, ok && (j == nil || j(r, clamp))
}

// Use is an amount that is added to a session's counts. Negative values take it back.
type Use struct {
	Steps, ToolCalls int64
	Spend            float64 // USD
}

// Enter counts a call as running, with what it is expected to use; it has to Leave later. If a rule
// allows no such call, Enter counts nothing, and returns the rule and the name of its clamp.
func (a *Session) Enter(rules []*correction.Rule, c Call, expected Use) (by *correction.Rule, clamp string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if by, clamp = a.refusalLocked(rules, c, a.parallel); by == nil {
		a.parallel++
		a.unsaved = true
		a.last = c.At
		a.addLocked(expected)
	}
	return by, clamp
}

// Step counts a further step of a call that has entered, such as a response in a realtime session.
// If a rule allows none, Step counts nothing and returns the rule.
func (a *Session) Step(rules []*correction.Rule, c Call) *correction.Rule {
	a.mu.Lock()
	defer a.mu.Unlock()
	by, _ := a.refusalLocked(rules, c, a.parallel-1) // the call does not count against itself
	if by == nil {
		a.steps++
		a.unsaved = true
		a.last = c.At
	}
	return by
}

// Leave ends a call. more is what it has used beyond what was expected.
func (a *Session) Leave(mono int64, more Use) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.parallel--
	a.unsaved = true
	a.last = mono
	a.addLocked(more)
}

// Add changes the counts, whatever the clamps allow.
func (a *Session) Add(u Use) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.unsaved = true
	a.addLocked(u)
}

func (a *Session) addLocked(u Use) {
	a.steps, a.toolCalls, a.spend = a.steps+u.Steps, a.toolCalls+u.ToolCalls, a.spend+u.Spend
}

// Set replaces the counts by these, which are named like the clamps. Probes use it.
func (a *Session) Set(used map[string]float64, mono int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.steps, a.toolCalls, a.parallel, a.spend = int64(used[Steps]), int64(used[ToolCalls]), int64(max(used[Parallel], used[Agents])), used[Spend]
	a.began = mono - int64(min(used[Seconds], 1<<32)*1e9)
}

// Deadline returns when a rule's clamp on seconds ends the session; false if it has none.
func (a *Session) Deadline(r *correction.Rule) (mono int64, ok bool) {
	n, ok := r.Correction.Params.Clamp[Seconds]
	if !ok {
		return 0, false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.began + int64(n*1e9), true
}

// Exceeds reports whether a rule would refuse a call. It changes nothing.
func (a *Session) Exceeds(r *correction.Rule, c Call) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.overLocked(r, c, a.parallel) != ""
}

// refusalLocked returns the first rule that refuses a call while others run, and its clamp.
func (a *Session) refusalLocked(rules []*correction.Rule, c Call, others int64) (*correction.Rule, string) {
	for _, r := range rules {
		if name := a.overLocked(r, c, others); name != "" {
			a.full = name != Parallel && name != Agents
			return r, name
		}
	}
	return nil, ""
}

// overLocked returns the name of the clamp that a call would exceed while others run, or "".
func (a *Session) overLocked(r *correction.Rule, c Call, others int64) string {
	if n, ok := c.Judges.FindLimit(r, Parallel); ok && float64(others) >= n {
		return Parallel
	}
	if n, ok := c.Judges.FindLimit(r, Agents); ok && c.Agents && float64(others) >= n {
		return Agents
	}
	if c.Caller {
		return ""
	}
	if n, ok := c.Judges.FindLimit(r, Steps); ok && float64(a.steps) >= n {
		return Steps
	}
	if n, ok := c.Judges.FindLimit(r, ToolCalls); ok && float64(a.toolCalls) >= n {
		return ToolCalls
	}
	if n, ok := c.Judges.FindLimit(r, Seconds); ok && float64(c.At-a.began) >= n*1e9 {
		return Seconds
	}
	if n, ok := c.Judges.FindLimit(r, Spend); ok && (!c.Priced || a.spend >= n) {
		return Spend
	}
	return ""
}
