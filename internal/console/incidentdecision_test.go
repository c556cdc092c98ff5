package console

import (
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/execution/commandline"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/playbook"
	"andon/signaltype"
)

func changeIncident(a answers, change func(*api.Incident)) answers {
	in := a["/incidents/i-7"].(api.Incident)
	change(&in)
	a["/incidents/i-7"] = in
	return a
}

// readDecision returns the part of the incident's page that comes before its columns.
func readDecision(t *testing.T, a answers) string {
	t.Helper()
	top, _, _ := strings.Cut(a.markup(t, "/incidents/i-7"), `class="columns"`)
	return top
}

func awaitingDecision() answers {
	options := []string{"it is not", "take it away"}
	run := api.Run{ID: "r-2", Playbook: "withdraw", State: playbook.Running,
		Steps:   []api.RunStepState{{Name: "what now", State: playbook.Ready, Options: options}},
		Pending: []api.RunPending{{Step: "what now", Do: "decide", What: "Is it real? (it is not | take it away)"}}}
	a := newIncidentAnswers()
	a["/runs"] = api.RunList{Runs: []api.Run{run}}
	return changeIncident(a, func(in *api.Incident) {
		in.Step = &api.Step{Action: words.RunAction("decide", "r-2", "what now", "CHOICE")}
	})
}

func TestIncident_BeginsWithTheHarmAndTheAction(t *testing.T) {
	t.Parallel()
	a := changeIncident(newIncidentAnswers(), func(in *api.Incident) {
		in.MatchingRequests = countServed(18)
		in.Step = &api.Step{Action: blockAttackers()}
	})
	says(t, readDecision(t, a), "The harm goes on.", "served 18 matching requests", campaignCounts, ">Block these users</a>")

	changeIncident(a, func(in *api.Incident) {
		in.MatchingRequests = nil
		in.NoSubject = true
		in.Step = &api.Step{Action: words.ShowDecision.On("d-1")}
	})
	top := readDecision(t, a)
	says(t, top, api.NoSubjectText, ">Make decision d-1</a>")
	saysNone(t, top, "The harm goes on.")
}

func TestIncident_OffersNoContainmentWhileRequestsGetThrough(t *testing.T) {
	t.Parallel()
	var d incidentData
	d.Corrections = []api.IncidentCorrection{{ID: "c-1"}}
	for matching, want := range map[*api.MatchingRequests]bool{countServed(18): false, {}: true} {
		d.MatchingRequests = matching
		hasButton := func(s nextStep) bool { return s.Title == stepContain && s.Button != "" }
		if got := slices.ContainsFunc(d.listMilestones(), hasButton); got != want {
			t.Errorf("with %+v, the button is offered: %t", matching, got)
		}
	}
}

func TestIncident_BeginsWithThePlaybooksDecision(t *testing.T) {
	t.Parallel()
	a := awaitingDecision()
	says(t, readDecision(t, a), "<b>Is it real?</b>", `href="/runs/r-2?choice=take&#43;it&#43;away&amp;step=what&#43;now">Take it away<`)
	a["/whoami"] = api.Operator{Name: "ann", Roles: []string{"viewer"}}
	saysNone(t, readDecision(t, a), "choice=")
}

func TestIncident_ProgressCountsOnlyMilestones(t *testing.T) {
	t.Parallel()
	a := awaitingDecision()
	says(t, a.page(t, "/incidents/i-7"), "0 of 7 complete")
	a["/notices"] = api.NoticeList{Notices: []api.Notice{{ID: "n-3", State: "held"}, {ID: "n-4", State: "held"}}}
	says(t, a.page(t, "/incidents/i-7"), "0 of 7 complete", "Send notice n-4")
	changeIncident(a, func(in *api.Incident) { in.Status = incident.StatusResolved })
	says(t, a.page(t, "/incidents/i-7"), "6 of 7 complete", "Close the incident")
	changeIncident(a, func(in *api.Incident) {
		in.Status = incident.StatusClosed
		in.Closing = incident.CloseResolved
		in.ClosedAt = night
	})
	says(t, a.page(t, "/incidents/i-7"), "6 of 7 complete", "Write the postmortem")
}

func TestIncident_SummaryHasTheScoresOfEvals(t *testing.T) {
	t.Parallel()
	const report = "Eval uplift of m failed: its score 0.4 is above the maximum of 0.1"
	a := changeIncident(newIncidentAnswers(), func(in *api.Incident) { in.Cases = []string{"t-1"} })
	a["/cases/t-1"] = api.TriageCase{ID: "t-1", Signals: []api.Signal{{Type: signaltype.EvaluationFailed, Title: report}}}
	counts := api.EvaluationCounts{Old: api.EvaluationCount{Runs: 20, Failed: 8}, Fix: api.EvaluationCount{Runs: 59, Failed: 1}}
	a["/evaluations"] = api.EvaluationList{Evaluations: []api.EvaluationView{{Results: []api.EvaluationResult{{EvaluationCounts: counts}}}}}
	says(t, a.page(t, "/incidents/i-7"), report, "1 of 59 runs of the fix failed, and 8 of 20")
}

func TestNextStep_ConfirmsExactlyTheRecommendedCorrection(t *testing.T) {
	t.Parallel()
	row := api.IncidentRow{ID: "i-7", Subject: incident.Subject{Models: []string{"large"}, Keys: []string{"k-1"}}}
	for _, action := range []*api.Action{
		blockAttackers(), blockAttackers().Switch("shadow"), filterCampaign(), (&api.Agent{ID: "run-17", Org: "acme"}).StopAction(),
	} {
		row.Step = &api.Step{Action: action}
		link, err := url.Parse(nextOf(row).Path)
		if err != nil {
			t.Fatal(err)
		}
		form := parseCorrectionLink(link.Query())
		got, ok := form.buildRequest()
		want, _ := commandline.ReadAction(action)
		if !ok || got.Kind != want.Kind || got.Mode != want.Mode || got.Incident != "i-7" || !reflect.DeepEqual(got.Scope, want.Scope) {
			t.Errorf("%s leads to %s", action.Command(), link)
		}
	}
	row.Step = &api.Step{Action: blockAttackers().Flag("except", "user=~c")}
	if step := nextOf(row); step.Path != "" || step.Command == "" {
		t.Errorf("a block that no link can express leads to %q", step.Path)
	}
}

func TestIncident_DoesNotCallAnUnusedCorrectionVerified(t *testing.T) {
	t.Parallel()
	status := api.CorrectionStatus{Phase: api.PhaseEnforced}
	verified := &api.Assessment{Verdict: api.VerdictVerified}
	a := changeIncident(newIncidentAnswers(), func(in *api.Incident) {
		in.Corrections = []api.IncidentCorrection{{ID: "c-1", Status: status, Assessment: verified, NoMatchYet: true}}
	})
	c := silentFleet().Corrections[0]
	c.ID = "c-1"
	c.CurrentStatus = status
	c.Assessment = verified
	c.Hits = &api.Hits{}
	a["/corrections/c-1"] = c
	page := a.page(t, "/incidents/i-7")
	says(t, page, "Enforced, no matching request yet", "1 active correction, enforced with no matching request yet")
	saysNone(t, page, "Verified")
	c.Hits.Calls = 1
	says(t, a.page(t, "/incidents/i-7"), "Verified")
}
