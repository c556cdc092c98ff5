package console

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/commandline"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/lib/words"
)

// submitForm returns the page that follows a form, and the bodies that the console has posted to one route of the API.
func (a answers) submitForm(t *testing.T, path, form, route string) (page, posted string) {
	t.Helper()
	record := func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && r.URL.Path == "/api/v1"+route {
			body, _ := io.ReadAll(r.Body)
			posted += string(body)
		}
		a.ServeHTTP(w, r)
	}
	h, err := New(Config{API: http.HandlerFunc(record), Now: time.Now, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, path, strings.NewReader(form))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Body.String(), posted
}

func TestCase_FailsOverAnUpstream(t *testing.T) {
	t.Parallel()
	a := caseRecommending(words.Failover.With("--upstream", "east"))
	plan := api.FailoverPlan{
		Moves:   []api.FailoverMove{{Model: "m", Fallback: "x", Says: "m to x"}, {Model: "n", Fallback: "y", Says: "n to y"}},
		Skipped: []api.SkippedModel{{Model: "vectors", Why: "It cannot move."}},
	}
	a["/failovers/plan"] = plan
	const path = "/failovers/new?upstream=east"
	page := a.markup(t, "/triage/t-1")
	says(t, page, path, "Fail over n to y", "Fail over 2 models", "skips vectors")
	form := "once=1&digest=" + regexp.MustCompile(`name="digest" value="([^"]+)"`).FindStringSubmatch(page)[1]
	page, posted := a.submitForm(t, path, form, "/corrections")
	says(t, posted, `["m"]`, `"fallback":"x"`, `["n"]`, `"fallback":"y"`)
	says(t, page, `href="/corrections/c-1"`, "skips vectors")

	plan.Moves[1].Fallback = "z"
	page, posted = a.submitForm(t, path, form, "/corrections")
	says(t, page, "out of date")
	saysNone(t, posted, "fallback")
}

func TestCase_LiftsSeveralFailovers(t *testing.T) {
	t.Parallel()
	a := caseRecommending(words.Lift.On("c-1", "c-2", "--reason", outage.LiftReason))
	a["/approvals"] = `{}`
	for _, id := range []string{"c-1", "c-2"} {
		c := api.Correction{State: "enforced", OutcomesSay: "28 of 28 requests succeeded on x",
			Correction: correction.Correction{ID: id, Kind: correction.Stop, Params: correction.FailoverParams()}}
		a["/corrections/"+id] = c
	}
	says(t, a.markup(t, "/corrections/c-1"), `id="outcomes"><b>28 of 28 requests succeeded on x.`)
	says(t, a.markup(t, "/triage/t-1"), "/failovers/lift?correction=c-1&amp;correction=c-2")
	says(t, a.markup(t, "/failovers/lift?correction=c-1&correction=c-2"), "Lift 2 failovers")
	_, posted := a.submitForm(t, "/failovers/lift", "correction=c-1&correction=c-2", "/corrections/c-1/lift")
	says(t, posted, `"also":["c-2"]`)
}

func TestOverview_UnlistedModelsStayText(t *testing.T) {
	t.Parallel()
	a := answers{"/overview": api.Overview{Waiting: []api.WaitingItem{
		{Kind: "unlisted", Yours: true, Says: "acme asked once for <i>m</i>"},
		{Kind: "unlisted", Yours: true, Says: "initech asked once for n", Details: "- {name: n, upstream: UPSTREAM}"},
	}}}
	says(t, a.markup(t, "/"), "acme asked once for &lt;i&gt;m", "{name: n, upstream: UPSTREAM}")
}

func TestUpstreamFailover_TheLinkKeepsTheDestination(t *testing.T) {
	t.Parallel()
	for want, command := range map[string]commandline.UpstreamFailover{
		"/failovers/new?configured_only=1&upstream=east": {Upstream: "east", ConfiguredOnly: true},
		"/failovers/new?model=m&to=n&upstream=east":      {Upstream: "east", Models: []string{"m"}, To: "n"},
	} {
		if got := linkToAction(command.Action()); got != want {
			t.Errorf("%s leads to %s, want %s", command.Action().Command(), got, want)
		}
	}
}
