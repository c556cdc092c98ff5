package gateway

import (
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/emergency"
	"andon/internal/gateway/jobwatch"
	"andon/internal/gateway/preview"
	"andon/internal/gateway/questions"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/snapshot"
	"andon/internal/gateway/sysprompt"
	"andon/order"
)

// view shows a running gateway to the packages that work beside its requests. Each of them declares the methods that
// it needs. None of the methods changes anything.
type view struct{ g *Gateway }

func (v view) Catalog() *catalog.Catalog { return v.g.catalog() }
func (v view) Ruleset() *ruleset.Ruleset { return v.g.current.Load() }
func (v view) Channel() effect.Channel   { return v.g.mostCapableChannel() }

func (v view) Endpoints() (mode string, endpoints []order.Endpoint) { return enforcer(v).Endpoints() }

// CountRunning implements snapshot.Gateway.
func (v view) CountRunning() snapshot.Flight {
	flight := snapshot.NewFlight(v.g.catalog())
	now := time.Now()
	v.g.live.all(func(c *call) { c.countIn(flight, now) })
	return flight
}

// VisitForbidden implements preview.Gateway. It asks the same questions about a call as sweeper.forbids.
func (v view) VisitForbidden(rl *ruleset.Ruleset, now correction.Span, visit func(*correction.Request)) {
	var request correction.Request
	var verdict correction.Verdict
	var trial effect.Trial
	v.g.live.all(func(c *call) {
		c.decideRunning(rl, now, &request, &verdict)
		isAllowed := verdict.Allowed() && effect.UnmetPin(&verdict, c.model.Version) == nil &&
			c.decideOthers(rl, now, true, nil) == nil && c.refusedAsAsked(rl.Policy, now, &trial) == nil
		if !isAllowed {
			visit(&request)
		}
	})
}

func (g *Gateway) newPreviewer() *preview.Previewer {
	return &preview.Previewer{Name: g.cfg.Name, Gateway: view{g}, Clock: g.clock, Recorder: g.recorder, Pseudonyms: g.pseudo}
}

func (g *Gateway) newEmergencyHandler() *emergency.Handler {
	return &emergency.Handler{Name: g.cfg.Name, IssuesKeys: g.cfg.Identity.Mode == "keys", Gateway: view{g}, Agent: g.agent}
}

func (g *Gateway) newJobWatcher() *jobwatch.Watcher {
	return &jobwatch.Watcher{
		Name:    g.cfg.Name,
		Gateway: view{g},
		Jobs:    g.jobs,
		Clock:   g.clock,
		Bus:     g.cfg.Bus,
		Guard:   g.guard,
		Cancels: g.metrics.workCancels,
	}
}

func (g *Gateway) newResponder() *questions.Responder {
	snapshots := &snapshot.Collector{
		Name:          g.cfg.Name,
		Boot:          g.boot,
		Version:       Version,
		StoresPrompts: g.cfg.SystemPrompts != sysprompt.Off,
		Gateway:       view{g},
		Agent:         g.agent,
		History:       &g.captures,
		Decisions:     g.decisions,
		Limits:        g.limits,
		Recorder:      g.recorder,
		Pseudonyms:    g.pseudo,
		Log:           g.log,
	}
	return &questions.Responder{
		Name:      g.cfg.Name,
		Mode:      g.cfg.Mode,
		Decisions: g.decisions,
		Recorder:  g.recorder,
		Traits:    g.traits,
		Blocked:   g.blocked,
		Jobs:      g.jobs,
		Previews:  g.newPreviewer(),
		Snapshots: snapshots,
	}
}
