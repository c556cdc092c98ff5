package sessions

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/lib/store"
	"andon/order"
)

var start = time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)

// linksOf reads links such as "acme child parent". Ids that begin with resp_ are responses.
func linksOf(texts ...string) (links []order.SessionLink) {
	for _, text := range texts {
		f := append(strings.Fields(text), "")
		links = append(links, order.SessionLink{Org: f[0], ID: f[1], Parent: f[2], Response: strings.HasPrefix(f[1], "resp_")})
	}
	return links
}

func graphOf(texts ...string) *graph {
	g := newGraph(MaxKept)
	for _, l := range linksOf(texts...) {
		g.add(&l, start)
	}
	return g
}

func below(g *graph, id string) string {
	add, _ := g.unreached(&correction.Correction{Scope: correction.Scope{Sessions: []string{id}}})
	return fmt.Sprint(add)
}

var family = []string{"acme c b", "acme b a", "acme resp_1 c", "acme c resp_1", "acme fork resp_1", "acme a c", "acme other", "globex other a"}

func TestDescendantsStayWithinAnOrgAndNeverLeadUp(t *testing.T) {
	g := graphOf(family...)
	for id, want := range map[string]string{
		"a": "[{acme b} {acme c} {acme fork} {globex other} {acme resp_1}]", "c": "[{acme fork} {acme resp_1}]", "resp_1": "[{acme fork}]", "none": "[]",
	} {
		if got := below(g, id); got != want {
			t.Errorf("below %s: %s, want %s", id, got, want)
		}
	}
	var shown []string
	v, _ := tree(g.named(&correction.Scope{Sessions: []string{"a"}, Orgs: []string{"acme"}}))
	for _, s := range v.Sessions {
		shown = append(shown, fmt.Sprintf("%d %s %d %d", s.Depth, s.ID, s.Started, s.Responses))
	}
	if want := []string{"0 a 3 1", "1 b 2 1", "2 c 1 1", "3 fork 0 0"}; !slices.Equal(shown, want) {
		t.Errorf("tree %q, want %q", shown, want)
	}
}

func TestInventedSessionsDisplaceOnlyThoseOfTheirOrg(t *testing.T) {
	g := graphOf("acme b a")
	g.most = 64
	for i := range 1000 {
		g.add(&order.SessionLink{Org: "globex", ID: strconv.Itoa(i), Parent: "p" + strconv.Itoa(i)}, start.Add(time.Duration(i+1)*time.Second))
	}
	if got := below(g, "a"); got != "[{acme b}]" || len(g.nodes) > g.most+1 || len(g.byID) != len(g.nodes) {
		t.Errorf("below a: %s; %d nodes, %d ids", got, len(g.nodes), len(g.byID))
	}
	if g.expire(new(sync.Mutex), start.Add(time.Second)); below(g, "a") != "[]" {
		t.Error("an old session is kept")
	}
}

func TestGraphSurvivesRestarts(t *testing.T) {
	f, links := file{files: store.Dir(t.TempDir())}, linksOf(family...)
	again := func() *graph {
		g := newGraph(MaxKept)
		if err := f.read(g); err != nil {
			t.Fatal(err)
		}
		if got, want := below(g, "a"), below(graphOf(family...), "a"); got != want {
			t.Fatalf("below a: %s, want %s", got, want)
		}
		return g
	}
	if err := os.WriteFile(store.Locate(f.files, fileName), []byte(`{"id":"cut sho`), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := f.add(links, start); err != nil {
		t.Fatal(err)
	}
	if err := f.replace(again().lines(new(sync.Mutex))); err != nil {
		t.Fatal(err)
	}
	again()
}

// A stopped session that starts others without end causes a bounded number of entries.
func TestEntriesOfACorrectionAreBounded(t *testing.T) {
	for _, each := range []int{1, 100} {
		c := &Service{graph: graphOf("acme a")}
		r := state.Record{ID: "c-1", Scope: correction.Scope{Sessions: []string{"a"}}}
		now := start
		for i := range 1200 / min(each, 8) {
			now = now.Add(pace / 4)
			for k := range each {
				c.graph.add(&order.SessionLink{Org: "acme", ID: fmt.Sprint(i, k), Parent: "a"}, now)
			}
			for _, b := range c.additions([]state.Record{r}, now) {
				if len(r.History) >= quickEntries && now.Sub(r.Changed) < pace {
					t.Fatalf("entry %d comes after %v", len(r.History), now.Sub(r.Changed))
				}
				r.Reached, r.ReachedMore, r.Changed = append(r.Reached, b.Sessions...), b.More, now
				r.History = append(r.History, api.Change{Action: "reached"})
			}
		}
		if len(r.History) > MaxEntries || len(r.Reached) > correction.MaxReached || !r.ReachedMore {
			t.Errorf("%d at a time: %d entries, %d sessions, more: %v", each, len(r.History), len(r.Reached), r.ReachedMore)
		}
	}
}
