package fleet

import (
	"reflect"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/lib/words"
)

// The names that a stop covers never change. To let a pinned name go back to its provider's alias, an operator applies
// the same stop again, which covers no pinned name, and then lifts the first stop together with the pin.

// SuggestReplacing returns the next command that lifts some corrections without leaving their callers to a stop's
// covered names. It returns nil if no command repeats that stop exactly. The caller holds mu.
func (c *Service) SuggestReplacing(s *state.State, op *state.Operator, stop *state.Record, lifted []string) *api.Action {
	for _, other := range c.Unended(s) {
		if c.replaces(s, other, stop) && !s.HiddenFrom(op, other.ID) {
			return words.Lift.On(stop.ID).Operand("id", lifted...).Flag("reason", other.ID+" replaces "+stop.ID)
		}
	}
	return suggestSameStop(s, stop)
}

// replaces reports whether a stop is at least as strict as an earlier one and has the same fallback. Only the names that
// the earlier one covers may differ.
func (c *Service) replaces(s *state.State, later, earlier *state.Record) bool {
	if len(later.Covers) > 0 || later.Fallback != earlier.Fallback {
		return false
	}
	const models = correction.DimModels | correction.DimVersions
	hasSameModels := reflect.DeepEqual(later.Scope.Only(models), earlier.Scope.Only(models))
	isLasting := later.ExpiresAt.IsZero() && !later.IsFailover()
	return hasSameModels && isLasting && c.IsActiveStop(later, earlier.Level()) && stopsSameCallers(s, later, earlier)
}

// suggestSameStop returns the command that applies a stop again, or nil if none repeats it exactly.
func suggestSameStop(s *state.State, stop *state.Record) *api.Action {
	// Higher levels and legal orders have duties of their own, which a second stop would begin again.
	if len(stop.Scope.Models) != 1 || len(stop.Scope.Versions) > 1 || stop.Level() > 3 || stop.LegalOrder != "" {
		return nil
	}
	action := words.Stop.New().Bare("model", stop.Scope.Models...).Flag("version", stop.Scope.Versions...)
	if stop.Level() == 2 {
		action = action.Flag("level", stop.Params.Level)
	}
	action = action.OptionalFlag("fallback", stop.Fallback).OptionalFlag("public-reason", stop.PublicReason)
	action, isExact := repeatCallers(s, stop, action)
	if !isExact {
		return nil
	}
	return action.Flag("reason", "it replaces "+stop.ID)
}
