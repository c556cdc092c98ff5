//go:build slow

package integration

import (
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/record/warehouse"
	"andon/internal/lib/clickhouse"
	"andon/internal/lib/clickhouse/clickhousetest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

const severalServers = "the two do not replicate them"

// leaveToClickHouse sends requests of a user, and replaces the gateway, so that only ClickHouse has their records.
func (s *storedSite) leaveToClickHouse(count int) {
	for range count {
		response, err := s.SendRequest(s.t.Context(), s.key, "/v1/chat/completions",
			`{"model":"sim-large","user":"u-17","messages":[{"role":"user","content":"sim: tokens=1"}]}`)
		if err != nil {
			s.t.Fatal(err)
		}
		io.Copy(io.Discard, response.Body)
		response.Body.Close()
		time.Sleep(time.Millisecond)
	}
	time.Sleep(3 * time.Second)
	s.ReplaceGateway(s.ListGateways()[0])
	time.Sleep(15 * time.Second)
}

// expectExport checks that an export has all requests, or else that it fails with a text.
func (s *storedSite) expectExport(all int, gap string) {
	s.t.Helper()
	name := filepath.Join(s.t.TempDir(), "requests.jsonl")
	output, code := s.RunCommand("requests", "export", "--since", "1h", name)
	data, _ := os.ReadFile(name)
	got := strings.Count(string(data), `"org":"acme"`)
	if gap == "" && (code != 0 || got != all) || gap != "" && (code == 0 || !strings.Contains(strings.Join(strings.Fields(output), " "), gap)) {
		s.t.Errorf("The export has %d of %d requests and exits with %d, want the gap %q:\n%s", got, all, code, gap, output)
	}
}

// eraseUser reports whether Andon says that it has erased the user.
func (s *storedSite) eraseUser() bool {
	const password = "correct horse battery staple"
	ops.Do(s.t.Context(), s.Operator, ops.Send(ops.SetPassword, api.NewPassword{Password: password}))
	ops.Do(s.t.Context(), s.Operator, ops.Send(ops.StepUp, api.StepUp{Password: password}))
	output, _ := s.RunCommand("ledger", "retention", "erase-user", "u-17", "--reason", "test")
	isErased := strings.Contains(output, "Erased")
	if !isErased && !strings.Contains(output, "is not complete") {
		s.t.Fatalf("The erasure has failed: %s", output)
	}
	return isErased
}

// connectAs returns a client of the site's ClickHouse with another user.
func (s *storedSite) connectAs(user *url.Userinfo) *clickhouse.Client {
	address, _ := url.Parse(s.client.String())
	address.User = user
	client, err := clickhouse.New(clickhouse.Config{URL: address.String()}, bubble.Network(s.t))
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(client.Close)
	return client
}

func (s *storedSite) countStatements(text string) (count int) {
	for _, statement := range s.db.ListStatements() {
		if strings.Contains(statement, text) {
			count++
		}
	}
	return count
}

// expectCount compares the result of a query. With a real connection, it must run outside of virtual time.
func expectCount(t *testing.T, client *clickhouse.Client, source string, want uint64) {
	t.Helper()
	var got uint64
	err := client.Select(t.Context(), clickhouse.Query{SQL: "SELECT count() FROM " + source}, func(row *clickhouse.Row) error {
		got = row.Uint64()
		return nil
	})
	if err != nil || got != want {
		t.Errorf("There are %d rows in %s (%v), want %d.", got, source, err, want)
	}
}

const (
	ownTables    = "system.tables WHERE database = currentDatabase()"
	personalRows = "requests WHERE notEmpty(users)"
)

func TestServers_ASecondOneWithoutReplicationIsRefused(t *testing.T) {
	t.Parallel()
	pair := clickhousetest.NewPair(t, false)
	runSiteOn(t, pair.Database, 1, "", func(s *storedSite) {
		s.leaveToClickHouse(10)
		pair.SendTo(1)
		s.sendRequests(20)
		time.Sleep(5 * time.Second)
		s.expectProblem(severalServers)
		s.expectExport(30, severalServers)
		if s.eraseUser() {
			s.t.Error("Andon says that it has erased the user, although it cannot reach the records.")
		}

		pair.SendTo(0)
		time.Sleep(65 * time.Second)
		s.expectProblem("")
		s.expectExport(30, "")
	})
	expectCount(t, pair.Direct[0], personalRows, 0)
	expectCount(t, pair.Direct[1], ownTables, 0)
}

func TestServers_TwoWithoutReplicationGetNoTables(t *testing.T) {
	t.Parallel()
	pair := clickhousetest.NewPair(t, false)
	pair.SendTo(0, 1)
	runSiteOn(t, pair.Database, 1, "", func(s *storedSite) {
		time.Sleep(3 * time.Second)
		s.expectProblem(severalServers)
	})
	expectCount(t, pair.Direct[0], ownTables, 0)
	expectCount(t, pair.Direct[1], ownTables, 0)
}

// Release 0.6 has created tables on every server that it reached.
func TestServers_ASecondOneWithTablesAnswersNothing(t *testing.T) {
	t.Parallel()
	pair := clickhousetest.NewPair(t, false)
	if err := warehouse.New(pair.Direct[1]).Migrate(t.Context()); err != nil {
		t.Fatal(err)
	}
	runSiteOn(t, pair.Database, 1, "", func(s *storedSite) {
		s.leaveToClickHouse(10)
		pair.SendTo(1)
		s.expectExport(10, severalServers)

		s.RestartControl()
		time.Sleep(5 * time.Second)
		if s.eraseUser() {
			s.t.Error("After a restart, Andon has forgotten the first server.")
		}

		_, statement, _ := strings.Cut(s.expectProblem(severalServers), "CREATE VIEW")
		statement, _, _ = strings.Cut(statement, "\n")
		admin := s.connectAs(pair.Admin)
		clickhousetest.Exec(s.t, admin, "CREATE VIEW"+statement)
		s.sendRequests(3)
		s.expectStored(3)
	})
}

func TestReplicas_AnAnswerIsCompleteOrNamesItsGap(t *testing.T) {
	t.Parallel()
	const lacks = "lacks records that Andon has delivered"
	pair := clickhousetest.NewPair(t, true)
	runSiteOn(t, pair.Database, 1, "", func(s *storedSite) {
		s.leaveToClickHouse(10)
		pair.CatchUp(s.t, "")
		s.leaveToClickHouse(10)
		pair.SendTo(1)
		s.expectExport(20, lacks)
		pair.CatchUp(s.t, "INTO deliveries") // The smaller table often arrives first.
		s.expectExport(20, lacks)
		s.expectGaps("(ClickHouse) store_down;gateway-1 departed;gateway-2 departed;")

		pair.SendTo(1, 1, 0)
		s.expectExport(20, "")
		pair.SendTo(1)
		time.AfterFunc(6*time.Second, func() { pair.CatchUp(s.t, "") })
		s.expectExport(20, "")

		s.sendRequests(5) // The gateway answers for what the replica still lacks.
		time.Sleep(6 * time.Second)
		s.expectExport(25, "")
	})
}

func TestReplicas_LagIsNoRestoredBackup(t *testing.T) {
	t.Parallel()
	const scan = "ARRAY JOIN users"
	pair := clickhousetest.NewPair(t, true)
	runSiteOn(t, pair.Database, 1, "", func(s *storedSite) {
		s.leaveToClickHouse(10)
		if !s.eraseUser() {
			s.t.Error("The erasure is not complete.")
		}
		pair.SendTo(0, 1, 1)
		before := s.countStatements(scan)
		for range 20 {
			s.sendRequests(1)
			time.Sleep(1500 * time.Millisecond)
			pair.CatchUp(s.t, "")
		}
		if scans := s.countStatements(scan) - before; scans > 0 {
			s.t.Errorf("Andon has searched the whole table %d times.", scans)
		}
		s.expectProblem("")
		s.expectExport(30, "")

		pair.SendTo(0)
		time.Sleep(3 * time.Second)
		clickhousetest.Exec(s.t, s.client, "ALTER TABLE requests DROP PARTITION ALL", "ALTER TABLE deliveries DROP PARTITION ALL")
		time.Sleep(55 * time.Second)
		s.expectStored(0)
		time.Sleep(5 * time.Second)
		s.expectStored(20)
	})
}

func TestReplicas_AnErasureIsPendingUntilAllHaveConfirmedIt(t *testing.T) {
	t.Parallel()
	pair := clickhousetest.NewPair(t, true)
	runSiteOn(t, pair.Database, 1, "", func(s *storedSite) {
		s.leaveToClickHouse(10)
		s.db.LoseResponses("UPDATE", -1)
		if s.eraseUser() {
			s.t.Error("Andon believes one replica that no longer has the user.")
		}
		s.db.Resume()
		time.Sleep(10 * time.Second)
		s.expectProblem("")
	})
	expectCount(t, pair.Direct[1], personalRows, 0)
}

func TestDelivery_RecordsThatVanishBecomeAGap(t *testing.T) {
	runStoredSite(t, 1, "", func(s *storedSite) {
		s.leaveToClickHouse(10)
		clickhousetest.Exec(s.t, s.client, "ALTER TABLE requests DROP PARTITION ALL")
		s.sendRequests(2)
		s.expectGaps("(ClickHouse) store_down;gateway-1 departed;")
		s.expectStored(2)
		s.expectGaps("gateway-1 other;")
		s.expectProblem("have vanished from ClickHouse")
		s.RestartControl()
		time.Sleep(15 * time.Second)
		s.expectGaps("gateway-1 other;")
	})
}

func TestDelivery_RecordsThatVanishAreReportedWithoutASearch(t *testing.T) {
	runStoredSite(t, 1, "", func(s *storedSite) {
		s.leaveToClickHouse(3)
		clickhousetest.Exec(s.t, s.client, "ALTER TABLE requests DROP PARTITION ALL")
		time.Sleep(time.Minute)
		s.expectProblem("have vanished from ClickHouse")
	})
}

func TestProfile_ACapOnTimeStopsNeitherDeliveryNorErasure(t *testing.T) {
	t.Parallel()
	var constraints string
	for _, setting := range []string{"max_partitions_per_insert_block", "max_bytes_before_external_group_by", "max_partition_size_to_drop", "async_insert"} {
		constraints += fmt.Sprintf("<%[1]s><readonly/></%[1]s>", setting)
	}
	db := clickhousetest.NewWith(t, clickhousetest.Options{Profile: "<max_execution_time>30</max_execution_time>" +
		"<constraints><max_execution_time><max>30</max></max_execution_time>" + constraints + "</constraints>"})
	runSiteOn(t, db, 1, "", func(s *storedSite) {
		s.leaveToClickHouse(10)
		s.expectExport(10, "")
		if !s.eraseUser() {
			s.t.Error("The erasure is not complete.")
		}
		s.expectProblem("")
	})
	expectCount(t, db.Client, personalRows, 0)
}

func TestIndexes_TheStatusPrintsTheGrantForALargeTableOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	const withIndexes = ownTables + " AND create_table_query LIKE '%INDEX by_user %INDEX by_key %'"
	const addRecords = "INSERT INTO requests (ended, number) SELECT %d + number, number FROM numbers(%d)"
	createReleased := func(db *clickhousetest.Database) {
		if err := warehouse.New(db.Client).Migrate(t.Context()); err != nil {
			t.Fatal(err)
		}
		clickhousetest.Exec(t, db.Client, "ALTER TABLE requests DROP INDEX by_user, DROP INDEX by_key")
	}
	db := clickhousetest.NewWith(t, clickhousetest.Options{})
	createReleased(db)
	var grant string
	runSiteOn(t, db, 1, "", func(s *storedSite) {
		clickhousetest.Exec(s.t, s.client, fmt.Sprintf(addRecords, time.Now().UnixNano(), 999_999))
		s.RestartControl()
		time.Sleep(3 * time.Second)
		s.expectProblem("")
		s.sendRequests(1)
		time.Sleep(time.Minute)
		_, grant, _ = strings.Cut(s.expectProblem("may not add indexes"), "run: ")
	})
	expectCount(t, db.Client, withIndexes, 0)

	grant, _, _ = strings.Cut(grant, ` TO "andon"`)
	granted := clickhousetest.NewWith(t, clickhousetest.Options{Grants: []string{grant, "GRANT " + clickhousetest.Grants + " ON " + db.Client.Database() + ".*"}})
	createReleased(granted)
	runSiteOn(t, granted, 1, "", func(s *storedSite) { s.expectProblem("") })
	expectCount(t, granted.Client, withIndexes, 1)
}
