// Package runs carries out playbooks. A run acts in the name of the operator who started
// it, and cannot do more than that operator's roles allow.
package runs

import (
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/trust"
	"andon/internal/ops"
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
			core.HandleRaw(ops.ListPlaybooks.Spec, c.getPlaybooks),
			core.HandleRaw(ops.GetPlaybook.Spec, c.getPlaybook),
			core.HandleRaw(ops.ExportPlaybook.Spec, c.getCACAO),
			core.Unconverted(ops.SimulatePlaybook, c.postSimulate),
			core.Unconverted(ops.ApplyStopGap, c.postStopGap),
			core.Unconverted(ops.ReadCACAO, c.postCACAO),
			core.Unconverted(ops.StartRun, c.postRun),
			core.HandleRaw(ops.ListRuns.Spec, c.getRuns),
			core.HandleRaw(ops.GetRun.Spec, c.getRun),
			core.HandleRaw(ops.AdvanceRun.Spec, c.postAdvance),
			core.Unconverted(ops.ConfirmStep, c.stepPost("run.confirm")),
			core.Unconverted(ops.FinishStep, c.stepPost("run.done")),
			core.Unconverted(ops.SkipStep, c.stepPost("run.skip")),
			core.Unconverted(ops.RetryStep, c.stepPost("run.retry")),
			core.Unconverted(ops.MeetCriterion, c.stepPost("run.met")),
			core.Unconverted(ops.PauseRun, c.stepPost("run.pause")),
			core.Unconverted(ops.ResumeRun, c.stepPost("run.resume")),
			core.Unconverted(ops.AbortRun, c.stepPost("run.abort")),
			core.Unconverted(ops.EndRun, c.stepPost("run.end")),
		},
		Clock: c.playbookClock,
	}
}
