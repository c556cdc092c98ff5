package console

import (
	"encoding/json/v2"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/order"
)

const campaignCounts = "This would have stopped 18 of 18 matching requests from 9 users, and 0 of 940 others."

func addCampaignCounts(action *api.Action) *api.Action {
	action.Counts = &api.ActionCounts{Matching: 18, MatchingStopped: 18, Users: 9, Others: 940}
	return action
}

func blockAttackers() *api.Action {
	return addCampaignCounts(words.Block.New().Condition("user", "~a", "~b").Condition("org", "acme").Flag("reason", "campaign"))
}

func filterCampaign() *api.Action {
	return addCampaignCounts(words.Filter.New().Flag("like", "t-1").Switch("all").Flag("reason", "campaign"))
}

func countServed(served int64) *api.MatchingRequests {
	return &api.MatchingRequests{Served: &served, Restricted: new(int64(0)), Uncontained: true}
}

func campaignRecommending(action *api.Action) answers {
	a := caseRecommending(action)
	k := a["/cases/t-1"].(api.TriageCase)
	k.Title = "Many new callers sent the same prompt"
	k.MatchingRequests = countServed(18)
	a["/cases/t-1"] = k
	return a
}

// submit posts a form, and returns the page that it leads to. It reads the console's last POST to apiPath into sent.
func (a answers) submit(t *testing.T, path string, form url.Values, apiPath string, sent any) string {
	t.Helper()
	record := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && r.URL.Path == "/api/v1"+apiPath {
			body, _ := io.ReadAll(r.Body)
			if err := json.Unmarshal(body, sent); err != nil {
				t.Error(err)
			}
		}
		a.ServeHTTP(w, r)
	})
	h, err := New(Config{API: record, Now: time.Now, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, path, strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Header().Get("Location")
}

// confirmInPlace presses the red button of case t-1, and returns the correction that the console has sent.
func confirmInPlace(t *testing.T, action *api.Action, button string) (sent api.NewCorrection) {
	t.Helper()
	a := campaignRecommending(action)
	page := a.markup(t, "/triage/t-1")
	says(t, page, "The harm goes on.", "gateways served 18 matching requests", campaignCounts, `id="apply">`+button+"<")
	form := url.Values{"once": {"1"}, "digest": {regexp.MustCompile(`[0-9a-f]{64}`).FindString(page)}}
	if got := a.submit(t, "/triage/t-1/confirm", form, "/corrections", &sent); got != "/triage/t-1?applied=c-1" {
		t.Errorf("%q leads to %q", button, got)
	}
	return sent
}

func TestCase_BlocksTheUsersInOneTap(t *testing.T) {
	t.Parallel()
	sent := confirmInPlace(t, blockAttackers(), "Block these users")
	if want := (correction.Scope{Users: []string{"~a", "~b"}, Orgs: []string{"acme"}}); !reflect.DeepEqual(sent.Scope, want) {
		t.Errorf("the block applies to %+v", sent.Scope)
	}
}

func TestCase_BlocksThePromptInOneTap(t *testing.T) {
	t.Parallel()
	sent := confirmInPlace(t, filterCampaign().Switch("common").Switch("preview"), "Block this prompt")
	f := sent.Params.Filter
	if f == nil || f.Like != "t-1" || f.Direction != "input" || f.Action != "block" || !sent.Scope.All || !sent.Prompt.Common {
		t.Errorf("the correction is %+v with the filter %+v", sent, f)
	}
}

func TestCase_SaysWhereTheAppliedCorrectionIsEnforced(t *testing.T) {
	t.Parallel()
	a := campaignRecommending(filterCampaign())
	a["/corrections/c-1"] = api.Correction{ID: "c-1", Effect: api.Effect{Desired: 2, Enforcing: 2}}
	says(t, a.page(t, "/triage/t-1?applied=c-1"), "c-1 is active on 2 of 2 gateways", "Block this prompt")
	saysNone(t, a.page(t, "/triage/t-1?applied=c-9"), "is active on")
}

func TestCase_DoesNotOfferACorrectionThatIsAlreadyActive(t *testing.T) {
	t.Parallel()
	a := campaignRecommending(blockAttackers())
	a["/corrections/preview"] = `{"command":{"outcome":"unchanged"}}`
	page := a.markup(t, "/triage/t-1")
	says(t, page, "This correction is already active.")
	saysNone(t, page, `id="apply"`)
}

func TestCase_OpensAnIncidentWithItsCorrections(t *testing.T) {
	t.Parallel()
	a := campaignRecommending(words.OpenIncident.New().Flag("case", "t-1").Flag("correction", "c-1", "c-2"))
	_, card, _ := strings.Cut(a.markup(t, "/triage/t-1"), `id="next"`)
	card, _, _ = strings.Cut(card, "</section>")
	says(t, card, `action="/triage/t-1/incident"`, ">Open an incident</button>")
	form := url.Values{}
	for _, input := range regexp.MustCompile(`name="(\w+)" value="([^"]*)"`).FindAllStringSubmatch(card, -1) {
		form.Add(input[1], input[2])
	}
	a["/incidents"] = `{"id":"i-1","corrections":[{"id":"c-1"}]}`
	var sent incident.OpenSpec
	next := a.submit(t, "/triage/t-1/incident", form, "/incidents", &sent)
	if next != "/incidents/i-1" || sent.Title == "" || !slices.Equal(sent.Corrections, []string{"c-1", "c-2"}) {
		t.Errorf("the button sends %+v and leads to %q", sent, next)
	}
}

func TestCase_ShowsTheHeldCommandOfItsAgentWithoutTranscripts(t *testing.T) {
	t.Parallel()
	a := caseRecommending(nil)
	a["/cases/t-1"] = api.TriageCase{ID: "t-1", Status: incident.CaseNew, Agents: []api.CaseAgent{{ID: "run-17", Org: "acme", Key: "k-1"}},
		Evidence: &api.CaseEvidence{Excerpt: api.ExcerptCalls, Unavailable: "No gateway records transcripts."}}
	says(t, a.page(t, "/triage/t-1"), "No gateway records transcripts.", "Hold dangerous calls")
	a["/holds"] = api.HoldList{Holds: []order.Hold{
		{ID: "h-1", Tool: "bash", Session: "run-17", Org: "acme", Excerpt: "rm -rf <b>data</b>"},
		{ID: "h-2", Tool: "bash", Session: "run-17", Org: "globex", Excerpt: "drop table"},
	}}
	page := a.markup(t, "/triage/t-1")
	says(t, page, "rm -rf &lt;b&gt;data")
	saysNone(t, page, "drop table", "Hold dangerous calls")
}
