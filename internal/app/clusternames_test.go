//go:build slow

package app

import (
	"fmt"
	"log/slog"
	"testing"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/postgres/pgtest"
)

// crash stops a member without letting it tell the database.
func (m *member) crash(link *pgtest.Proxy) {
	link.Cut()
	m.a.Stop(bounded(m.t))
	m.a = nil
}

func TestCluster_RefusesCopiedAddress(t *testing.T) {
	t.Parallel()
	database := pgtest.URL(t)
	leader, standby := newMember(t, database, "gw-1").start(), newMember(t, database, "gw-2").start()
	for _, original := range []*member{leader, standby} {
		copied := newMember(t, database, "gw-3")
		copied.cfg.Control.Advertise = original.a.node.self.Address
		copied.says(fmt.Sprint(copied.tryStart()), "has the same address", "control.advertise")
		copied.stop()
	}
	leader.awaitFleet(2)
}

func TestCluster_KeepsAddressAfterCrash(t *testing.T) {
	t.Parallel()
	database := pgtest.URL(t)
	link := pgtest.NewProxy(t, database)
	m := newMember(t, link.URL, "gw-1").start()
	m.cfg.Control.Advertise = m.a.node.self.Address
	for _, folder := range []string{m.cfg.Data, t.TempDir()} {
		m.crash(link)
		link.Restore()
		pgtest.Exec(t, database, "UPDATE andon_node SET seen = now()")
		m.cfg.Data = folder
		m.start().eventually("the node leads", m.leads)
	}
}

func TestCluster_ReportsCopiedGatewayName(t *testing.T) {
	t.Parallel()
	database := pgtest.URL(t)
	m := newMember(t, database, "gw-1").start()
	newMember(t, database, "gw-1").start()
	m.eventually("the duplicate is noticed", func() bool {
		var list api.PointList
		m.call("GET", "/points", "", &list)
		return len(list.Points) == 1 && list.Points[0].Duplicate
	})
	m.visitor(m.a.admits.Load().LocalLink(firstOperator, false)).opens("/gateways").reads("Duplicate name", "unique gateway.name")
	m.says(m.printed("gateways", "list"), "unique gateway.name")
}

func TestCluster_DescribesDeadLeader(t *testing.T) {
	t.Parallel()
	database := pgtest.URL(t)
	link := pgtest.NewProxy(t, database)
	old, next := newMember(t, link.URL, "gw-1").start(), newMember(t, database, "gw-2").start()
	next.awaitFleet(2)
	old.eventually("the gateways are in the audit log", func() bool {
		c := old.a.admits.Load()
		return core.Read(c.Core, func(s *state.State) bool {
			return len(s.Points) == 2
		})
	})
	link.Cut()
	pgtest.Exec(t, database, "UPDATE andon_lease SET until = now() + interval '1 hour'") // until the gateway is gone, too
	old.crash(link)
	pgtest.Exec(t, database, "UPDATE andon_node SET seen = now() + interval '1 hour'; UPDATE andon_lease SET until = now()")
	next.eventually("the standby leads", next.leads)
	var list api.PointList
	if next.call("GET", "/points", "", &list); len(list.Cluster.Nodes) != 1 || list.Points[0].Name != "gw-1" || list.Points[0].Credential != "local" {
		t.Errorf("%+v", list)
	}
	var requests api.RequestList
	next.call("GET", "/requests", "", &requests)
	next.says(fmt.Sprint(requests.Missing), "gw-1 the gateway has not connected")
}

func TestCluster_GatewayKnowsOnlyStandby(t *testing.T) {
	t.Parallel()
	database := pgtest.URL(t)
	leader, standby := newMember(t, database, "gw-1"), newMember(t, database, "gw-2")
	for _, m := range []*member{leader, standby} {
		c := &m.cfg.Control
		c.BusListen, c.TLS.Mode, c.BusTLS.Mode = "127.0.0.1:0", "auto", "auto"
		m.start()
	}
	var join struct {
		Token string `json:"token"`
	}
	s := &site{t: t, cfg: &standby.cfg, a: standby.a}
	s.ok("POST", "/join-tokens", `{"gateway":"remote"}`, &join)
	c := config.Default()
	c.Data, c.Gateway.Listen, c.Gateway.Admin = t.TempDir(), "127.0.0.1:0", "127.0.0.1:0"
	c.Gateway.Join, c.Gateway.Bus = join.Token, standby.a.server.URL()
	g, err := New(c, Gateway, slog.New(slog.NewTextHandler(&standby.log, nil)))
	standby.check(err)
	standby.check(g.Start(bounded(t)))
	defer s.stopGateway(g)
	standby.eventually("the gateway has a lease", g.gateway.HasLease)
}
