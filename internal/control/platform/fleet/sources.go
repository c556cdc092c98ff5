package fleet

import (
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/execution/probe"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// UsageSources is package sources, which stands above this one. The caller of its methods holds mu.
type UsageSources interface {
	// List returns each source with its counts since a time, for reports.
	List(s *state.State, since time.Time) []api.UsageSource
	// FindSources returns the names of the sources, by the model whose tokens they count.
	FindSources() map[string][]string
	// ListConfirmations returns a row for each source that counts a model of a stop, unless it is bypassed there.
	ListConfirmations(s *state.State, r *state.Record) []api.VerifiedPoint
	// AddDoubts adds a doubt for each source of a stop that cannot be read, misses tokens or has unexplained ones.
	AddDoubts(s *state.State, found *Findings, r *state.Record)
}

// ListStoppedModels returns the configured models of which a correction now refuses every request. It returns none
// unless the correction is an enforced stop of L2 or above for all callers. The caller holds mu.
func (c *Service) ListStoppedModels(s *state.State, r *state.Record) []string {
	if r.Kind != correction.Stop || r.Level() < 2 || !stopsAllCallers(s, r, c.EarliestNow()) || r.Status(c.EarliestNow()).Phase != api.PhaseEnforced {
		return nil
	}
	models := c.registry.ModelNamesLocked().Models
	return slicesx.Filter(slices.Sorted(maps.Keys(models)), func(name string) bool {
		if r.CoversOnlyNamedEntries() {
			return slices.Contains(r.Scope.Models, name)
		}
		m := models[name]
		return r.Scope.All || slicesx.Overlap(r.Scope.Models, []string{name, m.Base, m.SameAs})
	})
}

// stopsAllCallers reports whether a stop applies to all callers of its models. An organization that it excepts still
// counts if it has a stop of its own from the same command, which only gives it another fallback.
func stopsAllCallers(s *state.State, r *state.Record, now time.Time) bool {
	if r.Except == nil || len(r.Except.Or) > 0 || !r.Except.HasOnly(correction.DimOrgs) {
		return r.CoversWholeModels()
	}
	var stoppedApart []string
	for _, id := range r.Held {
		part := s.Correction(id)
		if part != nil && part.Status(now).Phase == api.PhaseEnforced && part.Except == nil && len(part.Returned) == 0 && part.Share == r.Share {
			stoppedApart = append(stoppedApart, part.Scope.Orgs...)
		}
	}
	whole := r.Correction
	whole.Except = nil
	isSpared := func(org string) bool { return !slices.Contains(stoppedApart, org) }
	return whole.CoversWholeModels() && !slices.ContainsFunc(r.Except.Orgs, isSpared)
}

// FindActuator returns the name of the first actuator that lists one of the models, or "" if none does.
func (c *Service) FindActuator(models []string) string {
	for _, actuator := range c.Cfg.Actuators {
		if slicesx.Overlap(actuator.Models, models) {
			return actuator.Name
		}
	}
	return ""
}

// IsSwitchedOff reports whether an actuator that lists a model is confirmed to be disabled. The caller holds mu.
func (c *Service) IsSwitchedOff(s *state.State, model string) bool {
	for _, actuator := range c.Cfg.Actuators {
		if slices.Contains(actuator.Models, model) && isConfirmedOff(s, actuator.Name) {
			return true
		}
	}
	return false
}

func isConfirmedOff(s *state.State, actuator string) bool {
	record := s.Actuators.Records[actuator]
	return record.Desired == api.ActuatorDisabled && record.Pending.IsZero() && !record.Suspended
}

// NewSourceRow returns a usage source's row in the results of a stop's probes.
func NewSourceRow(source, state string) api.VerifiedPoint {
	return api.VerifiedPoint{Name: "source:" + source, Via: api.ViaSource, State: state}
}

// AddSourceRows adds the usage sources to the results of a correction's probes. A bypass becomes their state, unless a
// probe has failed too. Without withRows, only the state changes. The caller holds mu.
func (c *Service) AddSourceRows(s *state.State, v *api.Verified, r *state.Record, withRows bool) {
	bypasses := s.ListBypasses(r, c.EarliestNow())
	if len(bypasses) > 0 && !verdict.Failed(v.State) {
		first := bypasses[0]
		v.State = verdict.Bypassed
		v.Why = first.Describe()
		v.Source = first.Source
		if !r.Status(c.EarliestNow()).Ended() {
			v.Next = probe.StepView(c.suggestAfterBypass(s, first))
		}
	}
	if !withRows {
		return
	}
	rows := slicesx.Map(bypasses, func(b finding.Record) api.VerifiedPoint {
		row := NewSourceRow(b.Source, verdict.Bypassed)
		row.Why = b.Describe()
		row.Until = b.Until
		return row
	})
	v.Points = slices.Insert(v.Points, 0, rows...)
	v.Points = append(v.Points, c.above.UsageSources.ListConfirmations(s, r)...)
}

// suggestAfterBypass returns what to do about a stop that is bypassed.
func (c *Service) suggestAfterBypass(s *state.State, b finding.Record) words.Step {
	ending := "close case " + b.Case
	if k := s.Book().Case(b.Case); k != nil && k.Status == incident.CasePromoted {
		ending = "resolve and close the incident of case " + b.Case + ". You can keep the stop by giving it an owner when you close the incident"
	}
	says := "close the route that avoids the gateways, and then " + ending
	name := c.FindActuator(b.Models)
	if isConfirmedOff(s, name) {
		says = "actuator " + name + " has been disabled. If no other route avoids the gateways, " + ending
	}
	return words.Step{Says: says, Action: words.ShowCase.On(b.Case)}
}

// addBypassDoubts adds a doubt for each usage source that has shown a stop to be bypassed.
func (c *Service) addBypassDoubts(s *state.State, found *Findings, r *state.Record) {
	for _, b := range s.ListBypasses(r, c.EarliestNow()) {
		step := c.suggestAfterBypass(s, b)
		found.Add(api.DoubtSourceBypassed, endSentence(words.Capital(b.Describe()))+" "+endSentence(words.Capital(step.Says)), step.Action)
	}
}
