package fleet

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// ModelCheck asks for one small real request on each route that a model's callers use.
type ModelCheck struct {
	Model   string
	Version string   // empty for the version that the model's name stands for
	Except  []string // IDs of corrections that the request passes; it never passes a stop by its ID

	Observed   bool // Version is the provider's own name, and need not be configured.
	IsRecovery bool // The request passes failovers, and needs a gateway with recovery checks.
}

// Checker is a gateway that can send a ModelCheck.
type Checker struct {
	Gateway  string
	Model    order.ModelNames
	Interval time.Duration // of its recovery checks
	Plan     CheckPlan
}

// GatewayGoneError means that no gateway was there to send or to finish a ModelCheck, as during a restart.
type GatewayGoneError struct {
	Why string // a clause
}

func (e *GatewayGoneError) Error() string { return e.Why }

// IsGatewayGone reports whether an error is a GatewayGoneError.
func IsGatewayGone(err error) bool {
	var gone *GatewayGoneError
	return errors.As(err, &gone)
}

// FindChecker returns the gateway that sends a check. Its error is a clause that says why none may be sent. It names no
// correction, because the reader may not be allowed to see that. The caller holds mu.
func (c *Service) FindChecker(s *state.State, check ModelCheck) (Checker, error) {
	var found Checker
	var obstacle error = &GatewayGoneError{Why: "no connected gateway serves " + check.Model}
	for _, p := range c.registry.Live() {
		model := slicesx.FindPointer(p.Names(), func(m *order.ModelNames) bool { return m.Name == check.Model })
		if model == nil {
			continue
		}
		if c.IsStoppedForCheck(s, model, check) {
			return Checker{}, errors.New("a stop covers " + cmp.Or(check.Version, check.Model))
		}
		if why := explainNoCheck(p, model, check); why != "" {
			obstacle = errors.New("gateway " + p.Gateway + " " + why)
		} else if found.Gateway == "" || p.Gateway < found.Gateway {
			found = Checker{Gateway: p.Gateway, Model: *model, Interval: time.Duration(p.Knows.RecoveryCheckMillis) * time.Millisecond}
		}
	}
	if found.Gateway == "" {
		return Checker{}, obstacle
	}
	plan, err := c.planCheck(s, &found.Model, check)
	if err != nil {
		return Checker{}, err
	}
	found.Plan = plan
	return found, nil
}

// explainNoCheck says why the gateway cannot send a check, or returns "" if it can.
func explainNoCheck(p *registry.Point, model *order.ModelNames, check ModelCheck) string {
	switch {
	case p.Observes:
		return "is in observe mode"
	case p.Probing == nil, p.Knows == nil:
		return "has not reported how test requests reach it"
	case check.IsRecovery && p.Knows.RecoveryCheckMillis <= 0:
		return "has recovery_checks set to off"
	case model.NoUpstream:
		return "has no upstream for " + model.Name
	case model.CallersKey:
		return "has no provider key of its own for " + model.Name
	}
	return ""
}

// IsStoppedForCheck reports whether a model is stopped, even if only for some callers. A gateway would let the check
// pass such a stop. Stops of agent sessions, and of callers on all models, say nothing about the model.
func (c *Service) IsStoppedForCheck(s *state.State, model *order.ModelNames, check ModelCheck) bool {
	version := cmp.Or(check.Version, model.BaseVersion, model.Current)
	now := c.EarliestNow()
	for _, r := range c.Unended(s) {
		scope := &r.Scope
		switch {
		case r.Kind != correction.Stop, r.Level() == 0, !r.Status(now).EnforcedOrSuspended(), r.Mode == correction.Shadow:
		case r.IsFailover() && check.IsRecovery:
		case len(scope.Sessions) > 0, scope.Has(correction.CallerDims) && !scope.Has(correction.DimModels|correction.DimVersions):
		case len(scope.Versions) > 0 && version != "" && !slices.Contains(scope.Versions, version):
		case effect.IncludesModel(&r.Correction, model), slices.Contains(scope.Models, version):
			return true
		}
	}
	return false
}
