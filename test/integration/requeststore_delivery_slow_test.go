//go:build slow

package integration

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/clickhouse"
	"andon/internal/lib/clickhouse/clickhousetest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// storedSite is a site in virtual time with the real engine. The clock stands still while the engine works.
type storedSite struct {
	*deliverySite
	db     *clickhousetest.Database
	client *clickhouse.Client
}

// runStoredSite runs a test once its gateways have answered for the first time.
func runStoredSite(t *testing.T, gateways int, settings string, test func(*storedSite)) {
	t.Parallel()
	runSiteOn(t, clickhousetest.New(t), gateways, settings, test)
}

// runSiteOn is runStoredSite for a database that the test has prepared.
func runSiteOn(t *testing.T, db *clickhousetest.Database, gateways int, settings string, test func(*storedSite)) {
	bubble.Run(t, func(t *testing.T) {
		store, _ := url.Parse(db.URL)
		store.Host = serveClickHouse(t, db.Faults)
		client, err := clickhouse.New(clickhouse.Config{URL: store.String()}, bubble.Network(t))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		s := &storedSite{deliverySite: startDeliverySite(t, gateways, store.String(), settings), db: db, client: client}
		time.Sleep(2 * time.Second)
		test(s)
	})
}

// expectStored compares the number of records in ClickHouse after two more rounds.
func (s *storedSite) expectStored(want uint64) {
	s.t.Helper()
	time.Sleep(2500 * time.Millisecond)
	var got uint64
	err := s.client.Select(s.t.Context(), clickhouse.Query{SQL: "SELECT count() FROM requests FINAL"}, func(row *clickhouse.Row) error {
		got = row.Uint64()
		return nil
	})
	if err != nil || got != want {
		s.t.Errorf("ClickHouse has %d records (%v), want %d.", got, err, want)
	}
}

// expectGaps compares the gateways and the kinds of the gaps in a list of requests.
func (s *storedSite) expectGaps(want string) {
	s.t.Helper()
	list, err := ops.Do(s.t.Context(), s.Operator, ops.Call(ops.ListRequests).With("since", time.Now().Add(-time.Hour).Format(time.RFC3339)))
	got := ""
	for _, gap := range list.Missing {
		got += fmt.Sprint(gap.Gateway, " ", gap.Kind, ";")
	}
	if err != nil || got != want {
		s.t.Errorf("The gaps are %+v (%v), want %q.", list.Missing, err, want)
	}
}

func TestDelivery_OnlyAPodThatLeavesDuringAnOutageIsAGap(t *testing.T) {
	runStoredSite(t, 1, "", func(s *storedSite) {
		s.sendRequests(5)
		s.RemoveGateway("gateway-1")
		s.AddGateway()
		s.expectStored(5)
		s.expectGaps("")
		s.expectProblem("")

		s.db.Stop()
		s.sendRequests(3)
		s.ReplaceGateway("gateway-2")
		s.sendRequests(2)
		s.expectProblem("cannot reach ClickHouse")
		s.RestartControl()
		time.Sleep(10 * time.Second)
		s.db.Resume()
		s.expectStored(7)
		s.expectGaps("gateway-2 departed;")
		s.expectProblem("may lack request records of gateway-2 from between ")
	})
}

func TestDelivery_RefillsAnEmptiedDatabaseAndWaitsForAGrant(t *testing.T) {
	runStoredSite(t, 2, "", func(s *storedSite) {
		s.sendRequests(6)
		s.expectStored(6)
		s.db.Deny("INSERT")
		clickhousetest.Exec(s.t, s.client, "ALTER TABLE requests DROP PARTITION ALL", "ALTER TABLE deliveries DROP PARTITION ALL")
		s.expectStored(0)
		time.Sleep(3 * time.Second)
		s.expectProblem("a grant is missing")
		s.db.Resume()
		s.expectStored(6)
		s.expectProblem("")
	})
}

func TestDelivery_AnEmptiedDatabaseThatCannotBeRefilledIsAProblem(t *testing.T) {
	runStoredSite(t, 1, "", func(s *storedSite) {
		s.sendRequests(5)
		s.ReplaceGateway("gateway-1")
		s.sendRequests(2)
		s.expectStored(7)
		output, _ := s.RunCommand("stop", "sim-large", "--preview")
		if !strings.Contains(output, "requests that ClickHouse and 1 of 1 gateways recorded") {
			s.t.Errorf("The preview does not name its sources: %s", output)
		}
		clickhousetest.Exec(s.t, s.client, "ALTER TABLE requests DROP PARTITION ALL", "ALTER TABLE deliveries DROP PARTITION ALL")
		s.expectStored(2)
		s.expectProblem("has lost request records of gateway-1, because")
	})
}

func TestDelivery_ASlowGatewayDelaysNoOther(t *testing.T) {
	runStoredSite(t, 2, "", func(s *storedSite) {
		bubble.Hosts(s.t).Delay("gateway-2", apptest.ControlHost, 2*time.Second)
		s.sendRequests(6)
		s.expectStored(3)
		time.Sleep(4 * time.Second)
		s.expectStored(6)
		bubble.Hosts(s.t).Heal("gateway-2", apptest.ControlHost)
	})
}

func TestDelivery_NamesRecordsThatWereDeletedDuringAnOutage(t *testing.T) {
	runStoredSite(t, 1, "  record: {requests: 1024, disk: 0}", func(s *storedSite) {
		s.db.Stop()
		s.sendRequests(1024)
		s.db.Resume()
		s.expectStored(992)
		s.expectGaps("gateway-1 not_kept;")
		s.expectProblem("raise gateway.record.disk")
	})
}

func TestDelivery_AGatewayThatRecordsNothingDeliversNothing(t *testing.T) {
	runStoredSite(t, 1, "  record: {requests: 0}", func(s *storedSite) {
		s.sendRequests(3)
		s.RemoveGateway("gateway-1")
		s.expectStored(0)
		s.expectProblem("")
	})
}
