package restorations

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/lib/field"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
	"andon/recovery/stage"
	"andon/signaltype"
)

func (c *Service) heartbeatRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.SendBeat, c.sendBeat),
	}
}

const (
	// signalsLate is how far gateways may be behind with their signals before the counts are unknown.
	signalsLate = 5 * time.Second

	mostBatches = 64 // that one round reads from the signal log
)

// sender is an operator who sends signals or beats of one type.
type sender struct {
	kind string
	id   string // of the operator; "": it is not known
}

// counted is what is known about signals since the count of a stage began.
type counted struct {
	count  string               // the name of that count
	counts map[string]int64     // by type
	heard  map[sender]time.Time // when a signal last came, about anything
	lacks  map[string]string    // by type: why its count may be too low
}

// counter reads the signals of the ledger and of the signal log for one count.
type counter struct {
	counted
	kinds   []string
	log     *signallog.Follower
	ledger  int                // the number of the ledger's first signal that was not read
	keyed   []*incident.Signal // those of them that can be repeated
	earlier ongoing
	broken  string // why some could not be read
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
	k, since := c.counters[r.ID], r.Count.Began()
	if k == nil || k.count != r.Count.Name {
		k = &counter{count: r.Count.Name, counts: map[string]int64{}, heard: map[sender]time.Time{}, kinds: kinds,
			log: c.signals.Follow(since.Add(-time.Nanosecond)), earlier: ongoing{logged: map[signalKey]*incident.Signal{}}}
		for _, t := range c.signals.Tallies(time.Time{}) {
			k.hear(sender{kind: t.Type}, t.LastAt)
		}
		c.counters[r.ID] = k
	}
	complete, now := c.signals.Complete(), c.Cfg.Now() // first: what is stored after this call has all up to then
	last := c.signals.Last()
	var models []string
	var p *plan.Plan
	c.View(func(s *state.State) {
		models = modelsOf(s, r.Corrections)
		p = core.Planned(s)
		k.readLedger(s.Book(), since, models)
	})
	behind := k.readLog(last, since, models)

	counts := maps.Clone(k.counts)
	c.View(func(st *state.State) {
		for _, s := range k.keyed {
			k.hear(sender{s.Type, s.By}, c.Current(s).LastAt)
		}
		k.earlier.each(st.Book(), c.Current, func(s *incident.Signal) {
			if goesOn(s, since, now, c.Started, allowedSilence(r, s.Type)) && overlap(s.CertainModels(), models) {
				counts[s.Type] = signaltype.Sum(counts[s.Type], max(1, s.Weight))
			}
		})
	})

	result := &counted{count: k.count, counts: counts, heard: maps.Clone(k.heard), lacks: map[string]string{}}
	gaps := c.signals.Gaps(timex.Later(r.Count.Since, now.Add(-time.Duration(x.Soak))), now) // a whole soak time makes up for a gap
	for _, kind := range kinds {
		t, _ := p.SignalType(kind)
		switch {
		case k.broken != "" || behind:
			result.lacks[kind] = cmp.Or(k.broken, "the signals are still being counted")
		case t.From != signaltype.Gateway:
		case now.Sub(complete) > signalsLate:
			result.lacks[kind] = "some gateways have not delivered their latest signals"
		case slices.ContainsFunc(gaps, func(g signallog.Gap) bool { return (g.Type == "" || g.Type == kind) && (g.Lost > 0 || g.Unnamed == 0) }):
			result.lacks[kind] = "some signals were lost while the stage was being watched (for details: andon signals sources)"
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counted[r.ID] = result
}

func (k *counter) hear(from sender, at time.Time) {
	if slices.Contains(k.kinds, from.kind) && at.After(k.heard[from]) {
		k.heard[from] = at
	}
}

// allowedSilence returns how long the source of a type of signal may send nothing.
func allowedSilence(r *recovery.Record, kind string) time.Duration {
	return cmp.Or(time.Duration(r.Stages.Every[kind]), stage.DefaultEvery)
}

// add counts a signal that was observed after the count began, unless it names only other models. It reports
// whether it has counted the signal.
func (k *counter) add(kind string, n int64, observed, since time.Time, about, models []string) bool {
	counts := !observed.Before(since) && overlap(about, models)
	if counts {
		k.counts[kind] = signaltype.Sum(k.counts[kind], max(1, n))
	}
	return counts
}

// readLedger reads the signals that are new. The caller holds the core's lock.
func (k *counter) readLedger(book *incident.Book, since time.Time, models []string) {
	var unread []*incident.Signal
	for _, kind := range k.kinds {
		unread = append(unread, book.FindSignalsOfType(kind, k.ledger)...)
	}
	for _, s := range slices.Backward(unread) {
		if s.Exercise || defaultcase.IsCopy(s.By, s.Dedup) {
			continue
		}
		k.hear(sender{s.Type, s.By}, s.LastAt)
		counted := !s.At.Before(since) && k.add(s.Type, s.Weight, cmp.Or(s.ObservedAt, s.At), since, s.CertainModels(), models)
		if s.Dedup == "" {
			continue
		}
		if k.keyed = append(k.keyed, s); !counted {
			k.earlier.ledger = append(k.earlier.ledger, s)
		}
	}
	k.ledger = incident.Number(book.NextSignal())
}

// readLog reads the records up to a number, and reports whether it has stopped before.
func (k *counter) readLog(last uint64, since time.Time, models []string) (behind bool) {
	for range mostBatches {
		records, err := k.log.Next()
		if err != nil {
			k.broken = "part of the signal log cannot be read, so the count of signals may be too low"
			continue
		}
		for i := range records {
			if r := &records[i]; !r.Exercise && !r.IsCaseCopy() && slices.Contains(k.kinds, r.Type) {
				k.hear(sender{r.Type, r.Via}, r.At)
				r := *r // Other readers share the records.
				if incident.MayBeAnyModel(r.Data) {
					r.Subject.Models = nil
				}
				k.earlier.noteRecord(&r, r.Repeats == "" && k.add(r.Type, r.Count, r.ObservedAt, since, r.Subject.Models, models))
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
		heard := c.lastHeard(s, k, kind)
		switch every := allowedSilence(r, kind); {
		case heard.IsZero() && core.Planned(s).SendersOf(kind) == nil:
			f.Why = "no signal of type " + kind + " has arrived, and signal_senders in the plan names nobody who can send heartbeats for that type"
		case heard.IsZero():
			f.Why = "the source of " + kind + " signals has not sent a signal or a heartbeat yet"
		case now.Sub(heard) > every:
			f.Why = "the source of " + kind + " signals last reported " + words.Until(heard, now)
		}
	}
	if f.Why == "" {
		f.Value = f.Least
	}
	return f
}

// lastHeard returns when the source of a type of signal last showed that it works. If the plan names its senders,
// only their signals and beats show that; else any signal of the type does, and no beat. The caller holds both locks.
func (c *Service) lastHeard(s *state.State, k *counted, kind string) (last time.Time) {
	named := core.Planned(s).SendersOf(kind)
	take := func(heard map[sender]time.Time, fromAll bool) {
		for from, at := range heard {
			if from.kind == kind && at.After(last) && (fromAll || slices.Contains(named, state.AccountName(s, from.id))) {
				last = at
			}
		}
	}
	take(k.heard, named == nil)
	take(c.beats, false)
	return last
}

func (c *Service) sendBeat(cl *core.Call) (ops.None, error) {
	kind := cl.R.PathValue("type")
	if why := field.Name(kind, 200); why != "" {
		return ops.None{}, api.BadField("type", why)
	}
	named := core.Read(c.Core, func(s *state.State) []string {
		return core.Planned(s).SendersOf(kind)
	})
	if !slices.Contains(named, cl.Op.Name) {
		p := api.NewProblem("forbidden", "The heartbeat was rejected, because the plan does not list "+cl.Op.Name+" as a sender of "+kind+" signals.")
		p.Hint = "Add the sending operator to the plan, as in signal_senders: {" + kind + ": [NAME]}."
		return ops.None{}, p
	}
	c.mu.Lock()
	c.beats[sender{kind, cl.Op.ID}] = c.Cfg.Now()
	c.mu.Unlock()
	return ops.None{}, nil
}
