package review

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// Bounds of the memory for responses whose reviews did not pass. Without room, no response goes ahead.
const (
	maxLagNames = 1 << 16
	keepAhead   = 24 * time.Hour
)

// lagTable has the responses that have gone ahead and have not passed a review since.
type lagTable struct {
	mu     sync.Mutex
	byName map[uint64][]*Ahead // under each of their names; see Review.ShareLag
	pruned time.Time
}

// Ahead is a response that reaches its agent before its review. It uses up the lag of its session, and of the sessions
// above and below it, until a review of its session passes.
type Ahead struct {
	reviewer *Reviewer
	began    time.Time
	ended    chan struct{}

	session   digest
	relatives []uint64
	isRunning bool // lagTable.mu guards it.
}

// GoAhead decides whether the response may reach its agent before its review. If so, it reserves a place for Run.
// Otherwise it returns a channel that is closed when an earlier review of the session ends, or nil if there is none to wait for.
func (v *Review) GoAhead() (ahead *Ahead, earlier <-chan struct{}) {
	if v.filter.Lag == 0 {
		return nil, nil
	}
	t := &v.reviewer.lags
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	t.pruneLocked(now)
	used := v.countNewResponses()
	mostUsed := used
	for _, name := range v.relatives {
		own := 0
		for _, other := range t.byName[name] {
			if other.session != v.session {
				continue
			}
			own++
			if other.isRunning && earlier == nil {
				earlier = other.ended
			}
		}
		// The session's own responses count by themselves, because a client can drop their calls from its history.
		mostUsed = max(mostUsed, max(used, own)+len(t.byName[name])-own)
	}
	if mostUsed >= v.lag || len(t.byName) >= maxLagNames || !v.Reserve(false) {
		return nil, earlier
	}
	ahead = &Ahead{reviewer: v.reviewer, began: now, ended: make(chan struct{}), session: v.session, relatives: v.relatives, isRunning: true}
	for _, name := range v.relatives {
		t.byName[name] = append(t.byName[name], ahead)
	}
	return ahead, nil
}

// Finish ends the review of the response. Call it once the result has been acted on.
func (a *Ahead) Finish(hasPassed bool) {
	t := &a.reviewer.lags
	t.mu.Lock()
	defer t.mu.Unlock()
	a.isRunning = false
	if hasPassed {
		t.removeLocked(a)
	}
	close(a.ended)
}

// Cancel undoes GoAhead for a response that waits after all.
func (a *Ahead) Cancel() {
	a.reviewer.running.Add(-1)
	a.Finish(true)
}

// restoreLag frees the lag that earlier responses of the session have used up, because this review has covered them.
func (v *Review) restoreLag() {
	if v.filter.Lag == 0 {
		return
	}
	t := &v.reviewer.lags
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range v.relatives {
		for _, other := range slices.Clone(t.byName[name]) {
			if other.session == v.session && !other.isRunning {
				t.removeLocked(other)
			}
		}
	}
}

func (t *lagTable) removeLocked(a *Ahead) {
	for _, name := range a.relatives {
		t.byName[name] = slices.DeleteFunc(t.byName[name], func(other *Ahead) bool { return other == a })
		if len(t.byName[name]) == 0 {
			delete(t.byName, name)
		}
	}
}

// pruneLocked forgets the sessions whose last response went ahead more than keepAhead ago, at most once an hour.
func (t *lagTable) pruneLocked(now time.Time) {
	if now.Sub(t.pruned) < time.Hour {
		return
	}
	t.pruned = now
	maps.DeleteFunc(t.byName, func(_ uint64, all []*Ahead) bool { return now.Sub(all[len(all)-1].began) > keepAhead })
}
