package correct

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/domain/execution/commandline"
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
		if !slices.ContainsFunc(ending, restoresModel) || !slices.Contains(c.listExposedVersions(s, eval.Model, ending), eval.IncidentVersion) {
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

// WarnOfUntestedVersions warns of the other versions that callers can request by name once the stop of a tested model has
// ended. Its arguments are those of WarnOfIncidentVersions, which covers the versions that are known to be faulty.
func (c *Service) WarnOfUntestedVersions(s *state.State, ending []string, otherIncident string) (warnings []string) {
	evals := ListEvals(s, ending, otherIncident)
	var tested []string
	for _, eval := range evals {
		tested = append(tested, eval.IncidentVersion, eval.FixVersion)
	}
	isUntested := func(version string) bool { return !slices.Contains(tested, version) }
	for _, eval := range evals {
		stopsModel := func(id string) bool {
			r := s.Correction(id)
			return r.Level() > 0 && slices.Contains(r.Scope.Models, eval.Model)
		}
		versions := slicesx.Filter(c.listExposedVersions(s, eval.Model, ending), isUntested)
		if len(versions) == 0 || !slices.ContainsFunc(ending, stopsModel) {
			continue
		}
		warning := "Callers with access can also request " + words.And(versions) + " by name, which no eval covers. " +
			"To prevent that: " + suggestVersionStop(s, eval, versions...)
		warnings = slicesx.AppendUnique(warnings, warning)
	}
	return warnings
}

// listExposedVersions returns the versions of a model that callers can request by name once some corrections have
// ended, apart from the current one.
func (c *Service) listExposedVersions(s *state.State, model string, ending []string) []string {
	var offered []string
	for _, p := range c.fleet.Ordered() {
		if len(p.Versions[model]) == 0 {
			continue
		}
		current := p.Versions[model][0] // An earlier release only lists it first.
		for _, m := range p.Names() {
			if m.Name == model && m.Wire != "" {
				current = m.Current
			}
		}
		offered = append(offered, slicesx.Filter(p.Versions[model], func(version string) bool { return version != current })...)
	}
	return slices.DeleteFunc(slicesx.SortUnique(offered), func(version string) bool { return c.staysWithheld(s, model, version, ending) })
}

// staysWithheld reports whether a stop or a pin that neither ends nor expires keeps a version from all callers.
func (c *Service) staysWithheld(s *state.State, model, version string, ending []string) bool {
	now := c.EarliestNow()
	for _, k := range c.Unended(s) {
		withholds := k.Level() >= 2 || k.Params.Pin != "" && k.Params.Pin != version
		lasts := k.ExpiresAt.IsZero() && k.Status(now).Active() && !slices.Contains(ending, k.ID)
		if !withholds || !lasts || k.Mode == correction.Shadow {
			continue
		}
		whole := preview.WithDependants(s, k, now)
		coversCallers := whole.SelectsOnlyModels() && whole.Except == nil && len(whole.Returned) == 0
		if coversCallers && includesOrIsEmpty(k.Scope.Models, model) && includesOrIsEmpty(k.Scope.Versions, version) {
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
	return "Gateways still offer " + eval.IncidentVersion + ", the version of " + eval.Model + " that caused the incident, so callers with access can request it by name. " +
		"Stop that version, and leave that stop out of restorations: " + suggestVersionStop(s, eval, eval.IncidentVersion) + ". " + removal
}

// suggestVersionStop returns the command that stops versions of an eval's model. It names the incident, because the
// stop's notices would otherwise be sent without the incident's marking.
func suggestVersionStop(s *state.State, eval *evaluation.Case, versions ...string) string {
	incidentID := s.Book().Root(eval.Incident).ID
	return words.Stop.On(eval.Model, "--version", commandline.JoinValues(versions), "--incident", incidentID, "--reason", "TEXT").Command()
}
