// Package legalhold tells a gateway's stores which records must not expire.
//
// Guarantees:
//   - The holds survive a restart, also while the control plane is down.
//   - Nothing expires right after a start, so a gateway first learns of the holds that were placed while it was off.
//   - If the stored holds cannot be read, nothing expires until the control plane has sent them again.
package legalhold

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync/atomic"
	"time"

	"andon/internal/lib/durable"
	"andon/internal/lib/timex"
	"andon/order"
)

const (
	startDelay = 30 * time.Second // for which a starting gateway waits for the control plane's holds
	shownFor   = time.Hour        // for which a forced deletion is reported
)

// Holds is the legal holds that a gateway knows. It is safe for concurrent use. A nil Holds holds nothing.
type Holds struct {
	file         string
	opened       time.Time
	periods      atomic.Pointer[[]order.HeldPeriod]
	overriddenAt atomic.Pointer[time.Time]
}

// Open reads the holds from a file, which may be missing. With an error, the result holds everything.
func Open(file string) (*Holds, error) {
	holds := &Holds{file: file, opened: time.Now()}
	var periods []order.HeldPeriod
	holds.periods.Store(&periods)
	err := durable.ReadJSON(file, &periods)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		periods = []order.HeldPeriod{{}}
		return holds, fmt.Errorf("cannot read the legal holds: %w", err)
	}
	return holds, nil
}

// Replace activates other holds. They apply even if they cannot be stored.
func (h *Holds) Replace(periods []order.HeldPeriod) error {
	if h == nil {
		return nil
	}
	before := h.periods.Swap(&periods)
	if len(*before)+len(periods) == 0 {
		return nil
	}
	return durable.WriteJSON(h.file, periods)
}

func (h *Holds) isStarting() bool { return time.Since(h.opened) < startDelay }

func (h *Holds) covers(first, last time.Time) bool {
	return slices.ContainsFunc(*h.periods.Load(), func(p order.HeldPeriod) bool { return p.Overlaps(first, last) })
}

// Keeps reports whether the records from first to last must stay, even if they have expired.
func (h *Holds) Keeps(first, last time.Time) bool {
	return h != nil && (h.isStarting() || h.covers(first, last))
}

// LimitCutoff is Keeps for a store that deletes everything before a time. It returns the time that it may use.
func (h *Holds) LimitCutoff(cutoff time.Time) time.Time {
	if h == nil {
		return cutoff
	}
	if h.isStarting() {
		return time.Time{}
	}
	for _, p := range *h.periods.Load() {
		cutoff = timex.Earlier(cutoff, p.From)
	}
	return cutoff
}

// NoteEvicted records that a store has deleted the records from first to last to make room.
func (h *Holds) NoteEvicted(first, last time.Time) {
	if h != nil && h.covers(first, last) {
		h.overriddenAt.Store(new(time.Now()))
	}
}

// DescribeTrouble returns a problem for the gateway's status if held records were evicted recently, or else "".
func (h *Holds) DescribeTrouble() string {
	if h == nil {
		return ""
	}
	at := h.overriddenAt.Load()
	if at == nil || time.Since(*at) > shownFor {
		return ""
	}
	return "the gateway has deleted records under a legal hold, because their disk space is used up. " +
		"Raise gateway.record.disk and gateway.record.transcripts.disk"
}
