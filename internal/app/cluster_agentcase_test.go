//go:build slow

package app

import (
	"fmt"
	"net/http"
	"testing"

	"andon/api"
	"andon/internal/lib/postgres/pgtest"
)

func TestCluster_AnAgentKeepsItsCaseAfterAFailover(t *testing.T) {
	t.Parallel()
	database := pgtest.URL(t)
	leader := newMember(t, database, "gw-1").start()
	standby := newMember(t, database, "gw-2").start()
	standby.awaitFleet(2)
	key := standby.createKey()
	standby.awaitFleet(2)
	dropTable := func(m *member) {
		const prompt = `sim: tool=run_sql args="{\"sql\":\"DROP TABLE users\"}"`
		body := fmt.Sprintf(`{"model":"sim-large","messages":[{"role":"user","content":%q}],"tools":[{"type":"function","function":{"name":"run_sql"}}]}`, prompt)
		m.eventually("the agent gets its call", func() bool {
			status, _, _ := m.do(http.MethodPost, m.a.GatewayURL()+"/v1/chat/completions", key, body, "Andon-Session", "run-17")
			return status == http.StatusOK
		})
	}
	awaitSignals := func(count int) (list api.TriageCaseList) {
		standby.eventually(fmt.Sprint("the newest case has ", count, " signals"), func() bool {
			list = api.TriageCaseList{}
			standby.call("GET", "/cases", "", &list)
			return len(list.Cases) > 1 || len(list.Cases) == 1 && list.Cases[0].Count >= count
		})
		return list
	}
	dropTable(leader)
	awaitSignals(1)

	leader.stop()
	standby.awaitFleet(1)
	dropTable(standby)
	cases := awaitSignals(2).Cases
	if len(cases) != 1 || cases[0].Count != 2 || len(cases[0].Agents) != 1 || cases[0].Agents[0].ID != "run-17" {
		t.Errorf("want one case with two signals about run-17, but got %+v", cases)
	}
}
