package people

import (
	"maps"
	"sync"
	"time"
)

// Throttle limits how fast a client can try passwords. An attempt is counted before its
// password is checked, so that many parallel attempts do not all count as the first.
//
// A key names the client, never the account alone: (account, address), or the address. So
// failures from one address delay only that address, and an attacker cannot lock an account. A
// device that an account has logged in from before has its own key, so other clients behind
// the same address cannot delay it.
type Throttle struct {
	Free        int           // failures without a delay
	First, Most time.Duration // the first delay; it doubles with each failure, up to Most
	Room        int           // maximum number of keys. Beyond it a random key is forgotten: refusing new ones would lock people out

	mu   sync.Mutex
	keys map[string]failures
}

type failures struct {
	n    int
	last time.Time
}

// forgottenAfter is how many times Most must pass after the last failure until a key is
// forgotten.
const forgottenAfter = 4

// Try counts an attempt. If it comes too early, Try does not count it and returns how long to
// wait.
func (t *Throttle) Try(key string, now time.Time) (wait time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.keys == nil {
		t.keys = map[string]failures{}
	}
	s := t.keys[key]
	if now.Sub(s.last) > forgottenAfter*t.Most {
		s = failures{}
	}
	if since, d := now.Sub(s.last), t.delay(s.n); s.n > 0 && since < d {
		return min(d-since, t.Most) // if the clock was set back, the wait still stays within Most
	}
	if _, known := t.keys[key]; !known && len(t.keys) >= t.Room {
		t.makeRoom(now)
	}
	t.keys[key] = failures{s.n + 1, now}
	return 0
}

// delay returns the time that must pass after n failures.
func (t *Throttle) delay(n int) time.Duration {
	if n <= t.Free {
		return 0
	}
	d := t.First
	for i := t.Free + 1; i < n && d < t.Most; i++ {
		d *= 2
	}
	return min(d, t.Most)
}

func (t *Throttle) makeRoom(now time.Time) {
	maps.DeleteFunc(t.keys, func(_ string, s failures) bool { return now.Sub(s.last) > forgottenAfter*t.Most })
	for k := range t.keys {
		if len(t.keys) < t.Room {
			return
		}
		delete(t.keys, k)
	}
}

// Clear deletes the failures of a key, after a successful attempt.
func (t *Throttle) Clear(key string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.keys, key)
}

// Reset removes one attempt, which succeeded or was not checked, and keeps earlier failures.
// Otherwise an attacker could reset an address's failures by logging in to their own account.
func (t *Throttle) Reset(key string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s, ok := t.keys[key]; ok {
		if s.n--; s.n <= 0 {
			delete(t.keys, key)
			return
		}
		t.keys[key] = s
	}
}

// Meter limits the request rate of each key: Burst requests at once, and PerSecond on average
// (the generic cell rate algorithm).
type Meter struct {
	PerSecond float64
	Burst     int
	Room      int // maximum number of keys

	mu   sync.Mutex
	next map[string]time.Time // when the key's next request would come at an even rate
}

// Take counts one request and returns 0, or returns how long to wait and does not count it.
func (m *Meter) Take(key string, now time.Time) (wait time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.next == nil {
		m.next = map[string]time.Time{}
	}
	step := time.Duration(float64(time.Second) / m.PerSecond)
	most := time.Duration(m.Burst) * step
	next := m.next[key]
	if next.Before(now) || next.Sub(now) > most+step { // the clock was set back
		next = now
	}
	if wait = next.Add(step).Sub(now) - most; wait > 0 {
		return wait
	}
	if _, known := m.next[key]; !known && len(m.next) >= m.Room {
		for k, at := range m.next {
			if !now.Before(at) || len(m.next) >= 2*m.Room {
				delete(m.next, k)
			}
		}
	}
	m.next[key] = next.Add(step)
	return 0
}
