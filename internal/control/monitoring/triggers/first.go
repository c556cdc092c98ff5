package triggers

import (
	"context"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/trigger"
)

// dateIncidents sets first_signal_at for the incidents that triggers open. It is a separate job, because reading a
// long window must not delay a containment.
func (c *Service) dateIncidents(ctx context.Context) {
	var done uint64
	core.Every(ctx, time.Second, func(ctx context.Context) {
		for _, r := range c.listFiringsAfter(done) {
			err := c.dateIncident(ctx, r)
			if err != nil && ctx.Err() == nil && c.Complaints.First("first signal") {
				c.Log.Error("cannot record the time of the first signal in a trigger's incident", "incident",
					r.Incident, "error", err)
			}
			done = r.Entry
		}
	})
}

// listFiringsAfter returns copies of the firings of the last hour that come after a ledger entry. Looking back an
// hour ensures that a restart skips none.
func (c *Service) listFiringsAfter(entry uint64) (out []*trigger.Record) {
	return core.Read(c.Core, func(s *state.State) (out []*trigger.Record) {
		all := s.Triggers.All()
		first := len(all)
		for first > 0 && all[first-1].Entry > entry && c.Cfg.Now().Sub(all[first-1].FiredAt) < hour {
			first--
		}
		return slicesx.Map(all[first:], copyRecord)
	})
}

// needsEarlierDate reports whether first_signal_at of a firing's incident is later than a time, and neither an
// operator nor dateIncident has set it.
func needsEarlierDate(s *state.State, r *trigger.Record, than time.Time) bool {
	in := s.Book().Incident(r.Incident)
	t, ok := in.Time("first_signal_at")
	_, dated := in.FirstCounted()
	return ok && t.Auto && !dated && t.Value.After(than) && in.MergedInto == "" && readClosingReason(in) == ""
}

// dateIncident sets first_signal_at of a firing's incident to the first signal that the firing counted, if that is
// earlier.
func (c *Service) dateIncident(ctx context.Context, r *trigger.Record) error {
	p, version, _ := c.readPlan()
	if version != r.Plan || r.Group || r.Shared {
		return nil
	}
	rule := p.TriggerRule(p.Trigger(r.Trigger))
	from := r.At.Add(-rule.Window)
	due := core.Read(c.Core, func(s *state.State) bool {
		return !rule.Absent && needsEarlierDate(s, r, from)
	})
	if !due {
		return nil
	}
	first, err := c.findFirstCounted(ctx, &rule, r)
	if err != nil {
		return err
	}
	change := incident.TimeChange{
		Name:   "first_signal_at",
		Value:  first.UTC().Format(time.RFC3339),
		Reason: "the trigger counted its first signal at this time",
	}
	if len(c.signals.Gaps(from, first)) > 0 { // An earlier signal may have been lost.
		change.Status = "estimated"
	}
	_, err = c.Execute(ctx, core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		if !needsEarlierDate(s, r, first) {
			return nil, nil
		}
		return casework.Draft(s, systemOperator, &incident.On[incident.TimeChange]{Incident: r.Incident, Step: change}, now)
	})
	return err
}

// findFirstCounted returns when the first stored signal in the window of a firing was observed.
func (c *Service) findFirstCounted(ctx context.Context, rule *trigger.Rule, r *trigger.Record) (time.Time, error) {
	first := r.At
	from := r.At.Add(-rule.Window)
	e, err := c.loadPseudonymizer().newEngine(c.makeSecondaryConfig(), []trigger.Rule{*rule})
	if err != nil {
		return first, err
	}
	filter := signallog.Filter{Types: []string{rule.Signal}, Since: from.Add(-time.Nanosecond), Until: r.FiredAt}
	err = c.replayStored(ctx, filter, func(s *trigger.Signal) error {
		if at := timex.Earlier(s.At, s.Received); at.Before(first) && !at.Before(from) && e.Counts(rule, s, r.Subject) {
			first = at
		}
		return ctx.Err()
	})
	return first, err
}
