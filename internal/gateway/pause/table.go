// Package pause keeps the agent sessions that session filters have paused.
//
// Guarantees:
//   - A pause is stored on disk, sent to the other gateways, and recorded by the control plane, from which new gateways
//     load it. It never expires and is never evicted. A full table takes no new pause instead.
//   - A table without an intact file says that it is not loaded, until the control plane has answered.
//   - Only a decision with the control plane's signature ends a pause, and it names that one pause. Unsigned messages can
//     only add pauses, or refuse their requests.
//   - The calls that matched pass only if the operator could see them.
//   - Steps and reasons are only in memory, and go only to the control plane. Erasing their end user drops them.
//   - Finding a request's pause takes no lock.
package pause

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/gateway/follow"
	"andon/order"
)

const maxStepBytes = 64 << 20 // of all pauses

// Config is what Open needs.
type Config struct {
	Name string // of the gateway
	Data string // the gateway's data folder
	Bus  follow.Bus
	Log  *slog.Logger

	Trust     func() order.Trust
	Revision  func() uint64                  // of the active policy
	CanPause  func() bool                    // reports whether the active policy has a filter that pauses sessions
	IsInForce func(correctionID string) bool // reports whether that filter applies now
}

// Table has the pauses of all gateways. It is safe for concurrent use. A nil Table has none, and takes none.
type Table struct {
	// OnAllow is told the history that an operator has allowed. Set it before Run starts.
	OnAllow func(history string)

	cfg       Config
	bySession atomic.Pointer[map[correction.Session][]*Pause] // oldest first; nil: there is no pause
	isLoaded  atomic.Bool
	wake      chan struct{}
	changed   chan struct{} // the file is out of date
	syncing   chan struct{} // filled during an exchange with the control plane; it guards digest
	digest    string

	mu        sync.Mutex
	byID      map[string]*Pause
	ended     []string // the IDs of the latest pauses that have ended, which other gateways may still repeat
	confirmed []string // for the next order.PauseSync
	stepBytes int
}

// Pause is one paused session.
type Pause struct {
	order.Pause

	deadline time.Time     // Until by the monotonic clock
	decided  chan struct{} // closed once outcome is set
	outcome  Outcome

	// Table.mu guards these.
	isSaved   bool // by the control plane
	isDecided bool
	subagents []string
	steps     *order.PauseSteps
	savedHas  order.PauseDetail
}

// Match is a session filter's match. It must not refer to a request's memory.
type Match struct {
	Pause   order.Pause // without ID, History, Since and Until
	HoldFor time.Duration

	History string // the digest that OnAllow gets
	Score   float64
	Reason  string
	Steps   []order.HoldStep
	Users   []string // the pseudonyms of the request's end users
}

// Open returns a table with the pauses that the gateway has stored.
func Open(cfg Config) *Table {
	t := &Table{cfg: cfg, byID: map[string]*Pause{},
		wake: make(chan struct{}, 1), changed: make(chan struct{}, 1), syncing: make(chan struct{}, 1)}
	t.restore()
	return t
}

// Open pauses the session of a match, unless its filter has paused it already. It returns nil if that is not possible.
func (t *Table) Open(m Match) (p *Pause, isNew bool) {
	if t == nil {
		return nil, false
	}
	mark := m.Pause
	mark.History = []byte(m.History)
	mark.Since = time.Now().UTC()
	mark.Until = mark.Since.Add(m.HoldFor)
	mark.ID = mark.DeriveID()
	p, isNew = t.join(mark, m)
	if p == nil {
		t.cfg.Log.Warn("cannot pause an agent session, because too many are paused or its names are too long; its tool calls are refused instead",
			"request", mark.RequestID, "correction", mark.Correction)
	}
	if isNew {
		t.publish([]order.Pause{mark})
		t.Wake()
	}
	return p, isNew
}

func (t *Table) join(mark order.Pause, m Match) (p *Pause, isNew bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, known := range t.list(mark.Org, mark.Session) {
		if known.Correction == mark.Correction {
			return known, false
		}
	}
	p = t.addLocked(mark)
	if p == nil {
		return nil, false
	}
	t.setStepsLocked(p, &order.PauseSteps{ID: p.ID, Detail: order.DetailMatch, Score: m.Score, Reason: m.Reason, Steps: m.Steps, Users: m.Users})
	t.indexLocked()
	return p, true
}

// addLocked returns the pause with the mark's ID, which it adds if necessary. It returns nil if the mark is invalid or
// has ended, or if there is no room.
func (t *Table) addLocked(mark order.Pause) *Pause {
	if known := t.byID[mark.ID]; known != nil {
		return known
	}
	if len(t.byID) >= order.MaxPauses || !mark.IsValid() || slices.Contains(t.ended, mark.ID) {
		return nil
	}
	wait := min(time.Until(mark.Until), mark.Until.Sub(mark.Since)) // The other gateway's clock may be ahead.
	p := &Pause{Pause: mark, deadline: time.Now().Add(wait), decided: make(chan struct{})}
	t.byID[p.ID] = p
	notify(t.changed)
	return p
}

func (t *Table) removeLocked(p *Pause) {
	delete(t.byID, p.ID)
	t.ended = append(t.ended, p.ID)
	t.ended = t.ended[max(len(t.ended)-order.MaxPauses, 0):]
	notify(t.changed)
}

// indexLocked makes changes visible to requests.
func (t *Table) indexLocked() {
	if len(t.byID) == 0 {
		t.bySession.Store(nil)
		return
	}
	index := map[correction.Session][]*Pause{}
	for _, p := range t.byID {
		for _, id := range append([]string{p.Session}, p.subagents...) {
			session := correction.Session{Org: p.Org, ID: id}
			index[session] = append(index[session], p)
		}
	}
	for _, pauses := range index {
		slices.SortFunc(pauses, func(a, b *Pause) int { return cmp.Or(a.Since.Compare(b.Since), strings.Compare(a.ID, b.ID)) })
	}
	t.bySession.Store(&index)
}

// setStepsLocked keeps steps for operators if there is room. nil drops them.
func (t *Table) setStepsLocked(p *Pause, steps *order.PauseSteps) {
	size := steps.Size()
	if size > order.MaxPauseSteps || t.stepBytes+size-p.steps.Size() > maxStepBytes {
		return
	}
	t.stepBytes += size - p.steps.Size()
	p.steps = steps
}

// IsLoaded reports whether the table has got the control plane's pauses, in this run or in one that stored them.
// Until then, any session may be paused.
func (t *Table) IsLoaded() bool { return t == nil || t.isLoaded.Load() }

// MarkLoaded notes that there are no more pauses to load.
func (t *Table) MarkLoaded() { t.isLoaded.Store(true) }

// IsEmpty reports whether no session is paused.
func (t *Table) IsEmpty() bool { return t == nil || t.bySession.Load() == nil }

func (t *Table) list(org, session string) []*Pause {
	index := t.bySession.Load()
	if index == nil {
		return nil
	}
	return (*index)[correction.Session{Org: org, ID: session}]
}

// Find returns the oldest pause of a session whose filter is active, or nil.
func (t *Table) Find(org, session string) *Pause {
	for _, p := range t.list(org, session) {
		if t.cfg.IsInForce(p.Correction) {
			return p
		}
	}
	return nil
}

// OfferSteps gives operators something to judge by if a restart has lost the steps that matched.
func (t *Table) OfferSteps(p *Pause, users []string, read func() []order.HoldStep) {
	needsSteps := func() bool { return p.steps == nil && !p.isDecided && p.savedHas == order.DetailNone }
	t.mu.Lock()
	isNeeded := needsSteps()
	t.mu.Unlock()
	if !isNeeded {
		return
	}
	steps := &order.PauseSteps{ID: p.ID, Detail: order.DetailHistory, Steps: read(), Users: users}
	t.mu.Lock()
	defer t.mu.Unlock()
	if needsSteps() && len(steps.Steps) > 0 {
		t.setStepsLocked(p, steps)
		t.Wake()
	}
}

// Outcome is how a request's wait ends.
type Outcome int

// The outcomes.
const (
	Refused Outcome = iota
	Resumed         // the session continues, but no operator has allowed the request's calls
	Allowed         // an operator has seen and allowed the calls that matched
)

const (
	filterCheckInterval = 250 * time.Millisecond

	// filterGrace is how long a request still waits after its filter has ended. The lift may also have allowed the
	// session, and that decision travels separately from the order.
	filterGrace = 2 * time.Second
)

// Wait waits for the decision on a pause. For Refused, it also returns what to tell the agent.
func (t *Table) Wait(ctx context.Context, p *Pause) (outcome Outcome, detail string) {
	timeout := time.NewTimer(time.Until(p.deadline))
	defer timeout.Stop()
	check := time.NewTicker(filterCheckInterval)
	defer check.Stop()
	var grace <-chan time.Time
	for detail == "" {
		select {
		case <-p.decided:
			detail = "A content filter paused this agent session, and no operator allowed it to continue. Do not retry or rephrase the call."
		case <-timeout.C:
			detail = "A content filter paused this agent session, and no operator has allowed it to continue yet (" + p.ID + "). Do not retry or rephrase the call."
		case <-ctx.Done():
			detail = "This agent session is paused until an operator allows it to continue (" + p.ID + ")."
		case <-grace:
			detail = "This request was refused, because the content filter that paused its agent session ended before an operator allowed it."
		case <-check.C:
			if grace == nil && !t.cfg.IsInForce(p.Correction) {
				grace = time.After(filterGrace)
				t.Wake()
			}
		}
	}
	select {
	case <-p.decided:
		return p.outcome, detail
	default:
		return Refused, detail
	}
}

// decideLocked ends the wait of a pause's requests. Only the first outcome counts.
func (t *Table) decideLocked(p *Pause, outcome Outcome) {
	if p.isDecided {
		return
	}
	p.isDecided = true
	p.outcome = outcome
	close(p.decided)
	t.setStepsLocked(p, nil)
	t.confirmLocked(p.ID)
}

func (t *Table) confirmLocked(id string) {
	if len(t.confirmed) < order.MaxPauses {
		t.confirmed = append(t.confirmed, id)
	}
	t.Wake()
}

// Wake makes the table ask the control plane now.
func (t *Table) Wake() {
	if t != nil {
		notify(t.wake)
	}
}

func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
