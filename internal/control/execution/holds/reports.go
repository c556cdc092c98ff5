package holds

import (
	"sync"
	"time"

	"andon/internal/control/entry"
	"andon/order"
)

const (
	maxSilence = 6 * time.Second // how long a held request is listed after its gateway's last report
	maxHolds   = 10_000          // how many open holds are kept, and how many ended ones
	maxWait    = time.Hour       // the longest hold_for of a filter
)

// heldRequest is what gateways have reported about a hold.
type heldRequest struct {
	order.Hold
	period   entry.HoldPeriod
	heard    time.Time // when its gateway last reported it
	inferred bool      // Outcome is not from its gateway
}

// reports keeps the open holds and the most recently ended ones. It is safe for concurrent use, and hands out
// copies. Its lock can be taken while the state is locked, but not the other way around.
type reports struct {
	mu      sync.Mutex
	open    map[string]*heldRequest
	ended   map[string]*heldRequest
	endings []string // the IDs in ended, oldest first
}

func newReports() *reports {
	return &reports{open: map[string]*heldRequest{}, ended: map[string]*heldRequest{}}
}

func newHeldRequest(report order.Hold, now time.Time) heldRequest {
	wait := min(report.Until.Sub(report.Since), maxWait) // The gateway's clock may differ from this one.
	period := entry.HoldPeriod{Since: report.Since.UTC(), Until: now.Add(wait).UTC()}
	return heldRequest{Hold: report, period: period, heard: now}
}

// noteOpen stores the report of a request that waits. If it is new, it returns how many requests its filter holds.
func (r *reports) noteOpen(h heldRequest) (count int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if known := r.open[h.ID]; known != nil {
		if known.Gateway == h.Gateway {
			known.heard = h.heard
			known.ClientGone = h.ClientGone
			known.LocksOut = h.LocksOut
		}
		return 0
	}
	ended := r.ended[h.ID]
	if len(r.open) >= maxHolds || ended != nil && (!ended.inferred || ended.Gateway != h.Gateway) {
		return 0
	}
	delete(r.ended, h.ID)
	r.open[h.ID] = &h
	for _, other := range r.open {
		if other.Correction == h.Correction && h.heard.Sub(other.heard) <= maxSilence {
			count++
		}
	}
	return count
}

// noteEnded stores the outcome of a hold, and drops its content.
func (r *reports) noteEnded(h heldRequest) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if known := r.findLocked(h.ID); known != nil && (known.Gateway != h.Gateway || known.Outcome != "" && !known.inferred) {
		return
	}
	delete(r.open, h.ID)
	h.Hold = order.Hold{ID: h.ID, Gateway: h.Gateway, RequestID: h.RequestID, Correction: h.Correction, Outcome: h.Outcome}
	r.ended[h.ID] = &h
	r.endings = append(r.endings, h.ID)
	if len(r.endings) > maxHolds {
		delete(r.ended, r.endings[0])
		r.endings = r.endings[1:]
	}
}

func (r *reports) findLocked(id string) *heldRequest {
	if h := r.open[id]; h != nil {
		return h
	}
	return r.ended[id]
}

// find returns an open or ended hold, or nil.
func (r *reports) find(id string) *heldRequest {
	r.mu.Lock()
	defer r.mu.Unlock()
	if h := r.findLocked(id); h != nil {
		return new(*h)
	}
	return nil
}

// listOpen returns the holds that have not ended, in no order.
func (r *reports) listOpen() (holds []heldRequest) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, h := range r.open {
		holds = append(holds, *h)
	}
	return holds
}

// listOfRequest returns the IDs of a request's holds.
func (r *reports) listOfRequest(requestID string) (ids []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, holds := range []map[string]*heldRequest{r.open, r.ended} {
		for _, h := range holds {
			if h.RequestID == requestID {
				ids = append(ids, h.ID)
			}
		}
	}
	return ids
}
