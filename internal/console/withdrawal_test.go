package console

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/playbook"
	stages "andon/recovery/stage"
)

// answerWithIncident returns the answers that the pages of the incident i-7 need.
func answerWithIncident(in api.Incident) answers {
	in.ID, in.Title, in.Severity, in.Status, in.OpenedAt = "i-7", "Uplift", "SEV-1", incident.StatusOpen, night
	return answers{"/overview": silentFleet(), "/incidents/i-7": in, "/incidents/i-7/timeline": api.TimelinePage{}, "/decisions": api.DecisionList{},
		"/evidence": api.EvidenceList{}, "/runs": api.RunList{}, "/playbooks": api.PlaybookList{}, "/evaluations": api.EvaluationList{}, "/notices": api.NoticeList{},
		"/approvals": api.ApprovalList{}, "/triggers": "{}", "/restorations": "{}", "/corrections": api.CorrectionList{},
		"/operators": api.OperatorList{Operators: []api.NamedOperator{{ID: "op-1", Name: "ann"}}}}
}

func omits(t *testing.T, page string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(page, text) {
			t.Errorf("the page says %q: %s", text, page)
		}
	}
}

func TestWithdrawal_LeadsToTheNotice(t *testing.T) {
	in := api.Incident{Untold: []api.UntoldCustomer{{Org: "acme"}, {Org: "globex"}},
		Step: &api.Step{Says: "the stop affects acme", Action: words.SendNotice.New().Flag("to", "ADDRESS").Flag("org", "acme").Flag("incident", "i-7")}}
	a := answerWithIncident(in)
	page := a.page(t, "/incidents/i-7")
	if strings.Count(page, "Tell acme") != 1 || !strings.Contains(page, "Tell globex") || strings.Contains(page, "andon notices send") {
		t.Errorf("the page should have one step for each customer: %s", page)
	}
	says(t, a.markup(t, "/incidents/i-7"), `class="button primary" href="/notices/new?incident=i-7&amp;org=acme"`)
}

func TestSharingForm_EditsTheNeedToKnowList(t *testing.T) {
	says(t, answerWithIncident(api.Incident{}).page(t, "/incidents/i-7/details"), "Operators who need to know", "Roles that need to know", "Teams that need to know")
	present := &incident.Need{Operators: []string{"op-1", "op-9"}, Roles: []string{"approver"}, Teams: []string{"red team", "legal"}}
	a := answerWithIncident(api.Incident{Need: present})
	says(t, a.markup(t, "/incidents/i-7/details"), `value="ann, op-9"`, `value="approver"`, `value="red team, legal"`)

	form := url.Values{"need_operators": {"op-1, op-9"}, "need_roles": {"approver"}, "need_teams": {"red team, legal,"}}
	if got := parseNeed(form, nil); !reflect.DeepEqual(got, present) {
		t.Errorf("the form gives %+v", got)
	}
	if got := parseNeed(url.Values{"tlp": {"RED"}}, present); got != present {
		t.Errorf("a form without the fields gives %+v", got)
	}
	if got := parseNeed(url.Values{"need_operators": {" "}}, present); got != nil {
		t.Errorf("empty fields give %+v", got)
	}
}

func TestSharingForm_LeadsToTheWarningAboutApprovers(t *testing.T) {
	excluded := &api.Exclusion{Incident: "i-7"}
	a := answerWithIncident(api.Incident{Excluded: excluded})
	a["/incidents/i-7/marking"] = a["/incidents/i-7"]
	says(t, a.page(t, "/incidents/i-7/details"), "Add them to the list")
	h, err := New(Config{API: a, Now: func() time.Time { return night }, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/incidents/i-7/marking", strings.NewReader("tlp=RED&need_operators=ann"))
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Sec-Fetch-Site", "same-origin")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, request)
	if got := w.Header().Get("Location"); got != "/incidents/i-7/details" {
		t.Errorf("saving led to %q with status %d", got, w.Code)
	}
}

func TestEvalForm_SuggestsNoVersionsWhileCallersGetAnOlderOne(t *testing.T) {
	for _, tc := range []struct{ served, other, incident, fix string }{
		{"globex-3-2", "globex-3-3", "", ""},
		{"globex-3-9", "globex-3-10", "", ""},
		{"globex-3-3", "globex-3-2", "globex-3-2", "globex-3-3"},
	} {
		d := evalsData{Draft: url.Values{"model": {"globex-3"}, "fix_version": {"of another model"}}}
		d.offerVersions([]api.Model{{Name: "globex-3", Version: tc.served, Versions: map[string]string{tc.other: tc.other}}})
		if d.Draft.Get("incident_version") != tc.incident || d.Draft.Get("fix_version") != tc.fix {
			t.Errorf("%+v: the draft is %v", tc, d.Draft)
		}
	}
	_, err := encodeEval(url.Values{"model": {"m"}, "versions_of": {"m"}, "prompt": {"p"}, "text": {"x"}, "judge": {"text"},
		"runs": {"1"}, "max_tokens": {"1"}, "incident_version": {""}, "fix_version": {"m-2"}})
	if err == nil || !strings.Contains(err.Error(), "Choose the incident version") {
		t.Errorf("an eval without an incident version gives %v", err)
	}
}

func TestIncidentSummary_ShowsWaitingUpdatesAndServedDerivatives(t *testing.T) {
	a := answerWithIncident(api.Incident{
		Told:  []api.ToldRow{{Kind: api.ToldCustomer, Name: "acme", State: api.ToldSent, Message: "n-1", At: night, Draft: "n-2"}},
		Reach: []api.ReachRow{{Kind: api.ReachDerivative, Name: "globex-3-ft", Models: []string{"globex-3"}, State: api.ReachUnknown, Served: true, Action: &api.Action{}}},
	})
	page := a.markup(t, "/incidents/i-7")
	says(t, page, `badge warn">Update not sent`, `badge warn">Still served`, "/stop?incident=i-7&amp;model=globex-3-ft", "Stop globex-3-ft")
	omits(t, page, `ok">Sent`)
}

func TestRestoreForm_LinksToCriteriaAndSeparatesWarnings(t *testing.T) {
	const untested = "This restoration gives back access to globex-4-preview, which no eval covers."
	const idle = "Stages 1 and 2 would get no traffic, because the corrections affect only 1 API key."
	stage := (&stages.Stages{Steps: []stages.Stage{{Soak: correction.Duration(time.Hour)}}}).Filled().Steps[0]
	a := answerWithIncident(api.Incident{})
	a["/corrections/c-38"] = silentFleet().Corrections[0]
	a["/restorations"] = api.Restoration{Corrections: []string{"c-38"}, Command: &api.Trial{}, Warnings: []string{idle, untested}, Needs: []string{"probes must pass"},
		Steps: []api.RestorationStage{{Stage: stage, Expected: new(int64(0)), NoTraffic: true}},
		Unmet: []api.Unmet{{ID: "c-3", Criterion: 1}, {ID: "d-1", Criterion: 2}, {ID: "ev-1", Incident: "i-9", Unblock: words.LowerForEval("c-38")}}}
	page := a.markup(t, "/restorations/new?correction=c-38")
	says(t, page, `href="/corrections/c-3/criteria"`, `href="/decisions/d-1"`, "Criterion 1 of c-3 must be met.", "Eval ev-1 must pass.")
	says(t, page, `href="/incidents/i-9/evals">Lower c-38 to L3 and run`)
	before, under, _ := strings.Cut(page, "may not get the traffic")
	says(t, before, untested)
	says(t, under, idle)
	omits(t, under, untested)
}

func TestRestoration_HeadlineOfSeveralModels(t *testing.T) {
	d := restorationData{State: "done", Models: []string{"globex-3", "globex-4-preview"}}
	says(t, d.Headline(), "globex-3 and globex-4-preview are restored")
}

func TestRuns_ShowEachWarningOnceAndFoldTheRest(t *testing.T) {
	active := []api.RunCorrection{{ID: "c-1", Warnings: []api.Warning{{Code: "terms", Detail: "A contract forbids it."}, {Detail: "First."}}}}
	run := api.Run{ID: "r-2", State: playbook.Running, Corrections: active, Warnings: []api.Warning{
		{Detail: "First."}, {Detail: `Step "a": Second.`}, {Detail: `Step "b": Third.`},
		{Code: "refused_as_it_is", Detail: `Step "c": Refused.`}}}
	a := answerWithIncident(api.Incident{})
	a["/runs/r-2"] = run
	a["/runs"] = api.RunList{Runs: []api.Run{run, {ID: "r-1", Corrections: active}}}
	for _, path := range []string{"/runs/r-2", "/incidents/i-7"} {
		page := a.page(t, path)
		shown, folded, _ := strings.Cut(page, "Show 2 more warnings")
		says(t, shown, "First.", `Step "a": Second.`, "Refused.")
		says(t, folded, "A contract forbids it.", "Third.")
		for _, text := range []string{"First.", "Second.", "A contract"} {
			if n := strings.Count(page, text); n != 1 {
				t.Errorf("%s has %q %d times", path, text, n)
			}
		}
	}
}

func TestIncidentDetails_ManyPlaybooksContinueInTheirOwnCard(t *testing.T) {
	var books []string
	for i := range detailRowsShown + 1 {
		books = append(books, fmt.Sprintf(`{"name":"book-%02d","steps":1}`, i))
	}
	a := answerWithIncident(api.Incident{})
	a["/playbooks"] = `{"playbooks":[` + strings.Join(books, ",") + `]}`
	page := a.page(t, "/incidents/i-7/details")
	says(t, page, "More playbooks")
	omits(t, page, "Some lists continue", "book-15")
	says(t, a.page(t, "/incidents/i-7/details?page=1"), "book-15")
}
