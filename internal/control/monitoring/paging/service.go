// Package paging tells people about triage cases, and keeps that bearable: it pages the person on
// call within the limit on wakings, watches detect_within, carries out mutes, and gives the owner of a
// source that is mostly wrong a task. Package triage has the rules.
//
// Each message is an entry of the ledger before it is sent, so a restart neither repeats nor loses
// one, and the limit on wakings holds across restarts.
package paging

import (
	"context"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/alerts"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/triage"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	counts *triage.Counts
}

// New returns the service. counts are those of the signal log.
func New(c *core.Core, counts *triage.Counts) *Service { return &Service{Core: c, counts: counts} }

// Module returns the package's routes and job.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: slices.Concat(c.muteRoutes(), c.detectorRoutes()),
		Jobs:   []core.Job{{Name: "paging", Run: c.run}},
	}
}

const (
	pace      = 100 * time.Millisecond // between two looks, if an entry or a signal has come
	idlePace  = time.Second            // otherwise: time alone makes things due
	retryPace = 5 * time.Second
)

// run writes what is due until the control plane stops.
func (c *Service) run(ctx context.Context) {
	var seen [2]uint64
	var looked, failed time.Time
	core.Every(ctx, pace, func(ctx context.Context) {
		version := core.Read(c.Core, func(s *state.State) [2]uint64 {
			return [2]uint64{s.Size, c.counts.Version()}
		})
		if version == seen && time.Since(looked) < idlePace || time.Since(failed) < retryPace {
			return
		}
		seen, looked = version, time.Now()
		if err := c.Tell(context.WithoutCancel(ctx)); err != nil {
			if failed = time.Now(); c.Complaints.First("paging") {
				c.Log.Warn("cannot write alerts about cases to the audit log and will retry", "error", err)
			}
		}
	})
}

// Tell writes the messages that are due now. It runs no command if there are none.
func (c *Service) Tell(ctx context.Context) error {
	due := core.Read(c.Core, func(s *state.State) bool {
		return len(s.Triage().Due(c.situation(s, c.RecordTime(s)))) > 0
	})
	if !due {
		return nil
	}
	_, err := c.Execute(ctx, core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		return draft(s, core.System, now, s.Triage().Due(c.situation(s, now))...)
	})
	return err
}

// draft checks events that do not depend on each other, and drafts their entries.
func draft(s *state.State, actor string, now time.Time, events ...triage.Event) (out []core.Draft, err error) {
	for _, e := range events {
		if _, err := s.Triage().Fold(s.Book(), incident.Meta{Seq: s.Size, At: now, Actor: actor}, e); err != nil {
			return nil, casework.IncidentProblem(err)
		}
		out = append(out, core.Draft{Kind: e.Kind(), Body: e})
	}
	return out, nil
}

func (c *Service) situation(s *state.State, now time.Time) *triage.Situation {
	return &triage.Situation{Book: s.Book(), Counts: c.counts, Plan: core.Planned(s), Now: now, Duties: func() []triage.Duty { return alerts.ListDuties(s, now) },
		ListSameProblem: s.ListSameProblem,
		Restricted: func(in *incident.Incident, who *incident.Subject, at time.Time) bool {
			return core.Restricted(s, in, who, at)
		}}
}
