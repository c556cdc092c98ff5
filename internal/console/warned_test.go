package console

import (
	"strings"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/playbook"
)

func TestPagesShowTheWarningsOfCorrections(t *testing.T) {
	warnings := []api.Warning{{Code: "unknown_caller", Detail: "there is no key k4"}}
	a := answers{"/overview": silentFleet(), "/authority/ask": api.AuthorityAnswer{},
		"/runs/r-1":      api.Run{ID: "r-1", State: playbook.Running, StopGap: &api.RunStopGap{}, Corrections: []api.RunCorrection{{ID: "c-1", State: "active", Says: "block of key k4", Warnings: warnings}}},
		"/restore":       api.Restored{Reinstate: []api.RestoreLine{{ID: "c-1"}}, Warnings: warnings},
		"/approvals/a-1": api.PendingAct{ID: "a-1", State: "carried", Warnings: warnings, Results: []api.ActChange{{Subject: "c-3", Still: []string{"c-4"}}}}}
	says(t, a.page(t, "/runs/r-1"), "no key k4", "block of key k4")
	says(t, a.page(t, "/restore?before=c-2"), "no key k4")
	says(t, a.page(t, "/approvals/a-1"), "no key k4", "Still active: c-4")
}

func TestThePageToStopSaysThatABlockCoversEveryModel(t *testing.T) {
	says(t, stopPage().page(t, "/stop?key=k-7&model=sim-large&rung=1"), "covers every model")
	if page := stopPage().page(t, "/stop?key=k-7&model=sim-large&do=block"); strings.Contains(page, "covers every model") {
		t.Error(page)
	}
}

func TestTheTimeToApproveALiftIsNotTheEndOfTheCorrection(t *testing.T) {
	o := silentFleet()
	a := answers{"/overview": o, "/corrections/c-38": o.Corrections[0], "/approvals": api.ApprovalList{}, "/corrections/c-38/preview": `{"id":"c-38","command":{"outcome":"waits","approvals":1}}`}
	says(t, a.page(t, "/corrections/c-38/lift"), "Otherwise c-38 stays as it is")
}

func TestLiftPage_SaysThatPausedSessionsContinue(t *testing.T) {
	o := silentFleet()
	filter := o.Corrections[0]
	filter.Params.Filter = &correction.Filter{In: []string{correction.InSession}, Action: "hold"}
	filter.PausedSessions = []api.PausedSession{api.NewPausedSession("run-1", "acme", "")}
	a := answers{"/overview": o, "/corrections/c-38": filter, "/approvals": api.ApprovalList{}, "/corrections/c-38/preview": `{"id":"c-38"}`,
		"/holds": `{"holds":[{"id":"h-1","correction":"c-38","paused":true,"session":"run-1","org":"acme"}]}`}
	page := a.page(t, "/corrections/c-38/lift")
	says(t, page, "1 paused agent session will continue", "run-1 of acme Stop session")
	if strings.Contains(page, "The lift refuses") {
		t.Error(page)
	}
	filter.State = "lifted"
	filter.CurrentStatus = api.CorrectionStatus{Phase: api.PhaseEnded, Lifted: true}
	a["/corrections/c-38"] = filter
	says(t, a.page(t, "/corrections/c-38"), "1 agent session that it had paused may be running again", "run-1 of acme Stop session")
}
