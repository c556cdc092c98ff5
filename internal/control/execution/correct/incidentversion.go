package correct

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// Gateways keep the version that caused an incident, because its evals need it. Callers can request that version by
// name, so they get it again when the stop of the model ends.

// WarnOfIncidentVersions warns of each eval's incident version that callers can request once some corrections have ended.
// The evals of otherIncident count too, if it is not "". The caller holds the core's lock.
func (c *Service) WarnOfIncidentVersions(s *state.State, ending []string, otherIncident string) (warnings []api.Warning) {
	for _, eval := range ListEvals(s, ending, otherIncident) {
		restoresModel := func(id string) bool { return includesOrIsEmpty(s.Correction(id).Scope.Models, eval.Model) }
		if !slices.ContainsFunc(ending, restoresModel) || !c.offersIncidentVersion(eval) || c.staysWithheld(s, eval, ending) {
			continue
		}
		warnings = slicesx.AppendUnique(warnings, api.Warning{Code: "untested_model", Detail: describeIncidentVersion(s, eval, ending)})
	}
	return warnings
}

// WarnOfLiftedVersions is WarnOfIncidentVersions for the stops of a lift that an operator may see. The caller holds no lock.
func (c *Service) WarnOfLiftedVersions(op *state.Operator, lifted []string) (warnings []api.Warning) {
	c.View(func(s *state.State) {
		isVisibleStop := func(id string) bool {
			r := s.Correction(id)
			return r != nil && r.Kind == correction.Stop && !s.HiddenFrom(op, id)
		}
		if slices.ContainsFunc(lifted, isVisibleStop) {
			visible := slicesx.Filter(lifted, func(id string) bool { return s.Correction(id) != nil && !s.HiddenFrom(op, id) })
			warnings = c.WarnOfIncidentVersions(s, visible, "")
		}
	})
	return warnings
}

func includesOrIsEmpty(scope []string, value string) bool {
	return len(scope) == 0 || slices.Contains(scope, value)
}

// offersIncidentVersion reports whether a gateway offers an eval's incident version beside the one that callers get.
func (c *Service) offersIncidentVersion(eval *evaluation.Case) bool {
	for _, p := range c.fleet.Ordered() {
		if !slices.Contains(p.Versions[eval.Model], eval.IncidentVersion) {
			continue
		}
		current := p.Versions[eval.Model][0] // An earlier release only lists it first.
		for _, m := range p.Names() {
			if m.Name == eval.Model && m.Wire != "" {
				current = m.Current
			}
		}
		if current != eval.IncidentVersion {
			return true
		}
	}
	return false
}

// staysWithheld reports whether a stop or a pin that neither ends nor expires keeps an eval's incident version from all
// callers.
func (c *Service) staysWithheld(s *state.State, eval *evaluation.Case, ending []string) bool {
	now := c.EarliestNow()
	for _, k := range c.Unended(s) {
		withholds := k.Level() >= 2 || k.Params.Pin != "" && k.Params.Pin != eval.IncidentVersion
		lasts := k.ExpiresAt.IsZero() && k.Status(now).Active() && !slices.Contains(ending, k.ID)
		if !withholds || !lasts || k.Mode == correction.Shadow {
			continue
		}
		whole := preview.WithDependants(s, k, now)
		coversCallers := whole.SelectsOnlyModels() && whole.Except == nil && len(whole.Returned) == 0
		if coversCallers && includesOrIsEmpty(k.Scope.Models, eval.Model) && includesOrIsEmpty(k.Scope.Versions, eval.IncidentVersion) {
			return true
		}
	}
	return false
}

// describeIncidentVersion returns the warning about an eval's incident version. It does not name the version if only the
// eval's file is need-to-know, because everyone may then read the warning.
func describeIncidentVersion(s *state.State, eval *evaluation.Case, ending []string) string {
	const removal = "Alternatively, remove it from the gateways' configuration, but only after the restoration, because the eval needs it."
	in := s.Book().Incident(eval.Incident)
	anyone := incident.Reader{ID: "anyone"}
	if s.Book().Sees(anyone, in) && !in.Reads(anyone, EvalFile(s, eval).Entry) {
		return "Gateways still offer the incident version of eval " + eval.ID + ", so callers with access can request it by name. Stop that version. " + removal
	}
	for _, id := range ending {
		r := s.Correction(id)
		if !r.EndRecorded() && r.With == "" && r.Mode != correction.Shadow && eval.IsIncidentVersionStop(&r.Correction) {
			return "This lifts " + id + ", which stops " + eval.IncidentVersion + ", the version of " + eval.Model + " that caused the incident. " +
				"Callers could then request that version by name. To keep it stopped, name only the other corrections."
		}
	}
	// A stop outside the incident would send its notices without the incident's marking.
	stop := words.Stop.On(eval.Model, "--version", eval.IncidentVersion, "--incident", s.Book().Root(eval.Incident).ID, "--reason", "TEXT").Command()
	return "Gateways still offer " + eval.IncidentVersion + ", the version of " + eval.Model + " that caused the incident, so callers with access can request it by name. " +
		"Stop that version, and leave that stop out of restorations: " + stop + ". " + removal
}
