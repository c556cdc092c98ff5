package fleet

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/unreached"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// findUnreached returns what an active stop does not reach, or nil for any other correction.
func (c *Service) findUnreached(s *state.State, r *state.Record) *api.Unreached {
	if r.Kind != correction.Stop || !r.Restricts(false) {
		return nil
	}
	var enabled []unreached.Actuator
	for _, a := range c.Cfg.Actuators {
		if s.Actuators.Records[a.Name].Desired != api.ActuatorDisabled {
			enabled = append(enabled, unreached.Actuator{Name: a.Name, Models: slices.Clone(a.Models)})
		}
	}
	stop := r.Correction
	if len(r.Held) > 0 { // Its exceptions are dependent systems, which have stops of their own.
		stop.Except = nil
	}
	v := unreached.Find(&stop, enabled, core.Planned(s))
	v.Derivatives = slicesx.Map(c.listServedDerivatives(s, r), func(d unreached.Derivative) string { return d.Name })
	if len(v.Derivatives) > 0 {
		v.Says += " These derivatives are not stopped: " + words.Few(v.Derivatives, maxNamedModels) + "."
	}
	return v
}

// ListDisabledActuators returns the actuators that keep a model of these stops disabled after the stops have ended.
// It ignores other kinds of corrections.
func (c *Service) ListDisabledActuators(s *state.State, ids ...string) (names []string) {
	for _, a := range c.Cfg.Actuators {
		isAffected := func(id string) bool {
			r := s.Correction(id)
			if r == nil || r.Kind != correction.Stop || r.Mode == correction.Shadow {
				return false
			}
			return len(a.Models) > 0 && r.Scope.All || slicesx.Overlap(r.Scope.Models, a.Models)
		}
		if s.Actuators.Records[a.Name].Desired == api.ActuatorDisabled && slices.ContainsFunc(ids, isAffected) {
			names = append(names, a.Name)
		}
	}
	return names
}

// WarnOfDisabledActuators returns a warning for each actuator that ListDisabledActuators returns.
func (c *Service) WarnOfDisabledActuators(s *state.State, ids ...string) []string {
	return slicesx.Map(c.ListDisabledActuators(s, ids...), func(name string) string {
		enable := words.EnableActuator.On(name).Flag("reason", "TEXT")
		return "Actuator " + name + " is still disabled, so requests to its models may fail. To enable it, run: " + enable.Command()
	})
}
