package limit

// Reserved returns how much the call has reserved so far.
func (g *Grant) Reserved() int64 { return g.n + g.more }

// Extend raises the reservation to at least need, and to want if that much is left. If the limit does not
// leave need, it changes nothing and returns false.
//
// A response cannot wait for its gateway's part of a round. Gateways that extend reservations at the same
// time can therefore exceed the limit by what they add before they hear of each other.
func (g *Grant) Extend(now, need, want int64) bool {
	if g.b == nil || need <= g.Reserved() {
		return true
	}
	b := g.b
	b.mu.Lock()
	defer b.mu.Unlock()
	b.advanceLocked(now)
	room := g.Reserved() + b.spec.Limit - b.sum - b.othersLocked(now)
	if room < need {
		return false
	}
	more := min(max(need, want), room) - g.Reserved()
	g.more += more
	b.countLocked(more)
	b.rest = max(0, b.rest-more)
	g.l.change()
	g.l.touchLocked(b)
	return true
}
