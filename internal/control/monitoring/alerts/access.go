package alerts

import (
	"cmp"
	"fmt"
	"slices"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/internalmodel"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/ledger"
)

// listAccessAlerts says who has stopped, failed over or restored a model with an entry. It follows the changes of the
// policy, so it misses no way of doing that. others are the entry's other alerts. The caller holds mu.
func (c *Service) listAccessAlerts(s *state.State, x *ledger.Entry, e *destination, others []state.Alert) (alerts []state.Alert) {
	if !slices.Contains(e.Events, alertevent.Access) {
		return nil
	}
	for _, change := range s.ChangedBy(x.Seq) {
		r := s.Correction(change.ID)
		if r == nil || !isModelStop(&r.Correction) || r.With != "" || e.hearsOtherwise(x, r, others) {
			continue
		}
		text := c.describeAccessChange(s, x, r, change.Change)
		if text == "" {
			continue
		}
		if !e.Details { // An unreleased model is often stopped before anyone has marked its incident.
			text = internalmodel.Hide(s.Plan.Current, text)
		}
		alerts = append(alerts, state.Alert{Event: alertevent.Access, Text: text, Correction: r.ID})
	}
	return s.MarkAlerts(alerts)
}

// isModelStop reports whether a correction is a failover, or a stop that selects models and not callers.
func isModelStop(cor *correction.Correction) bool {
	const ofModels = correction.DimModels | correction.DimVersions | correction.DimSurfaces
	return cor.IsFailover() || cor.Kind == correction.Stop && cor.Scope.HasOnly(ofModels)
}

// hearsOtherwise reports whether another of a chat's events reports what an entry has done to a stop.
func (e *destination) hearsOtherwise(x *ledger.Entry, r *state.Record, others []state.Alert) bool {
	if !e.IsChat() {
		return false
	}
	if x.Type == entry.TypeExpired && slices.Contains(e.Events, alertevent.Ending) {
		return true
	}
	return slices.ContainsFunc(others, func(a state.Alert) bool {
		return a.Correction == r.ID && slices.Contains(e.Events, a.Event) && (!a.Over || a.Event == alertevent.Pull)
	})
}

// describeAccessChange says what an entry has done to a model's stop. It returns "" if that is no news.
func (c *Service) describeAccessChange(s *state.State, x *ledger.Entry, r *state.Record, change string) string {
	before := s.Past.CorrectionAt(r.ID, x.Seq)
	after := s.Past.CorrectionAt(r.ID, x.Seq+1)
	who := "Andon"
	if x.Actor != core.System {
		who = s.DoneBy(*x)
	} else if change == state.ChangeBegan && r.CreatedBy != core.System {
		who = s.NameOf(r.CreatedBy) // The stop was scheduled.
	}
	var act string
	switch {
	case change == state.ChangeEnded:
		return who + " " + describeEnd(s, x, before) + "."
	case change == state.ChangeChanged && before.Level() != after.Level():
		act = fmt.Sprintf("changed the stop of %s to level L%d", nameStopped(after), after.Level())
	case change == state.ChangeChanged || r.KeptBy != "": // A kept stop restricts nobody further.
		return ""
	default:
		act = c.describeStart(after, r)
	}
	return words.Join(" ", who+" "+act+" ("+r.ID+").", r.DescribeConfirmation()) + c.describeDoubts(s, r)
}

// describeStart returns the act that began a stop, such as "stopped sim-large". The caller holds mu.
func (c *Service) describeStart(stop *correction.Correction, r *state.Record) string {
	act := "stopped " + nameStopped(stop)
	if stop.IsFailover() {
		fallbacks := c.registry.ModelNamesLocked().Catalog.FallbacksOf(stop)
		act = "failed " + nameStopped(stop) + " over to " + cmp.Or(words.And(fallbacks), "its fallback")
	} else if stop.Level() > 3 {
		act += fmt.Sprintf(" at level L%d", stop.Level())
	}
	if !stop.SelectsOnlyModels() {
		return act + " for some callers"
	}
	allVersions := *stop
	allVersions.Scope.Versions = nil
	if !allVersions.CoversWholeModels() && len(r.Held) == 0 { // Dependent systems are excepted only because they have their own stops.
		return act + ", with exceptions"
	}
	return act
}

// describeEnd returns the act that ended a stop. It says "restored" only if no other stop keeps the same callers out.
func describeEnd(s *state.State, x *ledger.Entry, stop *correction.Correction) string {
	var remaining []*correction.Correction
	for _, other := range s.Past.At(x.Seq + 1).Corrections {
		isEnforced := other.Mode != correction.Shadow && !other.StartsAt.After(x.At) && !s.InExercise(other.Incident)
		overlaps := len(stop.Scope.Models) == 0 || len(other.Scope.Models) == 0 || slicesx.Overlap(stop.Scope.Models, other.Scope.Models)
		if isEnforced && overlaps && isModelStop(&other) && s.Correction(other.ID).With == "" {
			remaining = append(remaining, &other)
		}
	}
	act := "restored access to "
	if stop.IsFailover() {
		act = "ended the failover of "
	} else if effect.KeepRefusing(remaining, stop, stop.Scope.Models, "") {
		act = "lifted a stop of "
	}
	act += nameStopped(stop) + " (" + stop.ID + ")"
	if len(remaining) == 0 {
		return act
	}
	isIndependent := func(other *correction.Correction) bool { return s.Correction(other.ID).KeptBy == "" }
	if !slices.ContainsFunc(remaining, isIndependent) {
		return act + ", but what is faulty or untested stays stopped"
	}
	ids := slicesx.Map(remaining, func(other *correction.Correction) string { return other.ID })
	return act + ", but access is still restricted by " + words.Few(slicesx.SortUnique(ids), 3)
}

// nameStopped returns the models or versions that a stop selects.
func nameStopped(stop *correction.Correction) string {
	models := words.Few(stop.Scope.Models, 3)
	if len(stop.Scope.Versions) == 0 {
		return cmp.Or(models, "all models")
	}
	return words.Join(" of ", "version "+words.Few(stop.Scope.Versions, 3), models)
}
