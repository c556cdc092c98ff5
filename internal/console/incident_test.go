package console

import (
	"strings"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

// TestAnIncidentLeadsToWhatWaits checks that an operator needs no terminal and no address to go on from an incident.
func TestAnIncidentLeadsToWhatWaits(t *testing.T) {
	for action, want := range map[*api.Action]string{
		words.Stop.With("sim-large", "--incident", "i-7"):    `incident=i-7&amp;model=sim-large&amp;reason=Wrong&#43;doses">Choose a correction`,
		words.Approve.On("a-3"):                              `href="/approvals/a-3"`,
		words.Lift.On("c-1", "c-2", "--reason", "resolved"):  `href="/corrections/c-1/lift"`,
		words.Restore.On("c-1", "--reason", "resolved"):      `href="/restorations/new?incident=i-7&amp;correction=c-1"`,
		words.ShowRestoration.On("rs-2"):                     `href="/restorations/rs-2"`,
		words.ListModels.With():                              `primary" href="/corrections/new?incident=i-7`,
		words.ShowDecision.On("d-1"):                         `href="/decisions/d-1"`,
		words.Contain.On("pull", "--incident", "i-7"):        `href="/playbooks/pull?do=stop-gap&amp;incident=i-7"`,
		words.SetSeverity.On("i-7", "SEV-1"):                 `/details?edit=severity`,
		words.AddCorrection.On("i-7", "--correction", "c-1"): `name="corrections" value="c-1"`,
		words.CloseIncident.On("i-7", "resolved"):            `primary" href="/incidents/i-7/details?edit=close`,
	} {
		row := api.IncidentRow{ID: "i-7", Title: "Wrong doses", Severity: "SEV-1", Status: incident.StatusOpen, OpenedAt: night,
			Subject: incident.Subject{Models: []string{"sim-large"}}, Step: &api.Step{Says: "once it is fixed", Action: action}}
		report := api.Signal{ID: "s-1"}
		report.Type = "report.public"
		a := answers{"/overview": silentFleet(), "/incidents/i-7": api.Incident{IncidentRow: row, Cases: []string{"t-4"}}, "/incidents/i-7/timeline": api.TimelinePage{},
			"/decisions": api.DecisionList{}, "/evidence": api.EvidenceList{}, "/runs": api.RunList{}, "/playbooks": api.PlaybookList{}, "/evaluations": api.EvaluationList{}, "/operators": api.OperatorList{},
			"/approvals": api.ApprovalList{}, "/cases/t-4": api.TriageCase{ID: "t-4", Signals: []api.Signal{report}}, "/notices": api.NoticeList{Notices: []api.Notice{{ID: "n-3", State: "held"}}}}
		page := a.markup(t, "/incidents/i-7")
		for _, part := range []string{want, "Once it is fixed", `class="button" href="/corrections/new?incident=i-7`, `href="/notices/n-3"`, `href="/triage/t-4"`} {
			if !strings.Contains(page, part) {
				t.Errorf("before %q the page lacks %s", action.Verb, part)
			}
		}
	}
}

func TestANextStepHasACommandOnlyIfNoPageDoesTheSame(t *testing.T) {
	for step, want := range map[*api.Step]string{
		{Says: "contain it", Action: words.Stop.With("m", "--reason", "a: b")}:                               "contain it",
		{Says: "any other words", Action: words.Stop.With("m")}:                                              "any other words",
		{Says: "contain it", TerminalSays: "contain it: stop one of these", Action: words.ListModels.With()}: "contain it",
		{Action: words.SetStatus.On("i-7", "contained")}:                                                     "Mark as contained",
		{Who: "a commander", Says: "in stages, or at once", Action: words.Lift.On("c-1")}:                    "a commander: in stages, or at once",
		{Says: "c-1 is ineffective", Repairs: "c-1", Action: words.Block.With("key=k-1")}:                    "c-1 is ineffective: andon block key=k-1",
		{Says: "c-1 is ineffective", Repairs: "c-1", Action: words.ListGateways.With()}:                      "c-1 is ineffective: andon gateways",
	} {
		row := item{Kind: "incident", Says: "i-7", Step: step}
		if got := nextOf(api.IncidentRow{Step: step}).Line(); got != want || row.More() != "next: "+want {
			t.Errorf("%q and %q, want %q", got, row.More(), want)
		}
	}
}

func TestNoticesCountTheAnswersThatNoLongerWait(t *testing.T) {
	last := api.Notice{ID: "n-2", Kind: "last", State: "sent", Recipients: 3}
	last.Totals.Sent = 2
	a := answers{"/overview": silentFleet(), "/notices/unanswered": api.UnansweredList{}, "/notices": api.NoticeList{Notices: []api.Notice{last}}}
	if page := a.markup(t, "/notices"); !strings.Contains(page, "2 did not acknowledge") || strings.Contains(page, "Not answered") {
		t.Error(page)
	}
}

func TestRestrictingAgainSaysWhoKeepsAccess(t *testing.T) {
	d := restorationData{Step: 2, StillRefusing: []string{"c-2"}}
	for _, org := range []string{"acme", "globex"} {
		d.Steps = append(d.Steps, api.RestorationStage{Who: &correction.Scope{Orgs: []string{org}}, Share: new(1.0), Pass: "probes"})
	}
	if got := d.Headline(); !strings.Contains(got, "acme") || !strings.Contains(got, "globex") || !strings.Contains(got, "another correction") {
		t.Error(got)
	}
	if got := d.Leaves(2); !strings.Contains(got, "org acme") || !strings.Contains(got, "org globex") {
		t.Error(got)
	}
}

func TestPiecesOfEvidenceCanBeToldApart(t *testing.T) {
	row := api.IncidentRow{ID: "i-7", Title: "Wrong doses", Severity: "SEV-1", Status: incident.StatusOpen, OpenedAt: night}
	sealed := api.EvidenceList{Evidence: []api.EvidenceView{{ID: "e-1", Before: 5, SealedAt: night}, {ID: "e-2", At: night, SealedAt: night}}}
	a := answers{"/overview": silentFleet(), "/incidents/i-7": api.Incident{IncidentRow: row}, "/incidents/i-7/timeline": api.TimelinePage{}, "/decisions": api.DecisionList{},
		"/evidence": sealed, "/runs": api.RunList{}, "/playbooks": api.PlaybookList{}, "/evaluations": api.EvaluationList{}, "/notices": api.NoticeList{}, "/operators": api.OperatorList{}}
	if page := a.markup(t, "/incidents/i-7/details"); !strings.Contains(page, "Snapshot e-1 before revision 5") || !strings.Contains(page, "Snapshot e-2 at ") {
		t.Error(page)
	}
}

func TestARemovedOperatorIsNotOffered(t *testing.T) {
	row := api.IncidentRow{ID: "i-7", Title: "Wrong doses", Severity: "SEV-1", Status: incident.StatusOpen, OpenedAt: night}
	a := answers{"/overview": silentFleet(), "/incidents/i-7": api.Incident{IncidentRow: row}, "/incidents/i-7/timeline": api.TimelinePage{}, "/decisions": api.DecisionList{},
		"/evidence": api.EvidenceList{}, "/runs": api.RunList{}, "/playbooks": api.PlaybookList{}, "/evaluations": api.EvaluationList{}, "/notices": api.NoticeList{},
		"/operators": api.OperatorList{Operators: []api.NamedOperator{{ID: "op-2", Name: "lead-1"}, {ID: "op-3", Name: "desk-1", RemovedAt: night}}}}
	if page := a.markup(t, "/incidents/i-7/details"); !strings.Contains(page, "lead-1") || strings.Contains(page, "desk-1") {
		t.Error(page)
	}
}

func TestAQuestionGetsNoFullStop(t *testing.T) {
	p := problem("invalid_field", "did you mean oncall-1?")
	alone := explained(p)
	p.Allowed = []string{"ann"}
	if alone != p.Detail || explained(p) != p.Detail+" Allowed values: ann." {
		t.Error(alone, explained(p))
	}
}

func TestAConflictListsStepsOrValues(t *testing.T) {
	for field, want := range map[string]string{"": "Do this first: ", "reason": "Do this first: ", "to": "Allowed values: "} {
		p := problem("out_of_order", "not now")
		if p.Status, p.Field, p.Allowed = 409, field, []string{"x"}; !strings.Contains(explained(p), want) {
			t.Error(field, explained(p))
		}
	}
}
