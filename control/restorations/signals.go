package restorations

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"time"

	"andon/api"
	"andon/control/core"
	"andon/control/signallog"
	"andon/control/state"
	"andon/field"
	"andon/incident"
	"andon/recovery"
	"andon/recovery/stage"
	"andon/signaltype"
	"andon/words"
)

const (
	// signalsLate is how far gateways may be behind with their signals before the counts are unknown.
	signalsLate = 5 * time.Second

	mostBeats   = 1024 // types of signals whose beats are kept
	mostBatches = 64   // that one round reads from the signal log
)

// counted is what is known about signals since the count of a stage began.
type counted struct {
	count  string               // the name of that count
	counts map[string]int64     // by type
	heard  map[string]time.Time // when a signal of each type last came, about anything
	lacks  map[string]string    // by type: why its count may be too low
}

// counter reads the signals of the ledger and of the signal log for one count.
type counter struct {
	counted
	kinds  []string
	log    *signallog.Follower
	ledger int                         // signals of the ledger that were read
	latest map[string]*incident.Signal // of the ledger, by type; repetitions change it
	broken string                      // why some could not be read
}

// countSignals brings the counts for a restoration up to date. The caller holds no lock.
func (c *Service) countSignals(r *recovery.Record) {
	x := r.Stage()
	if x == nil {
		return
	}
	kinds := stage.Keys(stage.Signals, x.Reads())
	if len(kinds) == 0 {
		return
	}
	k := c.counters[r.ID]
	if k == nil || k.count != r.Count.Name {
		k = &counter{counted: counted{count: r.Count.Name, counts: map[string]int64{}, heard: map[string]time.Time{}}, kinds: kinds,
			log: c.signals.Follow(r.Count.Since.Add(-time.Nanosecond)), latest: map[string]*incident.Signal{}}
		for _, t := range c.signals.Tallies(time.Time{}) {
			k.hear(t.Type, t.LastAt)
		}
		c.counters[r.ID] = k
	}
	complete, now := c.signals.Complete(), c.Cfg.Now() // first: what is stored after this call has all up to then
	last := c.signals.Last()
	c.RLock()
	models, p := modelsOf(c.State, r.Corrections), core.Planned(c.State)
	k.readLedger(c.State.Book().Signals(), r.Count.Since, models)
	c.RUnlock()
	behind := k.readLog(last, r.Count.Since, models)

	result := &counted{count: k.count, counts: maps.Clone(k.counts), heard: maps.Clone(k.heard), lacks: map[string]string{}}
	gaps := c.signals.Gaps(r.Count.Since, now)
	for _, kind := range kinds {
		t, _ := p.SignalType(kind)
		switch {
		case k.broken != "" || behind:
			result.lacks[kind] = cmp.Or(k.broken, "the signals are still being counted")
		case t.From != signaltype.Gateway:
		case now.Sub(complete) > signalsLate:
			result.lacks[kind] = "not every gateway has delivered its signals"
		case slices.ContainsFunc(gaps, func(g signallog.Gap) bool { return (g.Type == "" || g.Type == kind) && (g.Lost > 0 || g.Unnamed == 0) }):
			result.lacks[kind] = "signals were lost since the stage opened: andon signals sources"
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counted[r.ID] = result
}

func (k *counter) hear(kind string, at time.Time) {
	if slices.Contains(k.kinds, kind) && at.After(k.heard[kind]) {
		k.heard[kind] = at
	}
}

// add counts a signal that was observed after the count began, unless it names only other models.
func (k *counter) add(kind string, n int64, observed, since time.Time, about, models []string) {
	if slices.Contains(k.kinds, kind) && !observed.Before(since) && overlap(about, models) {
		k.counts[kind] = signaltype.Sum(k.counts[kind], max(1, n))
	}
}

// readLedger reads the signals that are new. The caller holds the core's lock.
func (k *counter) readLedger(all []*incident.Signal, since time.Time, models []string) {
	for _, s := range all[k.ledger:] {
		if !s.Exercise && slices.Contains(k.kinds, s.Type) {
			k.latest[s.Type] = s
			k.hear(s.Type, s.LastAt)
			if !s.At.Before(since) {
				k.add(s.Type, s.Weight, cmp.Or(s.ObservedAt, s.At), since, s.Subject.Models, models)
			}
		}
	}
	k.ledger = len(all)
	for kind, s := range k.latest {
		k.hear(kind, s.LastAt)
	}
}

// readLog reads the records up to a number, and reports whether it has stopped before.
func (k *counter) readLog(last uint64, since time.Time, models []string) (behind bool) {
	for range mostBatches {
		records, err := k.log.Next()
		if err != nil {
			k.broken = "a part of the signal log cannot be read"
			continue
		}
		for i := range records {
			if r := &records[i]; !r.Exercise {
				if k.hear(r.Type, r.At); r.Repeats == "" {
					k.add(r.Type, r.Count, r.ObservedAt, since, r.Subject.Models, models)
				}
			}
		}
		if len(records) == 0 || records[len(records)-1].N >= last {
			return false
		}
	}
	return true
}

// signalFact returns the number of signals of a type since the count began. The caller holds the core's lock.
func (c *Service) signalFact(s *state.State, r *recovery.Record, kind string) stage.Fact {
	c.mu.Lock()
	defer c.mu.Unlock()
	k := c.counted[r.ID]
	if k == nil || k.count != r.Count.Name {
		return stage.Fact{Why: "the signals are still being counted"}
	}
	f, now := stage.Fact{Least: k.counts[kind], Why: k.lacks[kind]}, c.Cfg.Now()
	if t, _ := core.Planned(s).SignalType(kind); f.Why == "" && t.From != signaltype.Gateway {
		heard := k.heard[kind]
		if c.beats[kind].After(heard) {
			heard = c.beats[kind]
		}
		switch every := cmp.Or(time.Duration(r.Stages.Every[kind]), stage.DefaultEvery); {
		case heard.IsZero():
			f.Why = "the source of " + kind + " has sent neither a signal nor a beat"
		case now.Sub(heard) > every:
			f.Why = "the source of " + kind + " was last heard " + words.Until(heard, now)
		}
	}
	if f.Why == "" {
		f.Value = f.Least
	}
	return f
}

func (c *Service) postBeat(cl *core.Call) error {
	kind := cl.R.PathValue("type")
	if why := field.Name(kind, 200); why != "" {
		return api.BadField("type", why)
	}
	c.mu.Lock()
	if _, known := c.beats[kind]; !known && len(c.beats) == mostBeats {
		clear(c.beats) // what is forgotten is unknown until its next beat
	}
	c.beats[kind] = c.Cfg.Now()
	c.mu.Unlock()
	cl.W.WriteHeader(http.StatusNoContent)
	return nil
}
