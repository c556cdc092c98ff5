package triage

import (
	"hash/maphash"
	"maps"
	"slices"
	"sync"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/timex"
)

// Counts counts the signals of each case that are in the signal log instead of the ledger, and remembers their dedup
// keys. It is safe for concurrent use.
type Counts struct {
	mu      sync.RWMutex
	cases   map[string]Tally
	signals map[string]Repeated // The key is the signal's ID.
	version uint64
	seed    maphash.Seed
	keys    [2]keySet // The newer set comes first.
	usage   map[string]senderUsage
}

// Checkpoint is the state of Counts up to a record of the signal log.
type Checkpoint struct {
	Through  uint64              `json:"through"`            // Through is the number of the last counted record.
	KeysFrom uint64              `json:"keys_from,omitzero"` // KeysFrom is the first record whose dedup key is remembered, or 0.
	Cases    map[string]Tally    `json:"cases"`
	Signals  map[string]Repeated `json:"signals,omitempty"`
}

// Tally summarizes the records of one case in the signal log.
type Tally struct {
	Signals int64            `json:"signals"` // Signals counts the observations.
	Repeats int64            `json:"repeats,omitzero"`
	First   time.Time        `json:"first,omitzero"`   // First is when the first signal was observed.
	Last    time.Time        `json:"last"`             // Last is when the last signal was received.
	Subject incident.Subject `json:"subject,omitzero"` // Subject has only models and organizations.
	Hours   map[int64]int64  `json:"hours,omitempty"`  // Hours is described at Counts.Hours.
}

// Repeated summarizes the repetitions in the signal log of a signal that is in the ledger.
type Repeated struct {
	Times   int       `json:"times"`
	LastAt  time.Time `json:"last_at"`
	EndedAt time.Time `json:"ended_at,omitzero"`
}

// Logged is a signal for the signal log.
type Logged struct {
	*incident.SignalSpec
	Sender  string
	Case    string
	Repeats string    // Repeats is the ID of the repeated signal, RepeatsLogged, or "" for a new signal.
	At      time.Time // At is when the signal was received.
	Number  uint64    // Number is the number of the record, once it is stored.
}

// RepeatsLogged is the value of Logged.Repeats if the original signal is in the signal log too.
const RepeatsLogged = "g"

// Dedup keys are remembered in two sets. The older set is dropped when the newer one is full or a day old. This keeps
// up to two million keys in at most 80 MiB.
const (
	keysPerSet     = 1 << 20
	keySetLifetime = 24 * time.Hour
)

// keySet maps the hashes of dedup keys to the end of each signal in nanoseconds since 1970, or to 0 if it has no end.
type keySet struct {
	ends  map[uint64]int64
	from  uint64 // from is the number of the set's first record.
	since time.Time
}

// NewCounts returns the counts of a checkpoint. The caller must then pass the records after Checkpoint.Through to
// Count, and the records from Checkpoint.KeysFrom on to Remember.
func NewCounts(from Checkpoint) *Counts {
	c := &Counts{
		cases:   map[string]Tally{},
		signals: map[string]Repeated{},
		seed:    maphash.MakeSeed(),
		usage:   map[string]senderUsage{},
	}
	maps.Copy(c.cases, from.Cases)
	maps.Copy(c.signals, from.Signals)
	return c
}

// Count counts stored records, in the order of their numbers.
func (c *Counts) Count(records ...Logged) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range records {
		if r := &records[i]; r.Case != "" {
			c.countRecord(r)
			c.version++
		}
	}
}

// Remember remembers the dedup keys of stored records, in the order of their numbers.
func (c *Counts) Remember(records ...Logged) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range records {
		if r := &records[i]; r.Keyed() {
			c.rememberKey(r)
		}
	}
}

// Keyed reports whether the record has a dedup key that the ledger does not know.
func (r *Logged) Keyed() bool {
	return r.Dedup != "" && (r.Repeats == "" || r.Repeats == RepeatsLogged)
}

// AtLeast raises the count of a case to the value in the ledger. It is needed after the signal log was lost.
func (c *Counts) AtLeast(caseID string, signals int64, last time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.cases[caseID]; t.Signals < signals {
		t.Signals = signals
		t.Last = timex.Later(t.Last, last)
		c.cases[caseID] = t
		c.version++
	}
}

func (c *Counts) countRecord(r *Logged) {
	t := c.cases[r.Case]
	t.Last = timex.Later(t.Last, r.At)
	if r.Repeats == "" {
		t.Signals += r.Weight()
		t.First = timex.EarlierNonZero(t.First, timex.EarlierNonZero(r.ObservedAt, r.At))
		hour := toHour(r.At)
		if t.Hours == nil {
			t.Hours = map[int64]int64{}
		}
		if t.Hours[hour] == 0 {
			maps.DeleteFunc(t.Hours, func(h, _ int64) bool { return h < toHour(r.At.Add(-week)) })
		}
		t.Hours[hour] += r.Weight()
	} else {
		t.Repeats++
	}
	t.Subject.Add(incident.Subject{Models: r.Subject.Models, Orgs: r.Subject.Orgs})
	c.cases[r.Case] = t
	if r.Repeats != "" && r.Repeats != RepeatsLogged {
		s := c.signals[r.Repeats]
		s.Times++
		s.LastAt = r.At
		if !r.EndedAt.IsZero() {
			s.EndedAt = r.EndedAt.UTC()
		}
		c.signals[r.Repeats] = s
	}
}

const week = 7 * 24 * time.Hour

func toHour(t time.Time) int64 { return t.Unix() / 3600 }

func (c *Counts) hashDedupKey(sender, caseID string, spec *incident.SignalSpec) uint64 {
	return maphash.Comparable(c.seed, [4]string{sender, caseID, spec.Source, spec.Dedup})
}

func (c *Counts) rememberKey(r *Logged) {
	if set := &c.keys[0]; set.ends == nil || len(set.ends) >= keysPerSet || r.At.Sub(set.since) >= keySetLifetime {
		c.keys = [2]keySet{{ends: map[uint64]int64{}, from: r.Number, since: r.At}, *set}
	}
	h := c.hashDedupKey(r.Sender, r.Case, r.SignalSpec)
	var end int64
	switch {
	case !r.EndedAt.IsZero():
		end = max(1, r.EndedAt.Sub(time.Unix(0, 0)).Nanoseconds())
	case r.Repeats != "":
		end, _ = c.findEndLocked(h)
	}
	c.keys[0].ends[h] = end
}

// findEndLocked looks up a dedup key in both sets. The caller holds the lock.
func (c *Counts) findEndLocked(hash uint64) (int64, bool) {
	if end, ok := c.keys[0].ends[hash]; ok {
		return end, true
	}
	end, ok := c.keys[1].ends[hash]
	return end, ok
}

// findDedupKey reports whether a dedup key is remembered, and returns when its signal ends.
func (c *Counts) findDedupKey(hash uint64) (ended time.Time, ok bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	end, ok := c.findEndLocked(hash)
	if end != 0 {
		ended = time.Unix(0, end)
	}
	return ended, ok
}

// Of returns the tally of a case without its Hours. It returns the zero value if the signal log has nothing for the
// case.
func (c *Counts) Of(caseID string) Tally {
	c.mu.RLock()
	defer c.mu.RUnlock()
	t := c.cases[caseID]
	t.Hours = nil
	return t
}

// Hours returns how many observations of a case went to the signal log in each hour of the last week. The keys are
// hours since 1970.
func (c *Counts) Hours(caseID string) map[int64]int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return maps.Clone(c.cases[caseID].Hours)
}

// Current returns a signal of the ledger, updated with its repetitions in the signal log. The caller must not change
// the result.
func (c *Counts) Current(s *incident.Signal) *incident.Signal {
	if s == nil {
		return nil
	}
	c.mu.RLock()
	r, ok := c.signals[s.ID]
	c.mu.RUnlock()
	if !ok {
		return s
	}
	signal := *s
	signal.Count += r.Times
	if !r.EndedAt.IsZero() && r.LastAt.After(s.LastAt) {
		signal.EndedAt = r.EndedAt
	}
	signal.LastAt = timex.Later(signal.LastAt, r.LastAt)
	return &signal
}

// Version returns a number that changes whenever a count changes.
func (c *Counts) Version() uint64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.version
}

// Cases returns the sorted IDs of the cases that have a tally.
func (c *Counts) Cases() []string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.Sorted(maps.Keys(c.cases))
}

// Checkpoint returns a copy of the counts, which include all records up to the number through. It also drops the
// dedup keys of bursts that ended long ago.
func (c *Counts) Checkpoint(through uint64, now time.Time) Checkpoint {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := Checkpoint{Through: through, Cases: make(map[string]Tally, len(c.cases)), Signals: maps.Clone(c.signals)}
	for id, t := range c.cases {
		t.Hours = maps.Clone(t.Hours)
		p.Cases[id] = t
	}
	for i := range c.keys {
		if set := &c.keys[i]; now.Sub(set.since) >= 2*keySetLifetime {
			*set = keySet{}
		} else {
			p.KeysFrom = set.from
		}
	}
	return p
}
