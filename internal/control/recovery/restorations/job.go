package restorations

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/watch"
	"andon/internal/lib/timex"
)

const (
	pace = 200 * time.Millisecond // between two looks at the gates
	rest = time.Second            // after the ledger has refused an entry
)

// run looks at every restoration that has not ended, until the control plane stops.
func (c *Service) run(ctx context.Context) {
	for wait := pace; timex.Sleep(ctx, wait) == nil; {
		all := core.Read(c.Core, func(s *state.State) []*recovery.Record {
			return s.Restorations.Live()
		})
		c.forgetAllBut(all)
		wait = pace
		var unwatched []string
		for _, r := range all {
			followed := false
			c.Guard.Do("checking a restoration", func() { // a failure must not keep the breach of another from acting
				c.countSignals(r)
				err := c.follow(ctx, r.ID)
				if followed = err == nil || ctx.Err() != nil; !followed {
					wait = rest
					c.Alarm("cannot write a restoration's progress to the audit log; retrying. Meanwhile, gateways close the stage under test and keep passed stages open", "restoration", r.ID, "error", err)
				}
			})
			if r.Open && (!followed || c.Unwritten.Load() || c.closing(r.ID)) { // what the disk has refused may have been a tightening
				unwatched = append(unwatched, r.Count.Name)
			}
		}
		c.unwatched.Store(&unwatched)
	}
}

// ListUnwatchedStages returns the open stages that the last round could not follow, and that gateways must close.
func (c *Service) ListUnwatchedStages() []string {
	if stages := c.unwatched.Load(); stages != nil {
		return *stages
	}
	return nil
}

// closing reports whether the open stage of a restoration is about to close for lack of data.
func (c *Service) closing(id string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.watches[id] != nil && c.watches[id].Closing()
}

func (c *Service) forgetAllBut(all []*recovery.Record) {
	ended := func(id string) bool {
		return !slices.ContainsFunc(all, func(r *recovery.Record) bool { return r.ID == id })
	}
	maps.DeleteFunc(c.counters, func(id string, _ *counter) bool { return ended(id) })
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.watches, func(id string, _ *watch.Watch) bool { return ended(id) })
	maps.DeleteFunc(c.counted, func(id string, _ *counted) bool { return ended(id) })
}

// follow writes what is due for one restoration. It only becomes a command, for which a stop would have to wait,
// if something is.
func (c *Service) follow(ctx context.Context, id string) error {
	due := func(now time.Time) ([]core.Draft, error) {
		return core.ReadPair(c.Core, func(s *state.State) ([]core.Draft, error) {
			r := s.Restorations.Get(id)
			if !r.Live() {
				return nil, nil
			}
			if e := c.overtaken(s, r); e != nil {
				return c.drafts(s, r, []*recovery.Event{e}, now)
			}
			if len(r.History) == 1 && asked(s, id) == "" {
				return c.drafts(s, r, []*recovery.Event{r.Event(recovery.TypeAborted, recovery.Declined, "the restoration was not approved")}, now)
			}
			in, found := c.look(s, r)
			c.mu.Lock()
			events := c.watches[id].Due(r, in, found)
			c.mu.Unlock()
			if len(events) == 0 && r.Last(recovery.TypeAgreed) != nil {
				return append(c.draftKeptStops(s, r), c.extensions(s, r, now)...), nil
			}
			return c.draftProgress(s, r, events, now)
		})
	}
	if drafts, err := due(c.Cfg.Now()); err != nil || len(drafts) == 0 {
		return err
	}
	_, err := c.Execute(ctx, core.System, func(_ *state.State, now time.Time) ([]core.Draft, error) { return due(now) })
	return err
}

// overtaken returns the entry that is due because of something outside the restoration; nil if there is none.
func (c *Service) overtaken(s *state.State, r *recovery.Record) *recovery.Event {
	left := inForce(s, r, c.EarliestNow())
	if len(left) == 0 {
		return r.Event(recovery.TypeDone, recovery.Overtaken, "the restoration's corrections were already lifted or have expired")
	}
	if s.Restorations.Outdated(r) {
		return r.Tightening(0, recovery.Backup, "the audit log was restored from a backup, so a failed stage may be missing from it")
	}
	for _, k := range left {
		if s.InCustody(k.ID, "restored") != nil {
			return r.Event(recovery.TypeAborted, recovery.Overtaken, "correction "+k.ID+" now belongs to a custody record for sealing or destroying the model's weights")
		}
		if !r.Holds(&k.Correction) {
			return r.Event(recovery.TypeAborted, recovery.Overtaken, "correction "+k.ID+" was reverted to an earlier state")
		}
	}
	return nil
}

// draftProgress is drafts for entries that can give access back, which the kept stops must precede. The caller holds
// the core's lock.
func (c *Service) draftProgress(s *state.State, r *recovery.Record, events []*recovery.Event, now time.Time) ([]core.Draft, error) {
	drafts, err := c.drafts(s, r, events, now)
	loosens := func(e *recovery.Event) bool { return e.Type == recovery.TypeOpened || e.Type == recovery.TypeDone }
	if err != nil || !slices.ContainsFunc(events, loosens) {
		return drafts, err
	}
	return append(c.draftKeptStops(s, r), drafts...), nil
}

// drafts checks entries of a restoration, and adds the lifts that follow its last stage.
func (c *Service) drafts(s *state.State, r *recovery.Record, events []*recovery.Event, now time.Time) (out []core.Draft, err error) {
	for _, e := range events {
		if e.Type == recovery.TypeDone && e.Cause == "" && nameUnwatchedStages(s, r) != "" {
			e.Reason = "no gate checked the responses of " + nameUnwatchedStages(s, r) + " for the problem itself"
		}
		if e.Type == recovery.TypeOpened {
			e.Sources = c.listSources(s, r)
		}
		e.Reason = correct.Curtailed(e.Reason, "")
		if e.Type == recovery.TypeOpened && e.Processes == nil { // an operator's command opens the stage
			e.Processes = watch.Running(c.input(s, r))
		}
		if r, err = r.After(incident.Meta{Seq: s.Size + uint64(len(out)), At: now}, e); err != nil {
			return nil, fmt.Errorf("cannot apply event %s to restoration %s: %w", e.Type, e.ID, err)
		}
		out = append(out, core.Draft{Kind: e.Type, Body: e})
	}
	if r.State != recovery.Done {
		return out, nil
	}
	for _, k := range inForce(s, r, c.EarliestNow()) {
		lifts, err := c.correct.DraftEnd(s, k.ID, "restored in stages by "+r.ID, r.Announcements()...)
		if err != nil {
			return nil, err
		}
		out = append(out, correct.NotYetLifted(out, lifts)...)
	}
	return out, nil
}

// extendedFor is the reason with which a restoration moves an expiry.
func extendedFor(r *recovery.Record) string {
	return "it must not end before the last stage of " + r.ID
}

// expiryWarnings names the corrections whose expiry a restoration moves, or has moved.
func (c *Service) expiryWarnings(s *state.State, r *recovery.Record) (out []string) {
	now, next := c.EarliestNow(), map[string]time.Time{}
	for _, d := range c.extensions(s, r, now) {
		b := d.Body.(entry.ChangedBody)
		next[b.ID] = b.ExpiresAt
	}
	at := func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }
	for _, k := range inForce(s, r, now) {
		if until, moves := next[k.ID]; moves {
			out = append(out, "This restoration extends correction "+k.ID+" from "+at(k.ExpiresAt)+" to about "+at(until)+", so that the correction does not expire before the last stage.")
		} else if slices.ContainsFunc(k.History, func(h api.Change) bool { return h.Reason == extendedFor(r) }) && !k.ExpiresAt.IsZero() {
			out = append(out, "Restoration "+r.ID+" extended correction "+k.ID+" to "+at(k.ExpiresAt)+", so that the correction does not expire before the last stage.")
		}
	}
	return out
}

// extensions moves the expiry of corrections behind the last stage, since it would give everything back at once.
func (c *Service) extensions(s *state.State, r *recovery.Record, now time.Time) (out []core.Draft) {
	const margin = time.Hour
	left := r.Stages.Soak(r.Proven)
	until := now.Add(watch.Patience*left + margin)
	if r.State == recovery.Tightened || r.State == recovery.Paused {
		until = until.Add(state.DefaultReview) // so that it is not moved every half hour
	}
	for _, k := range inForce(s, r, c.EarliestNow()) {
		if !k.ExpiresAt.IsZero() && k.ExpiresAt.Before(now.Add(left+margin/2)) {
			out = append(out, core.Draft{Kind: entry.TypeExtended, Body: entry.ChangedBody{ID: k.ID, ExpiresAt: until.UTC().Truncate(time.Second), Reason: extendedFor(r)}})
		}
	}
	return out
}
