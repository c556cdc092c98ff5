package console

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

func caseRecommending(action *api.Action) answers {
	a := stopPage()
	a["/cases/t-1"] = api.TriageCase{ID: "t-1", Title: "m is failing", Status: incident.CaseNew, Step: &api.Step{Action: action}}
	a["/requests"] = api.RequestList{}
	a["/incidents"] = `{}`
	a["/corrections"] = `{"id":"c-1"}`
	return a
}

// respondTo returns the headers of the console's response.
func (a answers) respondTo(t *testing.T, r *http.Request) http.Header {
	t.Helper()
	h, err := New(Config{API: a, Now: time.Now, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Header()
}

func TestCase_ShowsAnyAction(t *testing.T) {
	t.Parallel()
	for want, action := range map[string]*api.Action{
		`id="apply">Fail over to n<`:         words.Failover.With("m", "--to", "n"),
		`id="apply">Stop this agent<`:        words.Stop.With("--session", "s"),
		`id="apply">Block this API key<`:     words.Block.With("key=k-1"),
		`"/requests?who=k-1"`:                words.ListRequests.On("k-1"),
		`"/requests?org=a%26b"`:              words.ListRequests.With("--org", "a&b"),
		`"/related?like=r-1"`:                words.FindRelated.With("--like", "r-1"),
		`"/changes?model=m"`:                 words.ListChanges.With("--model", "m"),
		`"/agents?key=k-1"`:                  words.ListAgents.With("--key", "k-1"),
		`"/sources"`:                         words.ShowTraffic.With("--sources"),
		`"/corrections/c-1/restore"`:         words.Restore.On("c-1", "--preview"),
		`/actuators/a/disable?incident=i-1`:  words.DisableActuator.On("a", "--incident", "i-1"),
		`name="reason" value="no_action"`:    words.CloseCase.On("t-1", "no_action"),
		"View the case below":                words.ShowCase.On("t-1"),
		"<pre>andon pin m previous":          words.Pin.With("m", "previous"),
		"<pre>andon stop m --except key=k-1": words.Stop.With("m", "--except", "key=k-1"),
	} {
		says(t, caseRecommending(action).markup(t, "/triage/t-1"), want)
	}
}

func TestCase_StopsOnlyTheNamedSession(t *testing.T) {
	t.Parallel()
	for _, id := range []string{derivedSession, "<run&17>", "a,b", `"a"`, "--fallback", "--preview", "--", "org=globex", " a", "a\nb"} {
		agent := (&api.CaseAgent{ID: id, Org: "acme", Key: "k-1"}).Session()
		form := parseCorrectionLink(fillCorrectionForm(agent.StopAction()))
		got, ok := form.buildRequest()
		if !ok || !reflect.DeepEqual(got.Scope, agent.StopScope()) || got.Fallback != "" {
			t.Errorf("the stop of session %q becomes %+v", id, got)
		}
	}
}

func TestCase_AppliesOnlyWhatItShowed(t *testing.T) {
	t.Parallel()
	shown := words.Failover.With("m", "--to", "n")
	digest := regexp.MustCompile(`[0-9a-f]{64}`).FindString(caseRecommending(shown).markup(t, "/triage/t-1"))
	const outdated = "/triage/t-1?outdated=1"
	for now, want := range map[*api.Action]string{
		shown:                                 "/corrections/c-1?applied=c-1",
		words.Failover.With("m", "--to", "o"): outdated,
		words.Restore.On("c-1"):               outdated,
		nil:                                   outdated,
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/triage/t-1/confirm", strings.NewReader("once=1&digest="+digest))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		if got := caseRecommending(now).respondTo(t, r).Get("Location"); got != want {
			t.Errorf("while the case recommends %q, the form leads to %q, want %q", now.Command(), got, want)
		}
	}
}

func TestCase_OffersNoConfirmationWithoutPermissionOrPreview(t *testing.T) {
	t.Parallel()
	a := caseRecommending(words.Failover.With("m", "--to", "n"))
	delete(a, "/corrections/preview")
	page := a.markup(t, "/triage/t-1")
	says(t, page, "failover_fallback=n")
	saysNone(t, page, `id="apply"`)

	a = caseRecommending(words.Failover.With("m", "--to", "n"))
	a["/whoami"] = api.Operator{Name: "ann", Roles: []string{"viewer"}}
	page = a.markup(t, "/triage/t-1")
	says(t, page, "<b>Fail over to n</b>", "can do this")
	saysNone(t, page, `id="apply"`)
}

func TestNewCorrection_GuessesNoThreatForAnOutage(t *testing.T) {
	t.Parallel()
	page := caseRecommending(words.Failover.With("m", "--to", "n")).page(t, "/corrections/new?case=t-1&model=m")
	says(t, page, "Recommended: Fail over to n")
	saysNone(t, page, "Fill in")
}

func TestLogin_RepeatsOnlyALinkToACaseFromAnotherSite(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ site, next, want string }{
		{"cross-site", "/triage/t-1", "0; url=/triage/t-1"},
		{"same-origin", "/triage/t-1", ""},
		{"cross-site", "/corrections/new?do=stop&all=1", ""},
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/login?next="+url.QueryEscape(tc.next), nil)
		r.Header.Set("Sec-Fetch-Site", tc.site)
		if got := (answers{}).respondTo(t, r).Get("Refresh"); got != tc.want {
			t.Errorf("%+v: got %q", tc, got)
		}
	}
}
