//go:build slow

package app

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/lib/credential"
	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/testx"
	"andon/plan"
)

const failoverPlan = `  - {name: early, channels: [{kind: webhook, address: "%[1]s/early"}]}
  - {name: late, channels: [{kind: webhook, address: "%[1]s/late"}]}
triggers:
  - {name: one, signal: filter.matched, count: 1, window: 1h, per: key, severity: 3, owner: operations}
  - {name: four, signal: filter.matched, count: 4, window: 1h, per: key, severity: 3, owner: operations}
playbooks:
  - name: two-blocks
    owner: operations
    exit: [done]
    steps:
      - {name: first, correction: {kind: access, params: {mode: block}, scope: {users: [u-1]}, reason: test}}
      - {name: pause, wait: 3s}
      - {name: second, correction: {kind: access, params: {mode: block}, scope: {users: [u-2]}, reason: test}}
`

func (m *member) countFirings() (fired string) {
	var list api.TriggerList
	m.call("GET", "/triggers", "", &list)
	for _, t := range list.Triggers {
		if t.Name == "one" || t.Name == "four" {
			fired += fmt.Sprint(t.Fired)
		}
	}
	return fired
}

// The leader loses its database without warning, so it can save nothing.
func TestCluster_WorkContinuesOnceAfterFailover(t *testing.T) {
	t.Parallel()
	var early, late, refused atomic.Int64
	var open atomic.Bool
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/early":
			early.Add(1)
		case open.Load():
			late.Add(1)
		default:
			refused.Add(1)
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(receiver.Close)
	database := pgtest.URL(t)
	link := pgtest.NewProxy(t, database)
	old, next := newMember(t, link.URL, "gw-1").start(), newMember(t, database, "gw-2").start()
	next.awaitFleet(2)
	p, err := plan.Load(fstest.MapFS{"plan.yaml": {Data: fmt.Appendf(nil, audiencePlan+failoverPlan, receiver.URL)}})
	next.check(err)
	raw, _ := p.Canonical()
	next.call("POST", "/plan", `{"plan":`+string(raw)+`,"replaces":0,"reason":"test"}`, nil)
	next.call("POST", "/incidents", `{"title":"a test","severity":"SEV-3"}`, nil)
	next.call("POST", "/notices", `{"to":["early","late"],"text":"We are investigating.","incident":"i-1"}`, nil)
	key := next.createKey()
	next.stopModel("sim-large")
	next.call("POST", "/corrections", `{"kind":"capability","params":{"filter":{"direction":"input","detector":"patterns","patterns":["hello"],"action":"block"}},"scope":{"models":["sim-small"]},"reason":"test"}`, nil)
	next.awaitFleet(2)
	next.chat(key, "sim-small")
	next.eventually("the first trigger fires", func() bool { return next.countFirings() == "10" })
	next.eventually("one delivery is recorded, and the other has failed", func() bool {
		var notice api.Notice
		next.call("GET", "/notices/n-1", "", &notice)
		return refused.Load() > 0 && notice.Deliveries[0].State == "sent"
	})
	next.call("POST", "/restorations", `{"corrections":["c-1"],"reason":"fixed","steps":[{"share":1,"soak":"1s","samples":3}]}`, nil)
	next.call("POST", "/runs", `{"playbook":"two-blocks","reason":"test","incident":"i-1"}`, nil)

	link.Cut()
	next.eventually("the standby leads", next.leads)
	open.Store(true)
	for range 3 {
		next.chat(key, "sim-small")
	}
	next.eventually("the second trigger counts signals from both terms", func() bool { return next.countFirings() == "11" })
	next.eventually("the notice arrives", func() bool { return late.Load() > 0 })
	var list api.CorrectionList
	next.eventually("the restoration and the run finish", func() bool {
		next.chat(key, "sim-large")
		list = api.CorrectionList{}
		next.call("GET", "/corrections", "", &list)
		return len(list.Corrections) >= 4 && list.Corrections[0].State == "lifted"
	})
	if len(list.Corrections) != 4 || early.Load() != 1 || late.Load() != 1 || next.countFirings() != "11" {
		t.Errorf("%d corrections, %d and %d messages, firings %s", len(list.Corrections), early.Load(), late.Load(), next.countFirings())
	}
	// Even without its database, the deposed node forwards commands, and its gateway obeys them.
	old.awaitStatus(key, "sim-large", 200)
	old.stopModel("sim-large")
	old.awaitStatus(key, "sim-large", 503)
}

func TestCluster_GatewayStartsWithoutDatabase(t *testing.T) {
	t.Parallel()
	link := pgtest.NewProxy(t, pgtest.URL(t))
	m := newMember(t, link.URL, "gw-1").start()
	key, pseudonyms := m.createKey(), m.a.pseudonyms
	m.stopModel("sim-large")
	m.awaitStatus(key, "sim-large", 503)
	m.stop()
	link.Cut()
	m.start().expect("the stop", 503, key, "sim-large")
	m.expect("another model", 200, key, "sim-small")
	if status, _, _ := m.do("GET", m.a.ControlURL()+"/healthz", "", ""); status != 503 || pseudonyms.Of("u-1") != m.a.pseudonyms.Of("u-1") {
		t.Errorf("the health is %d, or the pseudonyms have changed", status)
	}
	_, _, problem := m.do("GET", m.a.ControlURL()+"/api/v1/cluster", "", "")
	if m.says(problem, "no_leader", "cannot reach its database", "andon emergency"); strings.Contains(problem, "127.0.0.1") {
		t.Error("the error reveals the database:", problem)
	}
	link.Restore()
	m.eventually("the node leads", m.leads)
	m.stopModel("sim-small")
	m.awaitStatus(key, "sim-small", 503)
}

func TestCluster_RefusesWrongData(t *testing.T) {
	t.Parallel()
	m, other := newMember(t, pgtest.URL(t), "gw-1").start(), newMember(t, pgtest.URL(t), "gw-1").start()
	m.createKey()
	m.stop()
	empty, good, sqlite := pgtest.URL(t), m.cfg, t.TempDir()
	m.check(os.WriteFile(config.LayoutOf(sqlite).Ledger(), nil, 0o600))
	for want, change := range map[string]func(){
		"is empty":                            func() { m.cfg.Control.Store = empty },
		"which contains another installation": func() { m.cfg.Control.Store = other.cfg.Control.Store },
		"store_key":                           func() { m.cfg.Control.StoreKey += "x" },
		"stored in PostgreSQL":                func() { m.cfg.Control.Store = "sqlite" },
		"andon ledger migrate":                func() { m.cfg.Control.Store, m.cfg.Data = empty, sqlite },
		"its own data folder":                 func() { m.cfg = other.cfg },
		"control.ledger_key":                  func() { m.cfg = other.cfg; m.cfg.Data, m.cfg.Control.Origin = t.TempDir(), "example.com" },
	} {
		change()
		m.says(fmt.Sprint(m.tryStart()), want)
		m.stop()
		m.cfg = good
	}
	if tables := pgtest.Exec(t, empty, "SELECT count(*) FROM pg_tables WHERE tablename LIKE 'andon%'"); tables != "0" {
		t.Errorf("the empty database has %s tables", tables)
	}
	m.start()
}

// snapshotDatabase returns a function that takes a database back to its current content.
func snapshotDatabase(t *testing.T, database string) (rollBack func()) {
	var save, load string
	for table := range strings.FieldsSeq("lease lane checkpoint entry hash body personal cosigned file piece") {
		save += fmt.Sprintf("CREATE TABLE old_%s AS TABLE andon_%[1]s;", table)
		load += fmt.Sprintf("DELETE FROM andon_%s; INSERT INTO andon_%[1]s TABLE old_%[1]s;", table)
	}
	pgtest.Exec(t, database, "BEGIN ISOLATION LEVEL REPEATABLE READ;"+save+"UPDATE old_lease SET until = 'epoch'; COMMIT")
	return func() { pgtest.Exec(t, database, load) }
}

func TestCluster_DatabaseLosesEntries(t *testing.T) {
	t.Parallel()
	for _, witness := range []string{"running", "leader", "standby"} { // what the node that knows better is
		t.Run(witness, func(t *testing.T) {
			t.Parallel()
			database := pgtest.URL(t)
			first, m := newMember(t, database, "gw-1").start(), newMember(t, database, "gw-2").start()
			var token struct {
				ID    string `json:"id"`
				Token string `json:"token"`
			}
			m.call("POST", "/tokens", `{"name":"script","roles":["viewer"],"scopes":["point.read"],"expires_in":"1h"}`, &token)
			tryToken := func() int { got, _, _ := m.do("GET", m.a.ControlURL()+"/api/v1/cluster", token.Token, ""); return got }
			key := m.createKey()
			if got := tryToken(); got != 200 {
				t.Fatal(got)
			}
			rollBack := snapshotDatabase(t, database)
			m.stopModel("sim-large")
			m.awaitStatus(key, "sim-large", 503)
			m.call("DELETE", "/tokens/"+token.ID+"?reason=leaked", "", nil)
			m.eventually("the standby has the revocation", func() bool {
				ours, _ := os.ReadFile(m.cfg.ErasuresFile())
				revocations, _ := os.ReadFile(m.cfg.RevocationsFile())
				return len(ours) > 0 && strings.Count(string(revocations), "\n") >= 2 && m.a.node.revision.Load() == first.a.admits.Load().RevisionNow()
			})
			if witness == "running" {
				rollBack()
			} else {
				m.stop()
				first.stop()
				rollBack()
				if witness == "standby" {
					newMember(t, database, "gw-3").start()
				}
				m.cfg.Gateway.Name = "gw-4" // No gateway knows what was lost.
				m.start()
			}
			m.eventually("the alarm and the restore are in the audit log", func() bool {
				return m.log.says(lossAlarm) && pgtest.Exec(t, database, `SELECT count(*) >= 2 FROM
					(SELECT leaf FROM andon_entry UNION ALL SELECT data FROM andon_body) AS x WHERE position('the database lacks' IN leaf) > 0`) == "t"
			})
			m.eventually("the token is revoked again", func() bool { return tryToken() == 401 })
			if witness == "running" {
				m.awaitFleet(2)
				m.expect("the lost stop", 503, key, "sim-large")
			}
		})
	}
}

func TestCluster_GatewayJoinsThroughStandbyWithTLS(t *testing.T) {
	t.Parallel()
	database := pgtest.URL(t)
	var sites []*site
	for range 2 {
		m := newMember(t, database, fmt.Sprint("gw-", len(sites)))
		c := &m.cfg.Control
		c.BusListen, c.TLS.Mode, c.BusTLS.Mode = "127.0.0.1:0", "auto", "auto"
		sites = append(sites, &site{t: t, cfg: &m.cfg, a: m.start().a})
	}
	standby := sites[1]
	g := standby.gateway("remote", t.TempDir(), true, io.Discard)
	defer standby.stopGateway(g)
	if err := g.renew(bounded(t)); err != nil { // needs the client certificate
		t.Fatal(err)
	}
	for _, s := range sites {
		testx.WaitFor(t, "the gateways follow the leader", func() bool {
			leader := s.a.admits.Load()
			if leader == nil {
				return false
			}
			remote, _, _ := leader.Synced("remote")
			beside, _, _ := leader.Synced("gw-1")
			known, _ := os.ReadFile(g.cfg.Layout().Gateway("remote") + "/cluster.json")
			return remote && beside && strings.Contains(string(known), standby.a.server.Addr())
		})
		sites[0].stopGateway(sites[0].a)
	}
	stranger := newSite(t)
	conn, err := (&tls.Dialer{Config: standby.a.node.configurePeerTLS("127.0.0.1")}).DialContext(bounded(t), "tcp", stranger.a.control.Addr())
	if !errors.Is(err, credential.ErrAuthority) {
		t.Errorf("a node accepts the certificate of another installation: %v, %v", conn, err)
	}
}

// BenchmarkPlannedRestart sends commands to the standby, one after the other, while the leader shuts down.
func BenchmarkPlannedRestart(b *testing.B) {
	database := pgtest.URL(b)
	leader, standby := newMember(b, database, "gw-1").start(), newMember(b, database, "gw-2").start()
	var pauses []time.Duration
	for b.Loop() {
		standby.awaitFleet(2)
		stopped := make(chan error, 1)
		go func() { stopped <- leader.a.Stop(bounded(b)) }()
		var longest time.Duration
		for done := false; !done; {
			done = len(stopped) > 0
			began := time.Now()
			standby.call("POST", "/keys", `{"org":"acme"}`, nil)
			longest = max(longest, time.Since(began))
		}
		leader.check(<-stopped)
		pauses = append(pauses, longest)
		leader, standby = standby, leader.start()
	}
	slices.Sort(pauses)
	b.ReportMetric(float64(pauses[len(pauses)/2].Milliseconds()), "median-pause-ms")
	b.ReportMetric(float64(slices.Max(pauses).Milliseconds()), "max-pause-ms")
}
