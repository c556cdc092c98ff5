package limit

import "time"

// Widen raises an unsettled reservation to want, or to what the limit leaves. Unlike with Extend, Settle returns
// whatever the call does not use. Gateways that widen at the same time can exceed the limit as with Extend.
func (g *Grant) Widen(now, want int64) {
	if g.b == nil || !g.held || want <= g.Reserved() {
		return
	}
	b := g.b
	b.mu.Lock()
	defer b.mu.Unlock()
	b.advanceLocked(now)
	more := min(want-g.Reserved(), b.spec.Limit-b.sum-b.othersLocked(now))
	if more <= 0 {
		return
	}
	if b.step != g.step { // A reservation lies in one step.
		moved := b.countedInLocked(g.step, g.n)
		b.ring[g.step%steps] -= moved
		b.sum -= moved
		b.countLocked(g.n)
		g.step = b.step
	}
	g.n += more
	b.reserved += more
	b.countLocked(more)
	b.rest = max(0, b.rest-more)
	g.l.change()
	g.l.touchLocked(b)
}

// IsAlone reports whether no other call on this gateway has an unsettled reservation under the same limit.
func (g *Grant) IsAlone() bool {
	if g.b == nil {
		return true
	}
	g.b.mu.Lock()
	defer g.b.mu.Unlock()
	return g.b.held <= 1
}

// countedInLocked returns how much of n is counted in a step.
func (b *bucket) countedInLocked(step, n int64) int64 {
	if b.ring == nil || step < 0 || step > b.step || b.step-step >= steps {
		return 0
	}
	return min(n, b.ring[step%steps])
}

// Ticket is the stored form of an unsettled Grant, so that a later process can settle it.
type Ticket struct {
	Bucket Hash  `json:"bucket"`
	Window int64 `json:"window"` // in nanoseconds
	Step   int64 `json:"step"`
	Amount int64 `json:"amount"`
	At     int64 `json:"at"` // when it was reserved, as Limiter.Now tells the time
}

// Ticket returns the stored form of a grant that was reserved at the time at.
func (g *Grant) Ticket(at int64) Ticket {
	g.b.mu.Lock()
	defer g.b.mu.Unlock()
	return Ticket{Bucket: g.b.hash, Window: int64(g.b.spec.Window), Step: g.step, Amount: g.n, At: at}
}

// Resume returns the grant of an earlier process's ticket. Call it after Restore.
//
// After a crash, the restored counts may lack the reservation. The grant then reserves nothing, so that settling it
// cannot return what other calls have used. Resume notes that in the ticket, which has to be stored again.
func (l *Limiter) Resume(t *Ticket, now int64) Grant {
	b := l.at(t.Bucket)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.spec.Window == 0 {
		b.fitLocked(Spec{Limit: b.spec.Limit, Window: max(time.Duration(t.Window), time.Second)}, now)
	}
	t.Amount = b.countedInLocked(t.Step, max(t.Amount, 0))
	if t.At > l.restored || t.Amount == 0 {
		t.Amount = 0
		t.Step = b.step
	}
	b.held++
	b.reserved += t.Amount
	b.last = now
	return Grant{l: l, b: b, step: t.Step, n: t.Amount, held: true}
}

// TakeOver reserves what another gateway's ticket had reserved, even beyond the limit, and makes the ticket its own.
func (l *Limiter) TakeOver(t *Ticket, now int64) Grant {
	amount := max(t.Amount, 0)
	t.Amount = 0
	grant := l.Resume(t, now)
	b := grant.b
	b.mu.Lock()
	defer b.mu.Unlock()
	b.advanceLocked(now)
	b.countLocked(amount)
	b.reserved += amount
	b.rest = max(0, b.rest-amount)
	l.change()
	l.touchLocked(b)
	grant.step = b.step
	grant.n = amount
	t.Step = b.step
	t.Amount = amount
	t.At = now
	return grant
}
