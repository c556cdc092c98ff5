//go:build unix

package control

import (
	"crypto/ed25519"
	"encoding/json/v2"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/actuator/driver"
	"andon/internal/domain/monitoring/advisory"
	"andon/internal/lib/bus"
	"andon/internal/lib/stix"
	"andon/ledger"
	"andon/order"
	"andon/plan"
	"andon/test/bench/years"
)

// large is an installation with 50 models, 100 gateways, 1,000 corrections in force and 10,000
// incidents, of which 500 are open.
type large struct {
	*world
	ahead atomic.Int64 // by how much its clock is put forward
}

// largeThings are what its pages are about.
var largeThings = map[string]string{
	"bundle": "x-1", "agent": "run-17",
	"model": "model-0", "org": "org-7", "gateway": "gw-7", "actuator": "lab", "request": "r-0a1b2c3d-1", "case": "t-9981", "incident": "i-9981",
	"notice": "n-1", "correction": "c-10900", "unratified": "c-11001", "approval": "a-2001", "decision": "d-2001", "run": "r-1001", "drill": "dr-1", "restoration": "rs-1", "mild": "t-9981",
}

func newLarge(b *testing.B) *large {
	const incidents, corrections = 10_000, 1000
	var models []string
	for i := range 50 {
		models = append(models, fmt.Sprintf("model-%d", i))
	}
	l := &large{}
	l.world = newWorld(b, func(c *core.Config) {
		c.Now = func() time.Time { return time.Now().Add(time.Duration(l.ahead.Load())) }
		withConsole(c)
		c.Actuators = []driver.Settings{{Name: "lab", Interval: time.Hour, Timeout: time.Hour,
			Command: driver.Command{Disable: []string{"true"}, Enable: []string{"true"}, Check: []string{"echo", "enabled"}}}}
		c.Notices.Enabled = true
		c.Lease, c.Models = 2*time.Hour, nil // the gateways send one heartbeat
		for _, name := range models {
			c.Models = append(c.Models, api.Model{Name: name})
		}
	})
	l.stop()
	l.dir = b.TempDir() // with an empty ledger
	log, err := ledger.OpenSQLite(filepath.Join(l.dir, "ledger.db"), l.noteKey)
	must(b, err)
	at := time.Now().Add(-time.Minute).UTC()
	must(b, years.Write(b.Context(), log, incidents, 40, at))
	entries := []ledger.Entry{{At: at, Type: "operator.created", Actor: years.Commander, // whom the plan needs
		Body: core.Body(map[string]any{"id": "op-103", "name": "cem", "role": "administrator", "token_sha256": strings.Repeat("03", 32)})}}
	for i := range corrections { // commands would take a minute
		c := correction.Correction{ID: fmt.Sprintf("c-%d", incidents+i+1), Kind: correction.Access, Params: correction.Params{Mode: "block"},
			Scope: correction.Scope{Orgs: []string{fmt.Sprintf("org-%d", i)}, Models: []string{models[i%len(models)]}}, Reason: "misuse", AppliedAt: at}
		entries = append(entries, ledger.Entry{At: at, Type: "correction.created", Actor: years.Commander, Body: core.Body(map[string]any{"correction": c})},
			ledger.Entry{At: at, Type: "effect.measured", Actor: "control", Body: core.Body(map[string]any{"revision": 2*incidents + i + 1, "corrections": []string{c.ID}, "time_to_effect_ms": 4})})
	}
	largeThings["change"] = fmt.Sprint("ch-", log.Size()+1) // the first of these corrections
	_, err = log.Append(b.Context(), log.Size(), entries...)
	must(b, err)
	must(b, log.Close())
	configure := l.config
	l.config = func(c *core.Config) { // History is on disk, as in production.
		configure(c)
		c.State, err = state.Open(b.Context(), c.Log, state.CacheOptions{Path: filepath.Join(l.dir, "cache", "state.db")})
		must(b, err)
	}
	l.start()
	cached := l.state
	b.Cleanup(func() { l.stop(); cached.Close() })
	l.token, err = l.c.ReplaceToken("cem")
	must(b, err)
	peerKey := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	l.applyPlan(examplePlan(b, func(p *plan.Plan) { p.Peers = []plan.Peer{{Name: "globex", Key: advisory.FormatPublicKey(peerKey)}} }), 0)
	warning := advisory.Advisory{Report: stix.NewID("report", "1"), Created: at, Title: "Prompt leak", TLP: "GREEN"}
	envelope, err := warning.Sign(peerKey)
	must(b, err)
	l.ok(201, "POST", "/peers/import", string(envelope), nil)
	l.key(`{"org":"org-7"}`)
	l.token, err = l.c.ReplaceToken("ann") // who leads the incidents
	must(b, err)
	l.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["model-9"]},"reason":"wrong doses"}`)
	l.ok(201, "POST", "/drills/results", `{"what":"backup","subject":"andon-data","checks":[{"name":"restored","passed":true}]}`, nil)
	l.ok(202, "POST", "/corrections/c-10001/lift", `{"reason":"a load test"}`, nil)
	l.ok(202, "POST", "/restorations", `{"corrections":["c-10002"],"reason":"the key was replaced"}`, nil)
	l.ok(201, "POST", "/decisions", `{"question":"Does the stop stay?","incident":"i-9981","within":"24h","options":[{"title":"lift it","lift":["c-11001"]}]}`, nil)
	l.ok(201, "POST", "/playbooks/misused-account/stop-gap", `{"incident":"i-9981","vars":{"key":"k-7"},"reason":"misuse"}`, nil)
	l.ok(201, "PUT", "/lists/campaign?dimension=users&reason=related", "alice\n", nil)
	l.ok(200, "POST", "/incidents/i-9981/regimes/eu-ai-act", `{"answer":"yes","reason":"a caller was harmed"}`, nil)
	l.ok(201, "POST", "/notices", `{"to":["operations-phone","leads-phone"],"incident":"i-9981","hold":true,"text":"Please call in."}`, nil)
	gateways := l.connect(100, models)
	gateways[0].reportSessions(order.SessionLink{Org: "org-7", ID: "run-17", Matched: "git"})
	l.catchUp()
	return l
}

// catchUp waits until the control plane has written what the history lacks: it asks all gateways for the
// exposure of each recent incident, and reminds of overdue reviews every five seconds, a thousand at a time.
// A real installation has done that over the years.
func (l *large) catchUp() {
	for size := uint64(0); size != l.c.Cfg.Log.Size(); {
		size = l.c.Cfg.Log.Size()
		time.Sleep(6 * time.Second)
	}
}

// connect adds gateways that have traffic for all models in every slot, from 20 orgs with 200 users.
func (w *world) connect(gateways int, models []string) (connected []*gate) {
	var answers sync.Map // by question: they are the same for all, so that the gateways cost little
	var beat order.Beat
	w.c.View(func(s *state.State) {
		beat = order.Beat{Protocol: order.Protocol, Boot: "boot-1", Nonce: "n", Revision: s.Revision, Head: s.Head, Models: models, Version: "test", Knows: &order.Knows{Identity: "keys"}}
		beat.Lists = map[string]order.ListHeld{}
		for name, l := range s.Lists {
			beat.Lists[name] = order.ListHeld{Digest: l.Digest}
		}
	})
	for i := range gateways {
		g := &gate{w: w, name: fmt.Sprintf("gw-%d", i+1)}
		var err error
		g.bus, err = w.server.Connect(g.name)
		must(w.t, err)
		w.t.Cleanup(g.bus.Close)
		for _, subject := range []string{order.SubjectTraffic, order.SubjectRequests, order.SubjectLive, order.SubjectPreviews, order.SubjectExplain} {
			var answer []byte // a subscription gets one message at a time
			_, err = g.bus.Subscribe(subject, func(m bus.Msg) {
				made, _ := answers.LoadOrStore(fmt.Sprint(i == 0, subject, string(m.Data)), sync.OnceValue(func() []byte { return core.Body(busyAnswer(w.t, m, models, i == 0)) }))
				rest := made.(func() []byte)()[len(`{"gateway":"`):]
				answer = append(append(answer[:0], `{"gateway":"`+g.name...), rest...)
				m.Respond(answer)
			})
			must(w.t, err)
		}
		must(w.t, g.bus.Flush(w.t.Context()))
		beat.Gateway = g.name
		g.beatWith(beat)
		connected = append(connected, g)
	}
	return connected
}

// busyUsage returns the sums of such a gateway, whose requests take from 0.2 to 20 seconds.
func busyUsage(ask *order.UsageAsk, models []string, orgs int) *order.RecordedUsage {
	names := map[string][]string{"": {""}, "model": models}
	for i := range orgs {
		names["org"], names["key"] = append(names["org"], fmt.Sprint("org-", i)), append(names["key"], fmt.Sprint("k-", i))
	}
	usage, sum := &order.RecordedUsage{}, order.UsageSum{Outcomes: []int64{100, 0, 0, 3, 0, 1, 0}, Input: 90_000, Output: 30_000, Cost: 0.7, Priced: 100}
	for i := range sum.Priced {
		sum.Latency.Add(200 * (i + 1))
	}
	for i := range min(len(names[ask.By])*ask.Slots, order.MaxUsageRows) {
		sum.Name, sum.Slot = names[ask.By][i/ask.Slots], i%ask.Slots
		usage.Rows = append(usage.Rows, sum)
		usage.Total.Merge(&sum)
	}
	return usage
}

// busyAnswer returns what such a gateway answers, without its name. Only the first one has the request
// that is asked for by its id.
func busyAnswer(tb testing.TB, m bus.Msg, models []string, first bool) any {
	const orgs = 20
	now := time.Now().UTC()
	read := func(into any) {
		if err := json.Unmarshal(m.Data, into); err != nil {
			tb.Error(err)
		}
	}
	switch m.Subject {
	case order.SubjectTraffic:
		var ask order.TrafficAsk
		read(&ask)
		var a order.Traffic
		for i, name := range models {
			if ask.Model != "" && ask.Model != name {
				continue
			}
			t := order.ModelTraffic{Model: name}
			for slot := range ask.Slots {
				if t.Add(order.OutcomeServed, ask.Slots, slot, int64(100+slot+i)); i%5 == 2 {
					t.Add(order.OutcomeRefused, ask.Slots, slot, 3)
				}
			}
			a.Models = append(a.Models, t)
		}
		return a
	case order.SubjectRequests:
		var ask order.RequestsAsk
		read(&ask)
		if ask.Usage != nil {
			return order.Requests{Since: now.Add(-24 * time.Hour), Usage: busyUsage(ask.Usage, models, orgs)}
		}
		a, callers := order.Requests{Total: 100_000, Distinct: orgs}, orgs
		if strings.HasPrefix(ask.Who, "r-") {
			if !first {
				return order.Requests{}
			}
			a, ask.Limit, callers = order.Requests{Total: 1, Distinct: 1}, 1, 1
		}
		for i := range ask.Limit {
			a.Requests = append(a.Requests, order.RecordedRequest{ID: fmt.Sprintf("r-0a1b2c3d-%d", i+1), At: now.Add(-time.Duration(i) * time.Second), Model: models[0], Org: "org-7", Key: "k-7",
				User: "00112233445566aa", Outcome: order.OutcomeRefused, Status: 403, Corrections: []string{"c-10001"}})
		}
		for i := range callers {
			a.Callers = append(a.Callers, order.RequestCaller{Org: fmt.Sprintf("org-%d", i), Key: fmt.Sprintf("k-%d", i), Requests: 5000, NotServed: 10, Last: now})
		}
		return a
	case order.SubjectPreviews:
		var ask order.PreviewsAsk
		read(&ask)
		return ask.Answer("", func(one []byte) (*order.Preview, error) {
			return new(busyAnswer(tb, bus.Msg{Subject: order.SubjectLive, Data: one}, models, first).(order.Preview)), nil
		})
	case order.SubjectLive:
		var c correction.Correction
		read(&c)
		a, reached := order.Preview{Recorded: 100_000, Since: now.Add(-time.Hour), Until: now}, orgs
		if len(c.Scope.Orgs) > 0 {
			reached = 1
		}
		for i := range reached {
			r := order.Reach{Name: fmt.Sprintf("org-%d", i), Requests: 100, Of: 5000}
			a.ByOrg, a.ByKey = append(a.ByOrg, r), append(a.ByKey, order.Reach{Name: fmt.Sprintf("k-%d", i), Org: r.Name, Requests: r.Requests, Of: r.Of})
			a.Requests, a.Reached, a.Refused = a.Requests+r.Requests, a.Reached+r.Requests, a.Refused+r.Requests
			a.Orgs.Add(uint64(i))
			a.Keys.Add(uint64(i))
			for user := range 10 {
				a.Users.Add(uint64(10*i + user))
			}
		}
		a.Models = []order.Reach{{Name: models[0], Requests: a.Requests, Of: 2000}}
		return a
	}
	return order.Decision{}
}
