package signallog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
	"andon/signaltype"
)

const (
	shownGaps  = 100
	behind     = 30 * time.Second // a gateway is up to 11 s behind while it sums up calls
	clockOff   = 10 * time.Second // a gateway's clock is reported from this difference on
	alwaysFrom = 3                // signals from which a source's lateness is a pattern
	lateFrom   = 5 * time.Minute
	aheadFrom  = time.Minute
)

func (c *Service) signalRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListSignalTypes, c.listSignalTypes),
		core.Handle(ops.ListSignalSources, c.listSignalSources),
	}
}

// since reads the query parameter; the default is KeptFor ago.
func (c *Service) since(cl *core.Call) (time.Time, error) {
	t, err := cl.Query().Time("since")
	if t.IsZero() {
		t = c.Cfg.Now().Add(-KeptFor).UTC()
	}
	return t, err
}

// tallies returns what came from each source after a time, in the ledger and in the log. It leaves
// out the signals that the operator may not see, and a source's part in the log if that can have such.
func (c *Service) tallies(op *state.Operator, since time.Time) []Tally {
	logged := c.Tallies(since)
	var sum summary
	hidden := map[[2]string]bool{}
	var reader incident.Reader
	c.View(func(st *state.State) {
		book := st.Book()
		reader = st.ReaderOf(op)
		for s := range book.Signals() {
			c.YieldReadLock()
			if !book.SeesSignal(reader, s) {
				hidden[[2]string{s.Type, s.Source}] = true
			} else if s.LastAt.After(since) && !defaultcase.IsCopy(s.By, s.Dedup) {
				late := s.At.Sub(s.ObservedAt).Milliseconds() - s.AheadMS
				sum.tally(s.Type, s.Source).Add(&Tally{Signals: 1, Count: s.Weight + int64(s.Count-1), LastAt: s.LastAt, MinLate: late, MaxLate: late})
			}
		}
	})
	for i := range logged {
		if t := &logged[i]; reader.All() || !t.Marked && (t.Gateway || !hidden[[2]string{t.Type, t.Source}] && t.Type != Others) {
			sum.tally(t.Type, t.Source).Add(t)
		}
	}
	return sum.sorted()
}

// listSignalTypes lists the types of signals.
func (c *Service) listSignalTypes(cl *core.Call) (api.SignalTypeList, error) {
	since, err := c.since(cl)
	if err != nil {
		return api.SignalTypeList{}, err
	}
	p := core.Read(c.Core, core.Planned)
	return api.SignalTypeList{Since: since, Types: typesOf(p, c.tallies(cl.Op, since))}, nil
}

// typesOf returns the built-in types, then those that a plan declares, then unknown ones that its
// triggers or the tallies have. p may be nil.
func typesOf(p *plan.Plan, tallies []Tally) (all []api.SignalType) {
	p = cmp.Or(p, new(plan.Plan))
	declared := p.SignalNames()
	for _, name := range signaltype.Names(declared...) {
		if !slices.ContainsFunc(all, func(t api.SignalType) bool { return t.Name == name }) { // a plan can add fields to a built-in type
			t, _ := p.SignalType(name)
			known := string(t.From)
			if _, builtIn := signaltype.Find(name); !builtIn {
				known = "plan"
			}
			all = append(all, api.SignalType{Name: name, Known: known, Sender: t.Sender, Public: t.Public, Says: t.Says, Fields: t.Fields, Amounts: t.Amounts})
		}
	}
	of := func(name string) *api.SignalType {
		i := slices.IndexFunc(all, func(t api.SignalType) bool { return t.Name == name })
		if i < 0 {
			i, all = len(all), append(all, api.SignalType{Name: name, Known: "unknown", Nearest: signaltype.Nearest(name, declared...)})
		}
		return &all[i]
	}
	for i := range p.Triggers {
		t := of(p.Triggers[i].Signal)
		t.Triggers = append(t.Triggers, p.Triggers[i].Name)
	}
	for _, x := range tallies {
		t := of(x.Type)
		t.Count, t.LastAt = signaltype.Sum(t.Count, x.Count), timex.Later(t.LastAt, x.LastAt)
	}
	return all
}

// listSignalSources lists who has sent signals, and what gateways have lost.
func (c *Service) listSignalSources(cl *core.Call) (api.SignalSources, error) {
	since, err := c.since(cl)
	if err != nil {
		return api.SignalSources{}, err
	}
	now := c.Cfg.Now()
	gaps := c.Gaps(since, now)
	v := api.SignalSources{
		Since:    since,
		LogSince: c.Since(),
		Complete: c.Complete(),
		Sources:  []api.SignalSource{},
		Gateways: c.gateways(gaps, now),
		Gaps:     []api.SignalGap{},
	}
	for _, t := range c.tallies(cl.Op, since) {
		v.Sources = append(v.Sources, api.SignalSource{
			Type:      t.Type,
			Source:    t.Source,
			Gateways:  t.Gateway,
			Signals:   t.Signals,
			Count:     t.Count,
			LastAt:    t.LastAt,
			MinLateMS: t.MinLate,
			MaxLateMS: t.MaxLate,
			Warning:   t.lateness(),
		})
	}
	for _, g := range gaps[max(len(gaps)-shownGaps, 0):] {
		v.Gaps = append(v.Gaps, api.SignalGap(g))
	}
	return v, nil
}

// lateness says what is wrong with the times of a source's signals; "" if nothing is. Gateways
// date theirs by age, so only other senders can have a wrong clock.
func (t *Tally) lateness() string {
	least, most := time.Duration(t.MinLate)*time.Millisecond, time.Duration(t.MaxLate)*time.Millisecond
	off, how := least, "late"
	switch {
	case t.Gateway || t.Signals < alwaysFrom:
		return ""
	case most <= -aheadFrom:
		off, how = -most, "ahead"
	case least < lateFrom:
		return ""
	}
	const step = 15 * time.Minute // all time zones are multiples of it
	if zone := off.Round(step); zone >= 2*step && zone <= 26*time.Hour && (off-zone).Abs() <= 2*time.Minute && most-least <= lateFrom {
		return fmt.Sprintf("signals are always %s %s, so check the sender's time zone", words.Span(zone), how)
	}
	return fmt.Sprintf("signals are always at least %s %s, so check the sender's clock", words.Span(off), how)
}

// gateways returns how far each gateway has delivered, and what it has lost in these gaps.
func (c *Service) gateways(gaps []Gap, now time.Time) []api.SignalGateway {
	of := map[string]*api.SignalGateway{}
	c.View(func(*state.State) {
		c.senders.Lock()
		for name, p := range c.registry.Points {
			from := cmp.Or(c.senders.of[name], new(sender))
			v := &api.SignalGateway{Name: name, State: "current", Complete: from.complete, ClockAheadMS: from.ahead.Milliseconds()}
			switch {
			case from.stopped:
				v.State = "stopped"
			case !now.Before(p.Lease):
				v.State, v.Warning = "away", "the gateway is disconnected and will send its signals when it reconnects"
			case from.complete.IsZero():
				v.State, v.Warning = "silent", "the gateway has not sent signals yet, which delays triggers that measure a percentage or missing signals"
			case now.Sub(from.complete) > behind:
				v.State, v.Warning = "behind", "the gateway's signals are "+words.Span(now.Sub(from.complete))+" behind, which delays triggers that measure a percentage or missing signals"
			case from.ahead >= clockOff:
				v.Warning = "the gateway's clock is " + words.Span(from.ahead) + " ahead, but Andon corrects the timestamps of its signals"
			case from.ahead <= -clockOff:
				v.Warning = "the gateway's clock is " + words.Span(-from.ahead) + " behind, but Andon corrects the timestamps of its signals"
			}
			of[name] = v
		}
		c.senders.Unlock()
	})
	for _, g := range gaps {
		if v := of[g.Gateway]; v != nil {
			v.Lost, v.Unnamed = signaltype.Sum(v.Lost, g.Lost), signaltype.Sum(v.Unnamed, g.Unnamed)
		}
	}
	out := []api.SignalGateway{}
	for _, name := range slices.Sorted(maps.Keys(of)) {
		out = append(out, *of[name])
	}
	return out
}
