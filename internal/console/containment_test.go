package console

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/playbook"
)

func TestAContainmentSaysWhatHappensWithoutADecision(t *testing.T) {
	for then, want := range map[string]string{"": "If nobody decides, it stays", playbook.Lapse: "If nobody decides, it ends"} {
		c := silentFleet().Corrections[0]
		c.ExpiresAt = night.Add(26 * time.Hour)
		if then != playbook.Lapse {
			c.DecideBy, c.DecideIn = night.Add(2*time.Hour), "r-1"
		}
		a := answers{"/overview": silentFleet(), "/corrections/c-38": c, "/approvals": api.ApprovalList{}, "/requests": "{}", "/runs": api.RunList{},
			"/playbooks/leak": api.PlaybookView{Playbook: playbook.Playbook{Name: "leak", StopGap: &playbook.StopGap{Then: then}}}}
		says(t, a.page(t, "/playbooks/leak?do=stop-gap"), want)
		if page := a.page(t, "/corrections/c-38"); then == "" {
			says(t, page, want, "r-1", "decide by 05:14", laterEnd)
		} else {
			says(t, page, "Expires at")
		}
	}
}

func TestARestorationNamesWhatStaysInForce(t *testing.T) {
	on := func(id, model string) api.Correction {
		return api.Correction{Correction: correction.Correction{ID: id, Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: correction.Scope{Models: []string{model}}}, State: "active"}
	}
	a := answers{"/overview": silentFleet(), "/restorations/rs-1": api.Restoration{ID: "rs-1", State: "done", Corrections: []string{"c-1"}, Models: []string{"sim-large"}},
		"/corrections": api.CorrectionList{Corrections: []api.Correction{on("c-3", "sim-small")}}}
	says(t, a.page(t, "/restorations/rs-1"), "sim-large is restored")
	a["/corrections"] = api.CorrectionList{Corrections: []api.Correction{on("c-2", "sim-large"), on("c-3", "sim-small")}}
	page := a.page(t, "/restorations/rs-1")
	if says(t, page, "other corrections are still active", "c-2"); strings.Contains(page, "is restored") || strings.Contains(page, "c-3") {
		t.Error(page)
	}
}

func TestClosingAnIncidentWarnsOfItsRuns(t *testing.T) {
	row := api.IncidentRow{ID: "i-7", Title: "Wrong doses", Severity: "SEV-1", Status: incident.StatusOpen, OpenedAt: night}
	runs := api.RunList{Runs: []api.Run{{ID: "r-1", Playbook: "leak", State: playbook.Running, Open: []string{"criterion 1"}}}}
	a := answers{"/overview": silentFleet(), "/incidents/i-7": api.Incident{IncidentRow: row}, "/incidents/i-7/timeline": api.TimelinePage{}, "/decisions": api.DecisionList{},
		"/evidence": api.EvidenceList{}, "/runs": runs, "/playbooks": api.PlaybookList{}, "/evaluations": api.EvaluationList{}, "/notices": api.NoticeList{}, "/operators": api.OperatorList{}}
	says(t, a.page(t, "/incidents/i-7/details"), "aborts the run r-1", "Still open: criterion 1")
}

func TestNobodyIsSentToAPersonWhoCannotAct(t *testing.T) {
	refused := api.NewProblem("not_authorised", "this needs the role commander")
	refused.Allowed = []string{"commander"}
	o := silentFleet()
	o.Rosters = []api.OnCallRoster{{Name: "leads", Role: authority.Commander, OnCall: []string{"lead-1", "lead-2"}}}
	a := answers{"/overview": o, "/restore": refused, "/on-call": api.OnCall{People: []api.OnCallPerson{{Name: "lead-2", Roster: "leads", Trouble: "has no account"}}}}
	says(t, a.page(t, "/restore?before=c-40"), "lead-1 is on call")
}

func TestLettingAContainmentEndSaysWhenAndWhatItNeeds(t *testing.T) {
	gap := &api.RunStopGap{Gap: playbook.Gap{Corrections: []string{"c-38"}, DecideBy: night.Add(2 * time.Hour), ExpiresAt: night.Add(26 * time.Hour)}, Options: playbook.GapChoices}
	a := answers{"/overview": silentFleet(), "/corrections/c-38/preview": `{"command":{"outcome":"applied"}}`,
		"/runs/r-1": api.Run{ID: "r-1", State: playbook.Running, StopGap: gap, Pending: []api.RunPending{{Do: "decide"}}, Corrections: []api.RunCorrection{{ID: "c-38", State: "active"}}}}
	says(t, a.page(t, "/runs/r-1?choice=lapse"), gap.DecideBy.Format("15:04 UTC on 2 January"))
	a["/corrections/c-38/preview"] = `{"command":{"outcome":"waits"}}`
	says(t, a.page(t, "/runs/r-1?choice=lapse"), "Lift c-38")
}

func TestALiftThatTheReaderMayNotDoNamesWhoIsOnCall(t *testing.T) {
	o := silentFleet()
	o.Rosters = []api.OnCallRoster{{Name: "leads", Role: authority.Commander, OnCall: []string{"lead-1"}}}
	a := answers{"/overview": o, "/corrections/c-38": o.Corrections[0], "/on-call": api.OnCall{},
		"/corrections/c-38/preview": `{"command":{"outcome":"refused","problem":{"status":403,"allowed":["commander"]}}}`}
	page := a.page(t, "/corrections/c-38/lift")
	if says(t, page, "lead-1"); strings.Contains(page, "Tell customers") {
		t.Error(page)
	}
}

func TestWhatHasEndedWaitsForNoRatification(t *testing.T) {
	c := silentFleet().Corrections[0]
	c.State, c.Ratification = "lifted", &api.Ratification{State: "pending", Approvals: 1}
	a := answers{"/overview": silentFleet(), "/corrections/c-38": c, "/approvals": api.ApprovalList{}, "/requests": "{}"}
	says(t, a.page(t, "/corrections/c-38"), "Not confirmed before it ended")
}

func TestAContainmentShowsItsNumbers(t *testing.T) {
	limit := correction.Correction{Kind: correction.Rate, Params: correction.Params{Metric: "requests", Limit: new(int64(17)), Window: correction.Duration(time.Minute)}, Scope: correction.Scope{Keys: []string{"k-11"}}}
	gap := &playbook.StopGap{For: correction.Duration(2 * time.Hour), Corrections: []correction.Correction{limit}}
	a := answers{"/overview": silentFleet(), "/corrections/preview": api.Preview{}, "/playbooks/leak": api.PlaybookView{Playbook: playbook.Playbook{Name: "leak", StopGap: gap}}}
	says(t, a.page(t, "/playbooks/leak?do=stop-gap"), "17 requests per minute", "decide within 2h")
}

func TestDoubts_LinkToPages(t *testing.T) {
	c := silentFleet().Corrections[0]
	c.Assessment = &api.Assessment{Verdict: api.VerdictDoubtful, Doubts: []api.Doubt{
		{Code: api.DoubtGatewayUnconfirmed, Text: "Gateway gw-2 is disconnected.", Action: words.ListGateways.With()},
		{Code: api.DoubtNotProbed, Text: "Probes have failed.", Action: words.Probe.On(c.ID)},
		{Code: api.DoubtUnhookedScripts, Text: "Scripts are not checked.", Action: words.PrintHooks.With("codex")},
	}}
	a := answers{"/overview": silentFleet(), "/corrections/c-38": c, "/approvals": api.ApprovalList{}, "/requests": "{}", "/runs": api.RunList{}}
	says(t, a.markup(t, "/corrections/c-38"),
		`disconnected. <a href="/gateways">View gateways</a></p>`,
		`failed. <a href="/corrections/c-38#probes">View probes</a></p>`,
		"not checked. Run <code>andon ")
}

func TestAVerdictIsShownWithItsWarningAndItsTime(t *testing.T) {
	c := silentFleet().Corrections[0]
	c.Verified = &api.Verified{State: "effective", Warning: "there is no key k-99"}
	c.Assessment = &api.Assessment{Verdict: api.VerdictDoubtful, Doubts: []api.Doubt{{Code: api.DoubtNeverMatched, Text: "There is no key k-99."}}}
	a := answers{"/overview": silentFleet(), "/corrections/c-38": c, "/corrections": api.CorrectionList{Corrections: []api.Correction{c}}, "/approvals": api.ApprovalList{}, "/requests": "{}", "/runs": api.RunList{}}
	says(t, a.page(t, "/corrections/c-38"), "Doubtful", "no key k-99")
	says(t, a.page(t, "/corrections"), "Doubtful", "Something that it names has matched no known caller")
	c.State, c.LiftedAt = "lifted", night
	a["/corrections/c-38"] = c
	says(t, a.page(t, "/corrections/c-38"), "while the correction was active", "It was not verified when it ended")
}

func TestALiftSaysApartWhatMayStillBeRefused(t *testing.T) {
	p := api.ChangePreview{ID: "c-38"}
	p.Now.Reach = &api.Preview{Requests: new(int64(126)), Maybe: new(int64(120))}
	a := answers{"/overview": silentFleet(), "/corrections/c-38": silentFleet().Corrections[0], "/corrections/c-38/preview": p}
	filter := api.Correction{Correction: correction.Correction{ID: "c-7", Kind: correction.Capability, Scope: correction.Scope{All: true}, Params: correction.Params{Filter: &correction.Filter{}}}}
	a["/corrections"] = api.CorrectionList{Corrections: []api.Correction{filter}}
	says(t, a.page(t, "/corrections/c-38/lift"), "May still be refused", "120 of these requests", "c-7", "Prompts and responses filtered")
}

func TestTheCommandOfAPlaybookSuggestsNoReason(t *testing.T) {
	if got := (&playbookAct{args: []string{"runs", "end", "r-1"}}).Command(); !strings.HasSuffix(got, `--reason TEXT`) {
		t.Error(got)
	}
}

func TestAListShowsTheDeadlineOfAContainmentThatStays(t *testing.T) {
	c := silentFleet().Corrections[0]
	c.DecideBy, c.ExpiresAt = night.AddDate(0, 0, 1), night.AddDate(0, 0, 2)
	a := answers{"/overview": silentFleet(), "/corrections": api.CorrectionList{Corrections: []api.Correction{c}}}
	says(t, a.page(t, "/corrections"), "Until decided")
}
