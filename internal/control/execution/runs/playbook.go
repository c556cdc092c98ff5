package runs

import (
	"time"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/lib/paged"
	"andon/playbook"
)

// playbookClock drafts entries that are due by time: waits that are over, decisions that
// fall to their default, and deadlines of temporary containments.
func (c *Service) playbookClock(s *state.State, early time.Time) []core.Draft {
	var out []core.Draft
	for _, id := range s.Open[state.OpenRun].IDs() {
		r := paged.Get(&s.Playbook.Runs, id)
		if end := casework.EndRun(s, r, nil); end != nil {
			out = append(out, end...)
			continue
		}
		for _, e := range r.Due(early) {
			out = append(out, core.Draft{Kind: playbook.StepDone, Body: e})
		}
		if r.Gap != nil {
			out = append(out, gapClock(s, r, early)...)
		}
	}
	return out
}

// gapClock drafts what is due for a temporary containment that was not decided yet.
func gapClock(s *state.State, r *playbook.Run, early time.Time) []core.Draft {
	g := r.Gap
	var standing []string
	for _, id := range g.Corrections {
		if k := s.Correction(id); k != nil && !k.Status(early).Ended() {
			standing = append(standing, id)
		}
	}
	event := playbook.Event{Run: r.ID, Auto: true}
	switch {
	case len(standing) == 0:
		event.Note = "none of the containment's corrections is still active"
		if g.Then == playbook.Lapse && !early.Before(g.ExpiresAt) {
			event.Note = "nobody decided in time, so the containment expired as the playbook specifies"
		}
		return []core.Draft{{Kind: playbook.Ended, Body: event}}
	case g.Moves(early):
		event.Choice, event.Expires = playbook.AlarmMoved, early.Add(playbook.Grace)
		event.Note = "nobody has decided yet, so the corrections were extended to keep them from expiring unnoticed"
		return append(extendGap(s, standing, event.Expires, "temporary containment "+r.ID+": "+event.Note), core.Draft{Kind: playbook.Alarmed, Body: event})
	}
	if a := g.DueAlarm(early); a != "" {
		event.Choice = a
		return []core.Draft{{Kind: playbook.Alarmed, Body: event}}
	}
	return nil
}

// extendGap drafts later expiries. Corrections without an expiry, or with a later one, are
// not changed.
func extendGap(s *state.State, ids []string, expires time.Time, reason string) []core.Draft {
	var out []core.Draft
	for _, id := range ids {
		if k := s.Correction(id); !k.EndRecorded() && !k.PlannedExpiry().IsZero() && k.PlannedExpiry().Before(expires) {
			out = append(out, core.Draft{Kind: entry.TypeExtended, Body: entry.ChangedBody{ID: id, Reason: reason, ExpiresAt: expires}})
		}
	}
	return out
}
