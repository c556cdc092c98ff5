// Package runs carries out playbooks. A run acts in the name of the operator who started
// it, and cannot do more than that operator's roles allow.
package runs

import (
	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/trust"
	"andon/playbook"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	correct *correct.Service
	fleet   *fleet.Service
	preview *preview.Service
	trust   *trust.Service
}

// New returns the service.
func New(c *core.Core, correct *correct.Service, fleet *fleet.Service, preview *preview.Service, trust *trust.Service) *Service {
	return &Service{Core: c, correct: correct, fleet: fleet, preview: preview, trust: trust}
}

// Module returns the package's routes and clock.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.Get("/api/v1/playbooks", "playbook.read", c.getPlaybooks).
				Doc("listPlaybooks", "List the playbooks of the current plan").Gives(200, api.PlaybookList{}),
			core.Get("/api/v1/playbooks/{name}", "playbook.read", c.getPlaybook).
				Doc("getPlaybook", "Get a playbook, with the features that gateways lack for it").Gives(200, api.PlaybookView{}),
			core.Get("/api/v1/playbooks/{name}/cacao", "playbook.export", c.getCACAO).
				Doc("exportPlaybook", "Export a playbook as OASIS CACAO 2.0, signed with the key that signs orders").Gives(200, map[string]any{}),
			core.PostBody("/api/v1/playbooks/{name}/simulate", "", c.postSimulate).For("playbook.simulate").
				Doc("simulatePlaybook", "Simulate a playbook without applying anything").Gives(200, api.Simulation{}),
			core.PostBody("/api/v1/playbooks/{name}/stop-gap", "run.stop_gap", c.postStopGap).
				Doc("applyStopGap", "Apply a playbook's temporary containment, completely or not at all, until operators decide what follows").Gives(201, api.Run{}, "The run"),
			core.PostBody("/api/v1/cacao", "", c.postCACAO).For("playbook.import").
				Doc("readCACAO", "Read a CACAO playbook and verify its signatures, without storing it").Gives(200, api.Import{}),
			core.PostBody("/api/v1/runs", "run.start", c.postRun).
				Doc("startRun", "Start a playbook").Gives(201, api.Run{}, "The run"),
			core.Get("/api/v1/runs", "run.read", c.getRuns).
				Doc("listRuns", "List runs, newest first, with the steps that operators have to do").Query("state", "only in this state; live: those that are not over", playbook.Running, playbook.OnHold, playbook.Over, playbook.CutShort, "live").
				Query("incident", "only those of this incident, and of those that were merged into it").Query("after", "continue after this id").Number("limit", "page size, default 50", 1, 500).
				Gives(200, api.RunList{}),
			core.Get("/api/v1/runs/{id}", "run.read", c.getRun).
				Doc("getRun", "Get a run").Gives(200, api.Run{}),
			core.Post("/api/v1/runs/{id}/advance", "run.advance", c.postAdvance).
				Doc("advanceRun", "Run the steps that are ready and need no confirmation, in your name").Takes(api.Lift{}).Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/confirm", "run.confirm", c.stepPost("run.confirm")).
				Doc("confirmStep", "Confirm a step: apply its correction").Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/done", "run.done", c.stepPost("run.done")).
				Doc("finishStep", "Mark a task, a notice or a snapshot as done").Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/skip", "run.skip", c.stepPost("run.skip")).
				Doc("skipStep", "Skip a step, with a reason").Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/retry", "run.retry", c.stepPost("run.retry")).
				Doc("retryStep", "Retry a failed step").Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/met", "run.met", c.stepPost("run.met")).
				Doc("meetCriterion", "Mark an exit criterion as met, with evidence").Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/pause", "run.pause", c.stepPost("run.pause")).
				Doc("pauseRun", "Pause a run with its steps and deadlines").Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/resume", "run.resume", c.stepPost("run.resume")).
				Doc("resumeRun", "Resume a run. From now on it acts in your name").Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/abort", "run.abort", c.stepPost("run.abort")).
				Doc("abortRun", "Abort a run. Its corrections stay in force").Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/end", "run.end", c.stepPost("run.end")).
				Doc("endRun", "End a run. All exit criteria must be met, or a reason given").Gives(200, api.Run{}),
		},
		Clock: c.playbookClock,
	}
}
