package triggers

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/timex"
	"andon/plan"
	"andon/trigger"
)

// Callers can invent names, and nobody can look at a thousand incidents. Within an hour, so many subjects of a
// trigger get an incident of their own, and the others share one; and so many firings of one subject are recorded.
const (
	mostSubjects = 20
	mostFirings  = 20
	hour         = time.Hour
)

// standing is what the ledger says about a trigger and the subject for which it is reached.
type standing struct {
	last    *trigger.Record // a copy of the subject's firing that covers this one; nil: none does
	group   *trigger.Record // a copy of the group that the subject may belong to; nil: none
	lasts   bool            // that group takes in new subjects
	crowded bool            // the subject gets no incident of its own
}

// fire carries out that a trigger is reached. If it fails and is called again, nothing is done twice.
func (c *Service) fire(ctx context.Context, k *counting, f *reached) error {
	t := k.plan.Trigger(f.Trigger)
	earlierPlan := f.Signal != nil && f.Signal.Received.Before(k.applied) // its signal asks nothing of this one
	if t == nil || f.Again && earlierPlan {
		return nil
	}
	now := c.Cfg.Now().UTC()
	st := core.Read(c.Core, func(s *state.State) standing {
		return standingOf(s, t, f, now)
	})
	mayBelong := st.group != nil && (f.Again || st.last == nil && st.lasts)
	if mayBelong {
		if err := c.groups.load(st.group, now); err != nil {
			return err
		}
	}
	switch {
	case mayBelong && c.groups.has(st.group, f.Subject, now):
		return nil
	case st.last != nil && earlierPlan:
		return nil
	case st.last != nil:
		return c.goesOn(ctx, k.plan, t, f, st.last)
	case st.crowded && st.lasts:
		c.groups.add(st.group, f.Subject, now)
		return nil
	}
	b := trigger.Fired{Trigger: t.Name, Plan: k.version, Subject: f.Subject, At: f.At, Counted: f.counted, Count: f.Count, Whole: f.Whole,
		Late: f.Late, Shared: f.Shared, Group: st.crowded, Playbook: t.Playbook}
	if f.Again && !t.Absent {
		b.Count = max(b.Count, f.Total) // so that it is not told again at once for having grown
	}
	if b.Group {
		b.Subject = f.Subject.Unnamed()
	}
	if f.Signal != nil {
		b.Received = f.Signal.Received
	}
	if err := c.record(ctx, k.plan, t, f, b); err != nil || !b.Group {
		return err
	}
	group := core.Read(c.Core, func(s *state.State) trigger.Record {
		return *s.Triggers.Group(t.Name, f.Subject)
	})
	c.groups.add(&group, f.Subject, now)
	return nil
}

// standingOf looks up a firing in the ledger's state.
func standingOf(s *state.State, t *plan.Trigger, f *reached, now time.Time) (st standing) {
	window := time.Duration(t.Window)
	last := s.Triggers.Last(t.Name, f.Subject)
	if last != nil && f.Again && !reopens(s, last, f) {
		st.last = copyOf(last)
	}
	named := f.Subject != f.Subject.Unnamed()
	if g := s.Triggers.Group(t.Name, f.Subject); named && g != nil && !reopens(s, g, f) && (last == nil || last.Entry < g.Entry || !f.Again) {
		st.group, st.lasts = copyOf(g), now.Sub(g.UpdatedAt) < hour
	}
	if st.last != nil {
		return st
	}
	own, others := 0, []trigger.Subject{}
	for _, r := range slices.Backward(s.Triggers.Of(t.Name)) {
		recent := now.Sub(r.FiredAt) < hour
		if !recent && r.FiredAt.Before(f.At.Add(-window)) {
			break
		}
		switch {
		case r.Group || r.Subject.Unnamed() != f.Subject.Unnamed():
		case r.Subject != f.Subject:
			if recent && len(others) < mostSubjects && !slices.Contains(others, r.Subject) {
				others = append(others, r.Subject)
			}
		case f.At.Sub(r.At).Abs() <= window && !reopens(s, r, f):
			st.last = copyOf(r)
			return st
		case recent:
			own++
		}
	}
	if last != nil && !reopens(s, last, f) && own >= mostFirings {
		st.last = copyOf(last)
	}
	hasIncident := last != nil && closing(s.Book().Root(last.Incident)) == ""
	st.crowded = named && !hasIncident && (st.lasts || len(others) >= mostSubjects)
	if hasIncident && !f.Again {
		st.group = nil
	}
	return st
}

func copyOf(r *trigger.Record) *trigger.Record {
	return new(*r)
}

// reopens reports whether a firing needs a new incident although an earlier one covers it: that one was closed
// before its signal was observed, and not as a false alarm.
func reopens(s *state.State, r *trigger.Record, f *reached) bool {
	in := s.Book().Root(r.Incident)
	return closing(in) != "" && verdict(in.Closing) != api.VerdictFalseAlarm && f.At.After(in.ClosedAt)
}

// record opens or joins the incident of a new firing, and writes the firing with its containment, if it may
// apply one.
func (c *Service) record(ctx context.Context, p *plan.Plan, t *plan.Trigger, f *reached, b trigger.Fired) (err error) {
	if b.Incident, err = c.open(ctx, p, t, &b, f.Signal); err != nil {
		return err
	}
	draft := func(applied trigger.Containment) core.Draft {
		b.Containment = applied
		return core.Draft{Kind: trigger.TypeFired, Body: b}
	}
	if t.StopGap {
		if b.Why, err = c.contain(ctx, p, t, f, &b, draft); b.Why == "" {
			return err
		}
	}
	return c.write(ctx, draft(trigger.Containment{}))
}

// goesOn tells that a firing has grown tenfold, and applies its containment if that is not in force and nobody
// has decided about it. If it applies none, it tells that the subject goes on unrestricted.
func (c *Service) goesOn(ctx context.Context, p *plan.Plan, t *plan.Trigger, f *reached, r *trigger.Record) error {
	over := core.Read(c.Core, func(s *state.State) bool {
		return closing(s.Book().Root(r.Incident)) != ""
	})
	if over {
		return nil
	}
	update := trigger.Updated{Firing: r.Entry, Trigger: t.Name, Incident: r.Incident}
	if trigger.Tenfolds(f.Total, t.Count) > trigger.Tenfolds(r.Total, t.Count) {
		grown := update
		grown.Total, grown.Tenfold = f.Total, true
		if err := c.write(ctx, core.Draft{Kind: trigger.TypeUpdated, Body: grown}); err != nil {
			return err
		}
	}
	if t.StopGap {
		why, err := c.contain(ctx, p, t, f, &r.Fired, func(applied trigger.Containment) core.Draft {
			update.Containment = applied
			return core.Draft{Kind: trigger.TypeUpdated, Body: update}
		})
		if why == "" {
			return err
		}
	}
	tell := core.Read(c.Core, func(s *state.State) bool {
		return resumed(s, p, t, f, r)
	})
	if !tell {
		return nil
	}
	update.Containment, update.Total = trigger.Containment{}, max(f.Total, r.Total, 1)
	return c.write(ctx, core.Draft{Kind: trigger.TypeUpdated, Body: update})
}

// resumed reports whether a firing goes on after a correction of its incident has ended or was suspended, no other
// is certain to restrict its subject, and the ledger does not say so yet.
func resumed(s *state.State, p *plan.Plan, t *plan.Trigger, f *reached, r *trigger.Record) bool {
	in, seen := s.Book().Root(r.Incident), f.At
	if f.Signal == nil { // a share or an absence is still reached by what was before
		seen = seen.Add(-time.Duration(t.Window))
	}
	at := loosened(s, in, f.At)
	if at.Before(r.FiredAt) || !seen.After(at) || r.ResumedAt.After(at) {
		return false
	}
	return !core.Restricted(s, in, new(subject(p, t, &r.Fired, f.Signal)), f.At)
}

// loosened returns when a correction of an incident last ended or was suspended; zero if none has.
func loosened(s *state.State, in *incident.Incident, now time.Time) (at time.Time) {
	for _, x := range s.Book().Family(in.ID) {
		for _, l := range x.Corrections {
			switch k := s.Correction(l.ID); {
			case k == nil || k.Mode == correction.Shadow:
			case k.Status(now).Expired():
				at = timex.Later(at, k.ExpiresAt)
			case k.EndRecorded() || len(k.Returned) > 0:
				at = timex.Later(at, k.Changed)
			}
		}
	}
	return at
}

func (c *Service) write(ctx context.Context, d core.Draft) error {
	_, err := c.Execute(ctx, core.System, func(*state.State, time.Time) ([]core.Draft, error) { return []core.Draft{d}, nil })
	return err
}

// reportGroups writes down how many subjects the groups have: at each tenfold, and otherwise more rarely the older a
// group is, but at least four times an hour.
func (c *Service) reportGroups(ctx context.Context, now time.Time) error {
	for _, g := range c.groups.inUse() {
		var r *trigger.Record
		var open bool
		c.View(func(s *state.State) {
			r = s.Triggers.Entry(g.entry)
			if r != nil {
				r = copyOf(r)
			}
			open = r != nil && closing(s.Book().Root(r.Incident)) == ""
		})
		if r == nil || g.members <= r.Subjects {
			continue
		}
		tenfold := trigger.Tenfolds(g.members, mostSubjects) > trigger.Tenfolds(r.Subjects, mostSubjects)
		if pause := min(max(now.Sub(r.FiredAt)/4, time.Second), hour/4); !tenfold && now.Sub(r.UpdatedAt) < pause {
			continue
		}
		update := trigger.Updated{Firing: r.Entry, Trigger: r.Trigger, Incident: r.Incident, Subjects: g.members, Tenfold: tenfold && open}
		if err := c.write(ctx, core.Draft{Kind: trigger.TypeUpdated, Body: update}); err != nil {
			return err
		}
	}
	return nil
}
