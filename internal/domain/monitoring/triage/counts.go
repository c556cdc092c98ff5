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

// Counts counts, by case, the signals that are in the signal log instead of the ledger, and
// remembers their dedup keys. It is safe for concurrent use.
type Counts struct {
	mu       sync.RWMutex
	cases    map[string]Tally
	signals  map[string]Repeated // by id
	version  uint64
	seed     maphash.Seed
	keys     [2]keySet // the newer, and the older one
	spending map[string]spending
}

// Checkpoint is the state of Counts up to a record of the signal log.
type Checkpoint struct {
	Through  uint64              `json:"through"`            // number of the last record that is counted
	KeysFrom uint64              `json:"keys_from,omitzero"` // number of the first record whose dedup key is remembered; 0: none
	Cases    map[string]Tally    `json:"cases"`
	Signals  map[string]Repeated `json:"signals,omitempty"`
}

// Tally is what the signal log has of one case.
type Tally struct {
	Signals int64            `json:"signals"` // observations
	Repeats int64            `json:"repeats,omitzero"`
	First   time.Time        `json:"first,omitzero"`   // when the first was observed
	Last    time.Time        `json:"last"`             // when the last was received
	Subject incident.Subject `json:"subject,omitzero"` // only models and orgs
	Hours   map[int64]int64  `json:"hours,omitempty"`  // observations of the last week, by hour since 1970; see Counts.Hours
}

// Repeated is what the signal log has of a signal of the ledger.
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
	Repeats string    // id of the signal that it repeats, or RepeatsLogged; "": it is new
	At      time.Time // when it was received
	Number  uint64    // of its record, once it is stored
}

// RepeatsLogged is Logged.Repeats if the first signal is in the signal log too.
const RepeatsLogged = "g"

// Dedup keys are remembered in two sets, of which the older is dropped when the newer is full or a
// day old: the last million keys at least, in 80 MiB at most.
const (
	keysPerSet = 1 << 20
	keysFor    = 24 * time.Hour
)

// keySet holds hashes of dedup keys, with the end of each signal in nanoseconds since 1970, or 0.
type keySet struct {
	ends  map[uint64]int64
	from  uint64 // number of its first record
	since time.Time
}

// NewCounts returns the counts of a checkpoint. The caller then passes the records after its Through
// to Count, and those from its KeysFrom on to Remember.
func NewCounts(from Checkpoint) *Counts {
	c := &Counts{cases: map[string]Tally{}, signals: map[string]Repeated{}, seed: maphash.MakeSeed(), spending: map[string]spending{}}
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
			c.count(r)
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
			c.remember(r)
		}
	}
}

// Keyed reports whether the record has a dedup key that the ledger does not know.
func (r *Logged) Keyed() bool {
	return r.Dedup != "" && (r.Repeats == "" || r.Repeats == RepeatsLogged)
}

// AtLeast raises the count of a case to what the ledger says, for when the signal log was lost.
func (c *Counts) AtLeast(caseID string, signals int64, last time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.cases[caseID]; t.Signals < signals {
		t.Signals, t.Last = signals, timex.Later(t.Last, last)
		c.cases[caseID] = t
		c.version++
	}
}

func (c *Counts) count(r *Logged) {
	t := c.cases[r.Case]
	t.Last = timex.Later(t.Last, r.At)
	if r.Repeats == "" {
		t.Signals += r.Weight()
		t.First = timex.EarlierNonZero(t.First, timex.EarlierNonZero(r.ObservedAt, r.At))
		hour := hourOf(r.At)
		if t.Hours == nil {
			t.Hours = map[int64]int64{}
		}
		if t.Hours[hour] == 0 {
			maps.DeleteFunc(t.Hours, func(h, _ int64) bool { return h < hourOf(r.At.Add(-week)) })
		}
		t.Hours[hour] += r.Weight()
	} else {
		t.Repeats++
	}
	t.Subject.Add(incident.Subject{Models: r.Subject.Models, Orgs: r.Subject.Orgs})
	c.cases[r.Case] = t
	if r.Repeats != "" && r.Repeats != RepeatsLogged {
		s := c.signals[r.Repeats]
		if s.Times, s.LastAt = s.Times+1, r.At; !r.EndedAt.IsZero() {
			s.EndedAt = r.EndedAt.UTC()
		}
		c.signals[r.Repeats] = s
	}
}

const week = 7 * 24 * time.Hour

func hourOf(t time.Time) int64 { return t.Unix() / 3600 }

func (c *Counts) hash(sender, caseID string, x *incident.SignalSpec) uint64 {
	return maphash.Comparable(c.seed, [4]string{sender, caseID, x.Source, x.Dedup})
}

func (c *Counts) remember(r *Logged) {
	if set := &c.keys[0]; set.ends == nil || len(set.ends) >= keysPerSet || r.At.Sub(set.since) >= keysFor {
		c.keys = [2]keySet{{ends: map[uint64]int64{}, from: r.Number, since: r.At}, *set}
	}
	h := c.hash(r.Sender, r.Case, r.SignalSpec)
	var end int64
	switch {
	case !r.EndedAt.IsZero():
		end = max(1, r.EndedAt.Sub(time.Unix(0, 0)).Nanoseconds())
	case r.Repeats != "":
		end, _ = c.end(h)
	}
	c.keys[0].ends[h] = end
}

func (c *Counts) end(hash uint64) (int64, bool) {
	if end, ok := c.keys[0].ends[hash]; ok {
		return end, true
	}
	end, ok := c.keys[1].ends[hash]
	return end, ok
}

// known reports whether a dedup key is remembered, and when its signal ends.
func (c *Counts) known(hash uint64) (ended time.Time, ok bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	end, ok := c.end(hash)
	if end != 0 {
		ended = time.Unix(0, end)
	}
	return ended, ok
}

// Of returns the tally of a case, without its hours; the zero value if the log has nothing of it.
func (c *Counts) Of(caseID string) Tally {
	c.mu.RLock()
	defer c.mu.RUnlock()
	t := c.cases[caseID]
	t.Hours = nil
	return t
}

// Hours returns how many observations of a case went to the log in each hour of the last week.
func (c *Counts) Hours(caseID string) map[int64]int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return maps.Clone(c.cases[caseID].Hours)
}

// Current returns a signal of the ledger with its repetitions in the log. The caller must not change it.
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
	x := *s
	x.Count += r.Times
	if !r.EndedAt.IsZero() && r.LastAt.After(s.LastAt) {
		x.EndedAt = r.EndedAt
	}
	x.LastAt = timex.Later(x.LastAt, r.LastAt)
	return &x
}

// Version changes whenever a count does.
func (c *Counts) Version() uint64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.version
}

// Cases returns the ids of the cases that have a tally, sorted.
func (c *Counts) Cases() []string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.Sorted(maps.Keys(c.cases))
}

// Checkpoint returns a copy of the counts, which include all records up to the number through. It
// drops the dedup keys of bursts that are long over.
func (c *Counts) Checkpoint(through uint64, now time.Time) Checkpoint {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := Checkpoint{Through: through, Cases: make(map[string]Tally, len(c.cases)), Signals: maps.Clone(c.signals)}
	for id, t := range c.cases {
		t.Hours = maps.Clone(t.Hours)
		p.Cases[id] = t
	}
	for i := range c.keys {
		if set := &c.keys[i]; now.Sub(set.since) >= 2*keysFor {
			*set = keySet{}
		} else {
			p.KeysFrom = set.from
		}
	}
	return p
}
