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
				Doc("listPlaybooks", "List the playbooks in the active plan").Gives(200, api.PlaybookList{}),
			core.Get("/api/v1/playbooks/{name}", "playbook.read", c.getPlaybook).
				Doc("getPlaybook", "Get a playbook and any features that gateways lack to enforce it").Gives(200, api.PlaybookView{}),
			core.Get("/api/v1/playbooks/{name}/cacao", "playbook.export", c.getCACAO).
				Doc("exportPlaybook", "Export a playbook as OASIS CACAO 2.0, signed with the policy signing key").Gives(200, map[string]any{}),
			core.PostBody("/api/v1/playbooks/{name}/simulate", "", c.postSimulate).For("playbook.simulate").
				Doc("simulatePlaybook", "Simulate a playbook without applying anything").Gives(200, api.Simulation{}),
			core.PostBody("/api/v1/playbooks/{name}/stop-gap", "run.stop_gap", c.postStopGap).
				Doc("applyStopGap", "Apply a playbook's temporary containment in one transaction, until an operator decides what happens next").Gives(201, api.Run{}, "The run"),
			core.PostBody("/api/v1/cacao", "", c.postCACAO).For("playbook.import").
				Doc("readCACAO", "Read a CACAO playbook and verify its signatures, without storing it").Gives(200, api.Import{}),
			core.PostBody("/api/v1/runs", "run.start", c.postRun).
				Doc("startRun", "Start a playbook").Gives(201, api.Run{}, "The run"),
			core.Get("/api/v1/runs", "run.read", c.getRuns).
				Doc("listRuns", "List playbook runs, newest first, with the steps that need attention").Query("state", "Only runs in this state, where live means running or paused", playbook.Running, playbook.OnHold, playbook.Over, playbook.CutShort, "live").
				Query("incident", "Only runs of this incident and of incidents merged into it").Query("after", "Continue after this run ID").Number("limit", "The page size (default 50)", 1, 500).
				Gives(200, api.RunList{}),
			core.Get("/api/v1/runs/{id}", "run.read", c.getRun).
				Doc("getRun", "Get a playbook run").Gives(200, api.Run{}),
			core.Post("/api/v1/runs/{id}/advance", "run.advance", c.postAdvance).
				Doc("advanceRun", "Run the steps that are ready and need no confirmation, in your name").Takes(api.Lift{}).Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/confirm", "run.confirm", c.stepPost("run.confirm")).
				Doc("confirmStep", "Confirm a playbook step and apply its correction").Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/done", "run.done", c.stepPost("run.done")).
				Doc("finishStep", "Mark a task or notice step as done").Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/skip", "run.skip", c.stepPost("run.skip")).
				Doc("skipStep", "Skip a step, with a reason").Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/retry", "run.retry", c.stepPost("run.retry")).
				Doc("retryStep", "Retry a failed step").Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/met", "run.met", c.stepPost("run.met")).
				Doc("meetCriterion", "Mark an exit criterion as met, with evidence").Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/pause", "run.pause", c.stepPost("run.pause")).
				Doc("pauseRun", "Pause the steps and deadlines of a playbook run").Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/resume", "run.resume", c.stepPost("run.resume")).
				Doc("resumeRun", "Resume a playbook run, which then acts in your name").Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/abort", "run.abort", c.stepPost("run.abort")).
				Doc("abortRun", "Abort a playbook run without lifting its corrections").Gives(200, api.Run{}),
			core.PostBody("/api/v1/runs/{id}/end", "run.end", c.stepPost("run.end")).
				Doc("endRun", "End a playbook run. A reason is required if steps or exit criteria are open").Gives(200, api.Run{}),
		},
		Clock: c.playbookClock,
	}
}
