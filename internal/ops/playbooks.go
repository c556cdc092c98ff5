package ops

import (
	"net/http"

	"andon/api"
	"andon/authority"
	"andon/playbook"
)

// Playbooks and their runs.

var (
	mayReadPlaybooks     = allow("playbook.read", authority.All)
	mayReadRuns          = allow("run.read", authority.All)
	MayLetContainmentEnd = allow("run.let_go", commanders|approvers)
)

var ListPlaybooks = declare[None, api.PlaybookList](Spec{
	Route:      "GET /playbooks",
	ID:         "listPlaybooks",
	Summary:    "List the playbooks in the active plan",
	Permission: mayReadPlaybooks,
})

var GetPlaybook = declare[None, api.PlaybookView](Spec{
	Route:      "GET /playbooks/{name}",
	ID:         "getPlaybook",
	Summary:    "Get a playbook and any features that gateways lack to enforce it",
	Permission: mayReadPlaybooks,
})

var ExportPlaybook = declare[None, JSON](Spec{
	Route:      "GET /playbooks/{name}/cacao",
	ID:         "exportPlaybook",
	Summary:    "Export a playbook as OASIS CACAO 2.0, signed with the policy signing key",
	Permission: allow("playbook.export", authority.All),
})

var SimulatePlaybook = declare[api.NewSimulation, api.Simulation](Spec{
	Route:      "POST /playbooks/{name}/simulate",
	ID:         "simulatePlaybook",
	Summary:    "Simulate a playbook without applying anything",
	Permission: allow("playbook.simulate", authority.All),
	ReadOnly:   true,
})

var ApplyStopGap = declare[api.NewRun, api.Run](Spec{
	Route:       "POST /playbooks/{name}/stop-gap",
	ID:          "applyStopGap",
	Summary:     "Apply a playbook's temporary containment in one transaction, until an operator decides what happens next",
	Permission:  allow("run.stop_gap", Actors),
	AcceptsWait: true,
	Status:      http.StatusCreated,
	Returns:     "The run",
})

var ReadCACAO = declare[api.NewImport, api.Import](Spec{
	Route:      "POST /cacao",
	ID:         "readCACAO",
	Summary:    "Read a CACAO playbook and verify its signatures, without storing it",
	Permission: allow("playbook.import", authority.All),
	ReadOnly:   true,
})

var StartRun = declare[api.NewRun, api.Run](Spec{
	Route:       "POST /runs",
	ID:          "startRun",
	Summary:     "Start a playbook",
	Permission:  allow("run.start", Actors),
	AcceptsWait: true,
	Status:      http.StatusCreated,
	Returns:     "The run",
})

var ListRuns = declare[None, api.RunList](Spec{
	Route:      "GET /runs",
	ID:         "listRuns",
	Summary:    "List playbook runs, newest first, with the steps that need attention",
	Permission: mayReadRuns,
	Params: []Param{
		query("state", "Only runs in this state, where live means running or paused", playbook.Running, playbook.OnHold, playbook.Over, playbook.CutShort, "live"),
		query("incident", "Only runs of this incident and of incidents merged into it"),
		query("after", "Continue after this run ID"),
		playbookPageSize,
	},
})

var GetRun = declare[None, api.Run](Spec{
	Route:      "GET /runs/{id}",
	ID:         "getRun",
	Summary:    "Get a playbook run",
	Permission: mayReadRuns,
})

var AdvanceRun = declare[api.Lift, api.Run](Spec{
	Route:       "POST /runs/{id}/advance",
	ID:          "advanceRun",
	Summary:     "Run the steps that are ready and need no confirmation, in your name",
	Permission:  allow("run.advance", Actors),
	AcceptsWait: true,
})

var ConfirmStep = declare[api.RunStep, api.Run](Spec{
	Route:       "POST /runs/{id}/confirm",
	ID:          "confirmStep",
	Summary:     "Confirm a playbook step and apply its correction",
	Permission:  allow("run.confirm", Actors),
	AcceptsWait: true,
})

var FinishStep = declare[api.RunStep, api.Run](Spec{
	Route:       "POST /runs/{id}/done",
	ID:          "finishStep",
	Summary:     "Mark a task or notice step as done",
	Permission:  allow("run.done", Deciders),
	AcceptsWait: true,
})

var SkipStep = declare[api.RunStep, api.Run](Spec{
	Route:       "POST /runs/{id}/skip",
	ID:          "skipStep",
	Summary:     "Skip a step, with a reason",
	Permission:  allow("run.skip", Actors),
	AcceptsWait: true,
})

var RetryStep = declare[api.RunStep, api.Run](Spec{
	Route:       "POST /runs/{id}/retry",
	ID:          "retryStep",
	Summary:     "Retry a failed step",
	Permission:  allow("run.retry", Actors),
	AcceptsWait: true,
})

var MeetCriterion = declare[api.RunStep, api.Run](Spec{
	Route:       "POST /runs/{id}/met",
	ID:          "meetCriterion",
	Summary:     "Mark an exit criterion as met, with evidence",
	Permission:  allow("run.met", Deciders),
	AcceptsWait: true,
})

var PauseRun = declare[api.RunStep, api.Run](Spec{
	Route:       "POST /runs/{id}/pause",
	ID:          "pauseRun",
	Summary:     "Pause the steps and deadlines of a playbook run",
	Permission:  allow("run.pause", Deciders),
	AcceptsWait: true,
})

var ResumeRun = declare[api.RunStep, api.Run](Spec{
	Route:       "POST /runs/{id}/resume",
	ID:          "resumeRun",
	Summary:     "Resume a playbook run, which then acts in your name",
	Permission:  allow("run.resume", Actors),
	AcceptsWait: true,
})

var AbortRun = declare[api.RunStep, api.Run](Spec{
	Route:       "POST /runs/{id}/abort",
	ID:          "abortRun",
	Summary:     "Abort a playbook run without lifting its corrections",
	Permission:  allow("run.abort", Actors),
	AcceptsWait: true,
})

var EndRun = declare[api.RunStep, api.Run](Spec{
	Route:       "POST /runs/{id}/end",
	ID:          "endRun",
	Summary:     "End a playbook run. A reason is required if steps or exit criteria are open",
	Permission:  allow("run.end", Actors),
	AcceptsWait: true,
})
