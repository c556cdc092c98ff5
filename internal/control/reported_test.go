package control

import (
	"database/sql"
	"encoding/json/v2"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/lib/bus"
	"andon/internal/lib/testx/bubble"
	"andon/order"
	"andon/plan"
)

// A model's on_stale setting is only stated if it holds for every gateway that serves the model.
func TestWhatAModelDoesIfCutOff(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		one, two := w.gate("gw-1", true), w.gate("gw-2", true)
		for _, c := range []struct{ one, two, want string }{{"refuse", "refuse", "refuse"}, {"refuse", "hold", "mixed"}, {"refuse", "", ""}, {"", "hold", ""}} {
			one.beatNames(order.ModelNames{Name: "sim-large", OnStale: c.one})
			two.beatNames(order.ModelNames{Name: "sim-large", OnStale: c.two}, order.ModelNames{Name: "sim-small", OnStale: "fallback"})
			var list api.ModelList
			if w.ok(200, "GET", "/models", "", &list); list.Models[0].OnStale != c.want || list.Models[1].OnStale != "fallback" {
				t.Errorf("%v: %s", c, jsonText(list))
			}
		}
	})
}

// The calls of the last minute leave out, and count, gateways whose report is old or lacks them.
func TestHitsOfTheLastMinuteAreRecent(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		id := w.create(stopLarge).ID
		for i, lastMinute := range []*int64{new(int64(5)), new(int64(7)), nil} {
			g := w.gate(fmt.Sprint("gw-", i), true)
			g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Started: w.clock.Now(), Hits: map[string]order.Hits{id: {Calls: 100, LastMinute: lastMinute}}})
		}
		if h := w.get(id).Hits; h.Calls != 300 || h.LastMinute == nil || *h.LastMinute != 12 || h.Unheard != 1 {
			t.Error(jsonText(h))
		}
		w.clock.advance(time.Minute)
		if h := w.get(id).Hits; h.Calls != 300 || h.LastMinute != nil || h.Unheard != 3 {
			t.Error("a minute after the last heartbeats:", jsonText(h))
		}
	})
}

// Gateways get one question for all proposals, unless one of them runs an earlier release. The previews
// are the same, and name the dependent systems that get their fallback first.
func TestProposalsArePreviewedInOneQuestion(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.rules(house, func(p *plan.Plan) { p.Dependants[0].HoldDown = true })
		g := w.gate("gw-1", true)
		preview := func(data []byte) (*order.Preview, error) {
			c, err := correction.Parse(data)
			if err != nil {
				return nil, err
			}
			n := int64(10*len(c.Kind) + c.Level())
			return &order.Preview{Gateway: g.name, Recorded: 1000, Requests: n, Reached: n, ByKey: []order.Reach{{Name: "k-1", Requests: n, Of: 1000}}}, nil
		}
		var questions atomic.Int64
		for subject, answer := range map[string]func([]byte) (any, error){
			order.SubjectLive: func(data []byte) (any, error) { return preview(data) },
			order.SubjectPreviews: func(data []byte) (any, error) {
				var ask order.PreviewsAsk
				err := json.Unmarshal(data, &ask)
				return ask.Answer(g.name, preview), err
			},
		} {
			_, err := g.bus.Subscribe(subject, func(m bus.Msg) {
				questions.Add(1)
				a, err := answer(m.Data)
				if err != nil {
					t.Error(err)
				}
				m.Respond(core.Body(a))
			})
			must(t, err)
		}
		must(t, g.bus.Flush(t.Context()))
		ask := func(brief bool) (out []api.Preview, asked int) {
			g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Knows: &order.Knows{}})
			var list api.ProposalList
			w.ok(200, "POST", "/proposals", fmt.Sprintf(`{"threat":"unknown","scope":{"models":["sim-large"]},"brief":%t}`, brief), &list)
			for _, p := range list.Proposals {
				out = append(out, *p.Preview)
			}
			return out, int(questions.Swap(0))
		}
		together, one := ask(false)
		if one != 1 || len(together) < 2 || len(together[0].Dependants) != 1 {
			t.Errorf("%d questions: %s", one, jsonText(together))
		}
		if !slices.ContainsFunc(together, func(p api.Preview) bool { return len(p.HoldDown) == 1 }) {
			t.Error("no preview names the dependent system:", jsonText(together))
		}
		if brief, _ := ask(true); brief[0].Dependants != nil || *brief[0].Requests != *together[0].Requests {
			t.Error(jsonText(brief))
		}
	})
}

func TestTheControlPlaneVerifiesItsLedger(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		file := filepath.Join(w.dir, "ledger.db")
		w.stop()
		w.cached = false // the test damages the ledger, which can then not be replayed
		w.config = func(c *core.Config) { c.LedgerFile, c.LedgerKey = file, w.vkey }
		w.start()
		w.create(stopLarge)
		verify := func() *api.LedgerVerdict {
			var v api.LedgerVerification
			if w.ok(200, "POST", "/ledger/verification", "", &v); v.Running == nil && v.Last == nil {
				t.Fatal("nothing was started")
			}
			w.eventually(func() bool {
				v = api.LedgerVerification{}
				w.ok(200, "GET", "/ledger/verification", "", &v)
				return v.Running == nil
			})
			return v.Last
		}
		if found := verify(); !found.Sound || found.Entries < 2 {
			t.Fatal(jsonText(found))
		}
		db, err := sql.Open("sqlite", file+"?_pragma=busy_timeout(30000)")
		must(t, err)
		defer db.Close()
		_, err = db.Exec(`UPDATE entry SET leaf = CAST(leaf || ' ' AS BLOB) WHERE seq = 1`)
		must(t, err)
		if found := verify(); found.Sound || found.FirstBad == nil || *found.FirstBad != 1 {
			t.Fatal(jsonText(found))
		}
		if !w.needsAttention("audit log failed its integrity check") {
			t.Error("the status does not mention the damage")
		}
	})
}

func TestLedger_OldDamageRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		file := filepath.Join(w.dir, "ledger.db")
		w.appendHistory(140) // more entries than the background check reads at once
		db, err := sql.Open("sqlite", file)
		must(t, err)
		_, err = db.Exec(`UPDATE entry SET leaf = CAST(replace(leaf, '"u-100"', '"u-999"') AS BLOB)`)
		must(t, errors.Join(err, db.Close()))
		w.config = func(c *core.Config) { c.LedgerFile, c.LedgerKey = file, w.vkey }
		w.start()
		w.eventually(func() bool {
			return strings.Contains(w.logs.String(), "ALARM: the audit log failed its integrity check")
		})
		if !strings.Contains(w.logs.String(), "audit log entries 500 to") {
			t.Error("the check did not accept the sound entries before the damage")
		}
	})
}

// A list of requests is only shared with those who allow that, and for as long as they do.
func TestListsOfRequestsAreSharedOnRequest(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		g := w.gate("gw-1", true)
		var asked atomic.Int64
		_, err := g.bus.Subscribe(order.SubjectRequests, func(m bus.Msg) { m.Respond(core.Body(order.Requests{Gateway: g.name, Total: asked.Add(1)})) })
		must(t, err)
		must(t, g.bus.Flush(t.Context()))
		g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Knows: &order.Knows{}})
		for _, step := range []struct {
			after time.Duration
			query string
			want  int64
		}{{0, "max_age=3", 1}, {2 * time.Second, "max_age=3", 1}, {0, "", 2}, {0, "max_age=3&org=acme", 3}, {time.Second, "max_age=3", 4}} {
			w.clock.advance(step.after)
			var list api.RequestList
			if w.ok(200, "GET", "/requests?"+step.query, "", &list); list.Total != step.want {
				t.Errorf("%+v: answer %d", step, list.Total)
			}
		}
	})
}

func TestHitsOutlastALift(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		g, started := w.gate("gw-1", true), w.clock.Now()
		id := w.create(stopLarge).ID
		report := func(hits map[string]order.Hits) {
			g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Started: started, Hits: hits})
		}
		report(map[string]order.Hits{id: {Calls: 5}})
		w.ok(200, "POST", "/corrections/"+id+"/lift", `{"reason":"r"}`, nil)
		for _, hits := range []map[string]order.Hits{{id: {Calls: 7}}, nil, nil} {
			report(hits)
			if h := w.get(id).Hits; h == nil || h.Calls != 7 || h.Partial {
				t.Errorf("after %v: %s", hits, jsonText(h))
			}
		}
	})
}
