package console

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"andon/api"
)

// campaign returns a list that gw-1 has, gw-2 has in this state, and a silent gateway lacks.
func campaign(state string) api.List {
	return api.List{Name: "campaign", Dimension: "users", Entries: 12,
		Points: []api.ListPoint{{Name: "gw-1", State: "held"}, {Name: "gw-2", State: state}, {Name: "gw-3", State: "unknown", Stale: true}}}
}

func TestAListIsBlockedOnlyWithAKnownReach(t *testing.T) {
	none, some, all := int64(0), int64(40), api.Coverage{Points: 2, Answered: 2}
	for _, c := range []struct {
		state   string
		preview api.Preview
		says    string
		known   bool
	}{
		{"loading", api.Preview{Coverage: all, Requests: &none, Users: &none}, "not been loaded yet by gw-2.", false},
		{"old", api.Preview{Coverage: all, Requests: &some}, "not been loaded yet by gw-2.", false},
		{"unknown", api.Preview{Coverage: all, Requests: &some}, "not been loaded yet by gw-2.", false},
		{"held", api.Preview{}, "no gateway responded", false},
		{"held", api.Preview{Coverage: all, Users: &none}, "no recorded requests", false},
		{"held", api.Preview{Coverage: all, Requests: &none, Users: &none, Undecided: &some}, "40 requests could not be evaluated", false},
		{"held", api.Preview{Coverage: all, Requests: &none, Undecided: &none}, "Affected 0", true},
		{"held", api.Preview{Coverage: all, Requests: &some, Undecided: &some}, "Affected ≥ 40", true},
		{"held", api.Preview{Coverage: api.Coverage{Points: 2, Answered: 1}, Requests: &some}, "only 1 of 2 gateways", true},
	} {
		a := stopPage()
		a["/lists/campaign"], a["/corrections/preview"] = campaign(c.state), c.preview
		const path = "/related/block?list=campaign&reason=spam&incident=i-1"
		page := a.page(t, path)
		says(t, page, c.says)
		if on := strings.Contains(a.markup(t, path), `name="apply"`); on != c.known {
			t.Errorf("%s: the button is on: %v", c.says, on)
		}
		if !c.known {
			says(t, page, "impact of the list is unknown", "andon block --list campaign --incident i-1 --reason spam")
			if strings.Contains(page, "Affected 0") || strings.Contains(page, "Affected 40") {
				t.Errorf("the page has a number: %s", page)
			}
		}
	}
}

func TestANewListWaitsForGateways(t *testing.T) {
	a := answers{"/requests/like/list": api.LikeLists{Lists: []api.LikeList{{Name: "campaign"}}}, "/lists/campaign": campaign("loading")}
	reads := 0
	loads := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			if reads++; reads == 3 {
				a["/lists/campaign"] = campaign("held")
			}
		}
		a.ServeHTTP(w, r)
	})
	h, err := New(Config{API: loads, Now: time.Now, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/related?like=c-1", strings.NewReader("do=list&name=campaign&reason=spam"))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	h.ServeHTTP(w, r)
	if at := w.Header().Get("Location"); reads != 3 || at != "/related/block?list=campaign&reason=spam" {
		t.Errorf("after %d reads of the list, the form leads to %q", reads, at)
	}

	a["/lists/campaign"] = campaign("loading") // for ever: the wait has to end by itself
	awaitLists(&visit{site: &site{API: a}, r: r}, []string{"campaign"}, time.Millisecond)
}
