package triggers

import (
	"context"
	"sort"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/control/core"
	"andon/control/signallog"
	"andon/incident"
	"andon/ledger"
	"andon/plan"
	"andon/trigger"
)

// rulesOf returns the triggers of a plan as they are counted.
func rulesOf(p *plan.Plan, since time.Time) (out []trigger.Rule) {
	for i := range p.Triggers {
		t := &p.Triggers[i]
		out = append(out, trigger.Rule{Name: t.Name, Signal: t.Signal, Where: t.Where, Count: t.Count, Distinct: t.Distinct, Window: time.Duration(t.Window), Per: t.Per, Since: since})
	}
	return out
}

// renew replaces the engine if another plan is in force, or after a start. It counts the signals
// of the last three windows again: two can hold a signal that is asked about, and the third what
// had fired before.
func (c *Service) renew() {
	c.RLock()
	p, last, version := core.Planned(c.State), c.State.Plan.Last(), c.State.Plan.Version()
	c.RUnlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	if version == c.version && (c.engine != nil || p == nil || len(p.Triggers) == 0) {
		return
	}
	c.version, c.engine, c.due = version, nil, nil
	if p == nil || len(p.Triggers) == 0 {
		return
	}
	rules, longest := rulesOf(p, last.AppliedAt), time.Duration(0)
	for _, r := range rules {
		longest = max(longest, r.Window)
	}
	c.engine = trigger.New(trigger.Config{}, rules)
	upTo := c.log.Last()
	c.stored = c.log.FollowAfter(upTo)
	size, err := c.replay(c.Cfg.Now().Add(-3*longest), upTo, func(s *trigger.Signal, at time.Time) error {
		c.count(s, at)
		return nil
	})
	if err != nil {
		c.Log.Error("stored signals cannot be read: triggers count from now on", "error", err)
	}
	c.counted = size
}

// replay calls take for each signal that arrived after a time, in that order, until it returns an
// error. Of the ledger, it has those below size. Of the signal log, those up to the number upTo. The log can be
// larger than the memory, so it is read only once and not kept.
func (c *Service) replay(from time.Time, upTo uint64, take func(*trigger.Signal, time.Time) error) (size uint64, err error) {
	specs, size, err := c.signalsSince(from)
	if err != nil {
		return 0, err
	}
	until := func(t time.Time) error { // takes those of the ledger that came before
		for ; len(specs) > 0 && !specs[0].at.After(t); specs = specs[1:] {
			if s, ok := fromSpec(&specs[0].SignalSpec, specs[0].at); ok {
				s.ID = specs[0].id
				if err := take(&s, specs[0].at); err != nil {
					return err
				}
			}
		}
		return nil
	}
	err = c.log.Replay(context.Background(), signallog.Filter{Since: from, Before: upTo + 1}, func(r *signallog.Record) error {
		if err := until(r.At); err != nil {
			return err
		}
		if s, ok := fromRecord(r); ok {
			return take(&s, r.At)
		}
		return nil
	})
	if err == nil && len(specs) > 0 {
		err = until(specs[len(specs)-1].at)
	}
	return size, err
}

// spec is a signal of the ledger, and when it arrived.
type spec struct {
	incident.SignalSpec
	id    string
	at    time.Time
	entry uint64
}

// signalsSince returns the signals in the ledger that arrived after a time, and the size of the
// ledger then.
func (c *Service) signalsSince(from time.Time) (out []spec, size uint64, err error) {
	c.RLock()
	size = c.State.Size
	signals := c.State.Book().Signals()
	i := sort.Search(len(signals), func(i int) bool { return signals[i].At.After(from) })
	for _, s := range signals[i:] {
		out = append(out, spec{incident.SignalSpec{Type: s.Type, Source: s.Source, Title: s.Title, Severity: s.Severity, Subject: s.Subject,
			ObservedAt: s.ObservedAt, Marking: s.Marking, Exercise: s.Exercise}, s.ID, s.At, s.Entry})
	}
	c.RUnlock()
	for i := range out { // their data is only in the ledger
		err := c.Cfg.Log.Read(context.Background(), out[i].entry, out[i].entry+1, func(e ledger.Entry) error {
			var b struct {
				Data jsontext.Value `json:"data"`
			}
			err := json.Unmarshal(e.Body, &b)
			out[i].Data = b.Data
			return err
		})
		if err != nil {
			return nil, 0, err
		}
	}
	return out, size, nil
}
