package overview

import (
	"cmp"
	"context"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/domain/preparation/checklist"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/plan"
)

// getSetup returns the setup checklist.
func (c *Service) getSetup(cl *core.Call) (api.Setup, error) {
	skipsTraffic, trafficErr := cl.Flag("skip_traffic", "true")
	skipsProduction, productionErr := cl.Flag("skip_production", "true")
	if err := cmp.Or(trafficErr, productionErr); err != nil {
		return api.Setup{}, err
	}
	m := &maker{source: func(request *ops.Message) (any, error) { return c.query(cl, request) }, now: c.Cfg.Now()}
	facts, err := m.readSetupFacts()
	if err == nil && !skipsTraffic {
		err = c.addTrafficFacts(cl.R.Context(), m, facts)
	}
	if err == nil && !skipsProduction {
		err = m.addProductionFacts(facts)
	}
	if err != nil {
		return api.Setup{}, err
	}
	steps := slices.DeleteFunc(checklist.ListSteps(facts), func(step api.SetupStep) bool {
		needsTraffic := step.Name == checklist.Key || step.Name == checklist.Request
		return skipsTraffic && needsTraffic || skipsProduction && step.Production
	})
	return api.Setup{Steps: steps}, nil
}

// readSetupFacts reads the facts that take little time.
func (m *maker) readSetupFacts() (*checklist.Facts, error) {
	me, meErr := read(m, ops.Call(ops.GetCurrentOperator))
	models, modelsErr := read(m, ops.Call(ops.ListModels))
	gateways, gatewaysErr := read(m, ops.Call(ops.ListPoints))
	corrections, correctionsErr := read(m, ops.Call(ops.ListCorrections).With("limit", "1").WithFlag("brief", true))
	duty, dutyErr := read(m, ops.Call(ops.GetOnCall))
	alerts, alertsErr := read(m, ops.Call(ops.ListAlerts))
	facts := &checklist.Facts{
		Now:           m.now,
		Reader:        me,
		Models:        models.Models,
		Gateways:      gateways.Points,
		Destinations:  alerts.Alerts,
		HasRequest:    models.Recent != nil && models.Recent.Total() > 0,
		HasCorrection: len(corrections.Corrections) > 0,
		HasTeam:       slicesx.Count(m.operators(), func(op api.NamedOperator) bool { return op.RemovedAt.IsZero() }) > 1,
		HasPlan:       duty.Plan > 0,
	}
	return facts, cmp.Or(meErr, modelsErr, gatewaysErr, correctionsErr, dutyErr, alertsErr)
}

// addTrafficFacts finds out whether gateways know of any request, and if not, whether a caller could send one.
func (c *Service) addTrafficFacts(ctx context.Context, m *maker, facts *checklist.Facts) error {
	if facts.HasRequest { // A preview is slow with many requests.
		return nil
	}
	stop := correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{All: true}, Reason: "count requests"}
	reach, err := c.preview.PreviewAtGateways(ctx, &stop)
	facts.HasRequest = reach.Coverage.Recorded+reach.Coverage.Lost > 0
	if err != nil || facts.HasRequest {
		return err
	}
	keys, err := read(m, ops.Call(ops.ListKeys))
	facts.HasKey = slices.ContainsFunc(keys.Keys, func(k api.Key) bool {
		isValid := k.RevokedAt.IsZero() && (k.ExpiresAt.IsZero() || k.ExpiresAt.After(m.now))
		return isValid && k.CreatedBy != "control" // Only the terminal has shown the sample key.
	})
	return err
}

// addProductionFacts reads what the plan's check knows about the installation.
func (m *maker) addProductionFacts(facts *checklist.Facts) error {
	seen, err := read(m, ops.Call(ops.GetObserved).WithFlag("skip_traffic", true))
	if err != nil {
		return err
	}
	facts.Prepared = *seen.Setup
	active, _ := read(m, ops.Call(ops.GetPlan)) // There may be no plan, or the reader may not see it.
	facts.IsPlanBlocked = active.Plan != nil && plan.Check(active.Plan, seen, seen.At).Blocking > 0
	return nil
}
