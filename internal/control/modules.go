package control

import (
	"context"
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/legalorders"
	"andon/internal/control/execution/rollback"
	"andon/internal/control/overview"
	"andon/internal/control/preparation/oversight"
	"andon/internal/lib/bus"
	"andon/order"
)

// allModules returns the modules of all packages of the control plane.
func (c *Control) allModules() []core.Module {
	legalOrders := legalorders.New(c.Core, c.correct, c.fleet, c.registry, c.preview)
	below := []core.Module{
		c.operators.Module(),
		c.audit.Module(),
		c.savedCounts.Module(), // It subscribes first, so a gateway that gets a policy can also get the counts.
		c.registry.Module(),
		c.fleet.Module(),
		c.failovers.Module(),
		c.signals.Module(),
		c.usage.Module(),
		c.limits.Module(),
		c.requestStore.Module(),
		c.traffic.Module(),
		c.namedlist.Module(),
		c.probes.Module(),
		c.responses.Module(),
		c.related.Module(),
		c.trust.Module(),
		c.sessions.Module(),
		c.monitors.Module(),
		c.preview.Module(),
		c.callers.Module(),
		c.holds.Module(),
		c.correct.Module(),
		c.checkIns.Module(),
		c.readiness.Module(),
		oversight.New(c.Core, c.fleet, c.registry, c.readiness, c.measures, c.reviews, c.filings, legalOrders).Module(),
		c.casework.Module(),
		c.containment.Module(),
		c.runs.Module(),
		c.triggers.Module(),
		c.detection.Module(),
		c.ratings.Module(),
		c.sources.Module(),
		c.intake.Module(),
		c.reports.Module(),
		c.changes.Module(),
		c.peers.Module(),
		c.appeals.Module(),
		legalOrders.Module(),
		c.statusPages.Module(),
		c.measures.Module(),
		c.drills.Module(),
		c.evaluations.Module(),
		c.decide.Module(),
		c.actuators.Module(),
		c.sealing.Module(),
		c.transcripts.Module(),
		c.caseEvidence.Module(),
		rollback.New(c.Core, c.changes, c.correct, c.fleet, c.registry, c.probes, c.transcripts).Module(),
		c.evidence.Module(),
		c.retention.Module(),
		c.reconcile.Module(),
		c.reviews.Module(),
		c.filings.Module(),
		c.approvals.Module(),
		c.restorations.Module(),
		c.alerts.Module(),
		c.notices.Module(),
		c.paging.Module(),
	}
	return append(below, overview.New(c.Core, c.fleet, c.preview, core.Table(below)).Module(), c.controlModule())
}

// joinedActions returns the actions of all modules, and what brings them up to date.
func joinedActions(all []core.Module) (map[string]core.Action, map[string]core.Current) {
	var sets []map[string]core.Action
	var current []map[string]core.Current
	for _, m := range all {
		sets, current = append(sets, m.Actions), append(current, m.Current)
	}
	return api.Joined(sets...), api.Joined(current...)
}

// join subscribes to the messages of gateways.
func (c *Control) join(ctx context.Context) error {
	b := c.Cfg.Bus
	if b == nil {
		return nil
	}
	for _, m := range c.modules {
		for subject, handle := range m.Bus {
			if err := c.listen(subject, handle); err != nil {
				return err
			}
		}
	}
	if b.Connected() {
		if err := b.Flush(ctx); err != nil { // so that requests after Start are answered
			return err
		}
	}
	b.OnReconnect(func() { c.Guard.Do("reconnection to the bus", c.fleet.Repeat) })
	b.OnGap(func(cause error) {
		c.Log.Warn("messages from gateways may have been lost; their next heartbeats will repeat the data", "error", cause)
	})
	c.fleet.Repeat()
	return nil
}

// listen subscribes to a subject, both the shared one and those of each gateway.
func (c *Control) listen(subject string, handle func(bus.Msg)) error {
	f := func(m bus.Msg) { c.Guard.Do("message on "+subject, func() { handle(m) }) }
	for _, on := range []string{subject, order.Named(subject, "*")} {
		if on != subject {
			f = c.PerGateway(subject, f)
		}
		stop, err := c.Cfg.Bus.Subscribe(on, f)
		if err != nil {
			return err
		}
		c.stops = append(c.stops, stop)
	}
	return nil
}

// controlModule has this package's own routes.
func (c *Control) controlModule() core.Module {
	return core.Module{Routes: slices.Concat(c.eventRoutes(), c.statusRoutes())}
}
