//go:build slow

package integration

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/domain/record"
	"andon/internal/domain/record/recordtest"
	"andon/internal/domain/record/warehouse"
	"andon/internal/lib/clickhouse"
	"andon/internal/lib/clickhouse/clickhousetest"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// retentionSite is an installation in virtual time with the real engine. The clock stands still while a statement runs.
type retentionSite struct {
	*apptest.Installation
	t      *testing.T
	db     *clickhousetest.Database
	client *clickhouse.Client
	key    string
}

// runRetentionSite runs a test with control.requests.keep set to keep.
func runRetentionSite(t *testing.T, keep string, test func(*retentionSite)) {
	t.Parallel()
	db := clickhousetest.New(t)
	bubble.Run(t, func(t *testing.T) {
		in := &retentionSite{t: t, db: db}
		listener, err := bubble.Hosts(t).Host("clickhouse").Listen(t.Context(), ":8123")
		in.check(err)
		server := &http.Server{Handler: db.Faults}
		go server.Serve(listener)
		t.Cleanup(func() { server.Close() })
		address, err := url.Parse(db.URL)
		in.check(err)
		address.Host = "clickhouse:8123"
		in.client, err = clickhouse.New(clickhouse.Config{URL: address.String()}, bubble.Network(t))
		in.check(err)
		t.Cleanup(in.client.Close)

		config := apptest.DefaultConfig + fmt.Sprintf("control:\n  requests: {store: %q, keep: %s}\n", address, keep)
		in.Installation = apptest.Start(t, apptest.Options{Config: config})
		in.key = in.CreateKey("acme")
		const password = "correct horse battery staple"
		_, err = ops.Do(t.Context(), in.Operator, ops.Send(ops.SetPassword, api.NewPassword{Password: password}))
		in.check(err)
		_, err = ops.Do(t.Context(), in.Operator, ops.Send(ops.StepUp, api.StepUp{Password: password}))
		in.check(err)
		time.Sleep(time.Second)
		test(in)
	})
}

// check ends the test if there is an error.
func (in *retentionSite) check(err error) {
	in.t.Helper()
	if err != nil {
		in.t.Fatal(err)
	}
}

// expectOutput runs a command that must print a text, and returns all that it printed.
func (in *retentionSite) expectOutput(command, want string) string {
	in.t.Helper()
	output, _ := in.RunCommand(strings.Fields(command)...)
	if !strings.Contains(strings.Join(strings.Fields(output), " "), want) {
		in.t.Errorf("andon %s does not print %q:\n%s", command, want, output)
	}
	return output
}

// sendAs sends one request for each user, and leaves time for the delivery.
func (in *retentionSite) sendAs(users ...string) {
	in.t.Helper()
	for _, user := range users {
		body := `{"model":"sim-large","user":"` + user + `","messages":[{"role":"user","content":"hello"}]}`
		response, err := in.SendRequest(in.t.Context(), in.key, "/v1/chat/completions", body)
		in.check(err)
		io.Copy(io.Discard, response.Body)
		response.Body.Close()
	}
	time.Sleep(4 * time.Second)
}

// expectCounts checks how many requests ClickHouse has, and how many of them lead to a user.
func (in *retentionSite) expectCounts(all, personal uint64) {
	in.t.Helper()
	query := clickhouse.Query{SQL: "SELECT uniqExact(boot, number), uniqExactIf((boot, number), notEmpty(users) OR response_id != '') " +
		"FROM requests WHERE org = 'acme'"}
	var got [2]uint64
	in.check(in.client.Select(in.t.Context(), query, func(row *clickhouse.Row) error {
		got = [2]uint64{row.Uint64(), row.Uint64()}
		return nil
	}))
	if got != [2]uint64{all, personal} {
		in.t.Errorf("ClickHouse has %d requests and %d with a user, want %d and %d", got[0], got[1], all, personal)
	}
}

const eraseUser = "ledger retention erase-user u-17 --reason test"

func TestClickHouse_ErasesAgainAfterARestore(t *testing.T) {
	runRetentionSite(t, "90d", func(in *retentionSite) {
		in.sendAs("u-17", "U-17", "u-18")
		in.expectCounts(3, 3)
		clickhousetest.Exec(in.t, in.client, "CREATE TABLE backup AS requests", "INSERT INTO backup SELECT * FROM requests")
		in.db.LoseResponses("UPDATE", 1)
		in.expectOutput(eraseUser, "Erased")
		in.expectCounts(3, 1)

		time.Sleep(10 * time.Second)
		in.sendAs("u-17")
		clickhousetest.Exec(in.t, in.client, "INSERT INTO requests SELECT * FROM backup")
		in.expectCounts(4, 4)
		time.Sleep(50 * time.Second)
		in.expectCounts(4, 2)
	})
}

func TestClickHouse_ErasureIsPendingUntilItHasFinished(t *testing.T) {
	runRetentionSite(t, "90d", func(in *retentionSite) {
		in.sendAs("u-17", "u-18")
		in.db.Deny("UPDATE")
		if output := in.expectOutput(eraseUser, "is not complete"); strings.Contains(output, "Erased") {
			in.t.Errorf("the command claims too much:\n%s", output)
		}
		in.expectOutput("status", "cannot be removed from ClickHouse")
		in.expectCounts(2, 2)

		in.db.Stop()
		in.RestartControl()
		time.Sleep(3 * time.Second)
		in.expectOutput("ledger retention", "not yet confirmed the erasure of 1 end user")
		in.db.Resume()
		time.Sleep(3 * time.Second)
		in.expectOutput("ledger retention", "No erasure is pending")
		in.expectCounts(2, 1)
	})
}

func TestClickHouse_ErasesRequestsThatArriveLate(t *testing.T) {
	runRetentionSite(t, "90d", func(in *retentionSite) {
		// The stream ends after the gateway has carried out the erasure, so its record has the user.
		body := `{"model":"sim-large","user":"u-17","stream":true,"messages":[{"role":"user","content":"sim: tokens=15 interval=1s"}]}`
		response, err := in.SendRequest(in.t.Context(), in.key, "/v1/chat/completions", body)
		in.check(err)
		defer response.Body.Close()
		time.Sleep(time.Second)
		in.expectOutput(eraseUser, "Erased")
		in.db.Deny("UPDATE")
		io.Copy(io.Discard, response.Body)
		in.sendAs("u-18")
		in.expectCounts(2, 1)
	})
}

func TestClickHouse_DeletesExpiredRequestsExceptHeldOnes(t *testing.T) {
	runRetentionSite(t, "45h", func(in *retentionSite) { // Virtual time begins at 09:00, so the cutoff is 36 hours before midnight.
		in.expectOutput("incidents create misbehavior", "i-1")
		in.expectOutput("ledger retention hold i-1 --reason test", "only the request records from 2026-12-07")
		midnight := time.Now().UTC().Truncate(24 * time.Hour)
		store := warehouse.New(in.client)
		insertAged := func(hours ...time.Duration) {
			call := recordtest.NewGenerator(1, "r-0000000a-", midnight).NextCall()
			rows := recordtest.Record([]*record.Call{call}, "r-0000000a-").ListRows("gateway-0")
			for _, age := range hours {
				rows[0].Ended = midnight.Add(-age * time.Hour).UnixNano()
				in.check(store.Insert(in.t.Context(), rows))
			}
			in.RestartControl()
			time.Sleep(3 * time.Second)
		}
		expectOldestOfDays := func(want ...time.Duration) {
			in.t.Helper()
			days, err := store.ListDays(in.t.Context())
			in.check(err)
			got := slicesx.Map(days, func(day warehouse.Day) time.Duration { return midnight.Sub(day.Oldest) / time.Hour })
			if !slices.Equal(got, want) {
				in.t.Errorf("the days' oldest records are %d hours old, want %d", got, want)
			}
		}
		insertAged(200, 49, 47, 37, 35, 1)
		expectOldestOfDays(35, 1)

		in.expectOutput("ledger retention hold requests --reason test", "keeps all request records")
		insertAged(100)
		expectOldestOfDays(100, 35, 1)
		in.expectOutput("ledger retention", "deleted up to 2026-12-05 12:00 UTC. These legal holds keep request records longer: lh-1, lh-2.")
		in.expectOutput("requests list --since 10d -o json", "2026-12-02T")
	})
}
