package counts

import (
	"cmp"
	"slices"
	"time"
)

// Cause is why counts are missing.
type Cause string

// The causes. Books store their values.
const (
	CauseOutage  Cause = "outage"  // a gateway disappeared while no control plane took its counts
	CauseUnsaved Cause = "older"   // a gateway that does not save its counts disappeared, and no other one had heard it
	CauseUnaware Cause = "unaware" // a running gateway does not load the counts of those that left before it started
	CauseFull    Cause = "full"    // the book had no room
	CauseDamaged Cause = "damaged" // the stored book could not be read completely
)

// Loss says that counts from before a time are missing. It matters to a limit until a window later.
type Loss struct {
	Cause   Cause     `json:"cause"`
	Gateway string    `json:"gateway,omitempty"`
	At      time.Time `json:"at"`
}

// Affects reports whether the loss still matters to a limit that has counted since a time.
func (l Loss) Affects(since time.Time, window time.Duration, now time.Time) bool {
	return window >= MinWindow && since.Before(l.At) && now.Before(l.At.Add(window))
}

// Process is a gateway that sends heartbeats.
type Process struct {
	Name, Boot string
	Seen       time.Time // its last heartbeat
}

const (
	returnWithin = 30 * time.Second // how long a gateway has to restart or to reconnect before its counts are missed
	maxLosses    = 64
)

// noteRequest updates what is known about the process that has sent a request.
func (b *Book) noteRequest(h *holder, r *Request, now time.Time) {
	continues := r.Boot == h.Boot || r.Boot == h.RiskBoot || r.Restored
	if h.Risk != "" && !continues && !h.Witnessed {
		b.addLoss(Loss{Cause: h.Risk, Gateway: r.Gateway, At: h.Seen})
	}
	if h.Inherited.Cause != "" && r.Boot != h.Boot && !r.Restored {
		b.addLoss(h.Inherited)
	}
	next := status{Boot: r.Boot, Seen: h.Seen, Running: !r.Final, Final: r.Final, Released: r.Final && r.Released}
	if next != h.status {
		h.status, h.changed = next, true
	}
	h.Seen, h.requested = now, now
	if _, merged := b.Merged[r.Gateway]; merged { // Its name starts at zero.
		delete(b.Merged, r.Gateway)
		b.restructured = true
	}
}

// addLoss records a loss that is certain. Of each cause and gateway, only the latest matters.
func (b *Book) addLoss(loss Loss) {
	i := slices.IndexFunc(b.Lost, func(l Loss) bool { return l.Cause == loss.Cause && l.Gateway == loss.Gateway })
	if i >= 0 {
		if loss.At.Sub(b.Lost[i].At) < time.Second {
			return
		}
		b.Lost = slices.Delete(b.Lost, i, i+1)
	}
	b.Lost = append(b.Lost[max(0, len(b.Lost)-maxLosses+1):], loss)
	b.sharedChanged = true
}

// Observe notes which gateways send heartbeats. One that does so without saving its counts puts them at risk,
// for example because its bus denies the subject.
func (b *Book) Observe(running []Process, now time.Time) {
	alive := map[string]bool{}
	for _, p := range running {
		alive[p.Name] = true
		h := b.findHolder(p.Name)
		if h == nil || !p.Seen.After(h.requested) {
			continue
		}
		if p.Boot != h.Boot && p.Boot != h.RiskBoot {
			// A new process may send a heartbeat before its counts, which must not hide what its predecessor has lost.
			inherited := h.Inherited
			if h.Risk != "" && !h.Witnessed {
				inherited = Loss{Cause: h.Risk, Gateway: p.Name, At: h.Seen}
			}
			h.status = status{Boot: h.Boot, Risk: CauseUnsaved, RiskBoot: p.Boot, RiskSince: p.Seen, Inherited: inherited}
			h.changed = true
			delete(b.Merged, p.Name)
		}
		if p.Seen.After(h.Seen) && !h.Final {
			h.changed = h.changed || !h.Running || h.Witnessed
			h.Seen, h.Running, h.Witnessed = p.Seen, true, false
		}
	}
	for name, h := range b.holders {
		if h.Running && !alive[name] && now.Sub(h.Seen) > returnWithin {
			h.Running, h.changed = false, true
		}
	}
}

// noteOutage marks the gateways that were running when the previous control plane stopped. They may have counted
// more since, which is lost unless they come back.
func (b *Book) noteOutage(now time.Time) {
	for _, h := range b.holders {
		if h.Running {
			h.Risk = cmp.Or(h.Risk, CauseOutage)
			h.Seen, h.changed = now, true
		}
	}
}

// ListLosses returns why counts are missing, latest first.
func (b *Book) ListLosses() []Loss {
	losses := slices.Clone(b.Lost)
	for name, h := range b.holders {
		switch {
		case h.Risk == "":
		case !h.Running && !h.Witnessed:
			losses = append(losses, Loss{Cause: h.Risk, Gateway: name, At: h.Seen})
		case h.Running && h.Risk == CauseUnsaved && h.Seen.After(h.RiskSince):
			if left := b.findLastDeparture(h.RiskSince); !left.IsZero() {
				losses = append(losses, Loss{Cause: CauseUnaware, Gateway: name, At: left})
			}
		}
	}
	slices.SortFunc(losses, func(x, y Loss) int { return cmp.Or(y.At.Compare(x.At), cmp.Compare(x.Gateway, y.Gateway)) })
	return losses
}

// findLastDeparture returns when the last gateway with counts has left before a time; zero if none has.
func (b *Book) findLastDeparture(before time.Time) (last time.Time) {
	for _, h := range b.holders {
		if !h.Running && len(h.records) > 0 && h.Seen.Before(before) && h.Seen.After(last) {
			last = h.Seen
		}
	}
	return last
}
