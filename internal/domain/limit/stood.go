package limit

import "time"

// How a Fleet detects that the machine was paused.
const (
	stood   = 250 * time.Millisecond // without a call of its Fleet for this long, a gateway was paused; less than the others wait
	catchUp = 100 * time.Millisecond // time to process messages from the pause before it opens a round
)

// live advances the time to now. After a pause, the gateway gives up what it could still have
// taken, since the others have continued without it, and announces its claims. It opens a
// round when it has had time to receive the others' messages.
func (f *Fleet) live(now int64) (words []Word) {
	gap := max(0, now-f.last)
	f.last = now
	if gap <= int64(stood) {
		f.lived += gap
		f.l.alive.Store(now)
		return nil
	}
	f.lived += int64(catchUp)
	if f.lived > f.caughtUp || gap >= int64(pause) { // on a machine where each step is slow, continue at least once a second
		f.since, f.caughtUp = f.lived, f.lived+int64(catchUp)
		for _, b := range f.resting {
			b.mu.Lock()
			b.rest = 0
			b.mu.Unlock()
		}
		if !f.closed && f.l.turn.Load().n > 1 {
			f.stale = true
			words = f.close(now)
			f.stale = false
		}
	}
	f.l.alive.Store(now)
	return words
}
