//go:build slow

package main

import (
	"encoding/json/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/record"
	"andon/internal/lib/clickhouse"
	"andon/internal/lib/clickhouse/clickhousetest"
	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// countRows returns the number of rows in a table of ClickHouse, or 0 if it cannot be read yet.
func (f *podFleet) countRows(db *clickhousetest.Database, table string) (count int) {
	db.Client.Select(f.Context(), clickhouse.Query{SQL: "SELECT count() FROM " + table}, func(row *clickhouse.Row) error {
		count = int(row.Uint64())
		return nil
	})
	return count
}

// sendFromMany lets several callers each send some requests, which must all be served.
func (f *podFleet) sendFromMany(callers, each int) {
	var all sync.WaitGroup
	for range callers {
		all.Go(func() {
			for range each {
				if status, body := f.send(); status != http.StatusOK {
					f.Errorf("A request got status %d: %s", status, body)
					return
				}
			}
		})
	}
	all.Wait()
}

// awaitOutput waits until a command prints a text, whatever its exit code.
func (f *podFleet) awaitOutput(text string, args ...string) {
	f.Helper()
	f.await(text, func() bool {
		output, _ := f.command(args...).Output()
		return strings.Contains(strings.Join(strings.Fields(string(output)), " "), text)
	})
}

// TestDelivery_EachRecordIsStoredOnce loses a response of ClickHouse, and kills a gateway during an outage and the
// leader between two inserts.
func TestDelivery_EachRecordIsStoredOnce(t *testing.T) {
	t.Parallel()
	db := clickhousetest.New(t)
	f := startPodFleet(t, "ANDON_CONTROL_REQUESTS_STORE="+db.URL,
		"ANDON_CONTROL_STORE="+pgtest.URL(t), "ANDON_CONTROL_STORE_KEY="+strings.Repeat("ab", 32))
	standby := f.findFreeAddress()
	f.startServer("standby", "serve", "control", "--control-listen", standby,
		"--set", "control.bus_listen="+f.findFreeAddress(), "--set", "control.advertise=https://"+standby)
	f.awaitOutput(standby, "status", "--all")
	f.await("the first deliveries", func() bool { return f.countRows(db, "deliveries FINAL") == 3 })
	clickhousetest.Exec(t, db.Client, "SYSTEM STOP MERGES requests")

	db.LoseResponses("INSERT INTO requests", 1)
	f.sendFromMany(10, 5)
	f.await("the repeated insert", func() bool { return f.countRows(db, "requests") > 50 })

	db.Stop()
	f.sendFromMany(10, 5)
	f.awaitOutput("cannot reach ClickHouse", "status", "--all")
	killed := f.pods[0].cmd
	name := killed.Args[slices.Index(killed.Args, "--gateway-name")+1]
	admin := killed.Args[slices.Index(killed.Args, "--gateway-admin")+1]
	f.await("the records on disk", func() bool { return f.countRecordsOnDisks() == 100 })
	stopProcesses(syscall.SIGKILL, killed)
	f.pods[0].cmd = f.startServer(name, killed.Args[1:slices.Index(killed.Args, "--config")]...)
	f.await("the restarted gateway", func() bool { return status(http.MethodGet, "http://"+admin+"/readyz", http.StatusOK) == nil })
	db.Resume()

	db.Deny("INSERT INTO deliveries")
	f.sendFromMany(10, 5)
	f.await("records without their positions", func() bool { return f.countRows(db, "requests FINAL") >= 150 })
	stopProcesses(syscall.SIGKILL, f.control)
	db.Resume()
	f.env = append(f.env, "ANDON_SERVER=https://"+standby)
	f.sendFromMany(10, 5)
	f.await("the new leader's deliveries", func() bool { return f.countRows(db, "requests FINAL") >= 200 })
	f.awaitOutput("the gateway crashed", "status", "--all")

	var list api.RequestList
	output := f.mustRun("requests", "--org", "acme", "--since", "1h", "-o", "json")
	if err := json.Unmarshal([]byte(output), &list); err != nil {
		t.Fatal(err)
	}
	stored := f.countRows(db, "requests FINAL")
	if stored != 200 || list.Total != 200 || len(list.Missing) != 1 || list.Missing[0].Gateway != name {
		t.Errorf("Of 200 requests, %d are stored and %d are listed. The gaps are %+v.", stored, list.Total, list.Missing)
	}
}

// TestDelivery_RecordsOfRelease06AreFound opens the tables of that release, with a user who has only its grants.
func TestDelivery_RecordsOfRelease06AreFound(t *testing.T) {
	t.Parallel()
	const releasedGrants = "SELECT, INSERT, CREATE TABLE, ALTER ADD COLUMN, ALTER UPDATE, ALTER DELETE"
	db := clickhousetest.NewWith(t, clickhousetest.Options{Grants: []string{"GRANT " + releasedGrants + " ON andon_test_*.*"}})
	recording, err := os.ReadFile("testdata/clickhouse-0.6.sql")
	if err != nil {
		t.Fatal(err)
	}
	clickhousetest.Exec(t, db.Client, strings.Split(strings.TrimSuffix(string(recording), ";\n"), ";\n")...)
	f := newPodFleet(t, nil)
	f.env = append(f.env, "ANDON_CONTROL_REQUESTS_STORE="+db.URL)
	f.start()
	f.sendFromMany(1, 5)
	f.await("the new records", func() bool { return f.countRows(db, "requests FINAL") == 55 })
	for _, filter := range [][]string{{"--org", "acme"}, {"--key", "k-1"}, {"--model", "big"}} {
		var list api.RequestList
		output := f.mustRun(append([]string{"requests", "--since", "1h", "--limit", "100", "-o", "json"}, filter...)...)
		if err := json.Unmarshal([]byte(output), &list); err != nil {
			t.Fatal(err)
		}
		if list.Total != 55 || len(list.Requests) != 55 || len(list.Missing) > 0 {
			t.Errorf("%v lists %d of %d requests, want 55. The gaps are %+v.", filter, len(list.Requests), list.Total, list.Missing)
		}
	}
	if output, _ := f.command("status", "--all").Output(); strings.Contains(string(output), "ClickHouse") {
		t.Errorf("The status has a problem: %s", output)
	}
}

// countRecordsOnDisks returns the number of records in the gateways' intact files.
func (f *podFleet) countRecordsOnDisks() (count int) {
	names, _ := filepath.Glob(filepath.Join(f.dir, "pod-*", "gateway", "*", "record", "*.rec"))
	for _, name := range names {
		data, _ := os.ReadFile(name)
		rows, _ := record.DecodeBatch(&order.RecordBatch{File: data})
		count += len(rows)
	}
	return count
}

// BenchmarkDelivery lets three gateways serve short requests, and then turns ClickHouse on. It reports the processor time
// of serving and of delivering, and how fast the control plane takes the backlog. It needs Linux, and -benchtime 1x.
func BenchmarkDelivery(b *testing.B) {
	const callers, each = 200, 750
	const requests = callers * each
	http.DefaultTransport.(*http.Transport).MaxIdleConns = 0 // New connections would add to the cost of serving.
	http.DefaultTransport.(*http.Transport).MaxIdleConnsPerHost = callers
	db := clickhousetest.New(b)
	f := startPodFleet(b)
	gateways := slicesx.Map(f.pods, func(pod *runningPod) *exec.Cmd { return pod.cmd })
	startMeter := func(processes ...*exec.Cmd) (readMicroseconds func() float64) {
		read := func() (total time.Duration) {
			for _, cmd := range processes {
				total += (&crashes{TB: b, cmd: cmd}).readCPUTime()
			}
			return total
		}
		start := read()
		return func() float64 { return float64((read() - start).Microseconds()) }
	}
	measureIdle := func() float64 {
		meter := startMeter(gateways...)
		time.Sleep(10 * time.Second)
		return meter() / 10 / float64(len(gateways))
	}

	meter := startMeter(gateways...)
	f.sendFromMany(callers, each)
	b.ReportMetric(meter()/requests, "serving-µs/request")
	time.Sleep(5 * time.Second)
	b.ReportMetric(measureIdle(), "idle-without-µs/s")

	stopProcesses(syscall.SIGTERM, f.control)
	db.Hang()
	f.env = append(f.env, "ANDON_CONTROL_REQUESTS_STORE="+db.URL)
	f.startControl()
	time.Sleep(5 * time.Second) // The gateways reconnect.
	meter = startMeter(gateways...)
	controlMeter := startMeter(f.control)
	began := time.Now()
	db.Resume()
	f.await("the backlog", func() bool {
		time.Sleep(200 * time.Millisecond)
		return f.countRows(db, "requests") >= requests
	})
	b.ReportMetric(requests/time.Since(began).Seconds(), "records/s")
	b.ReportMetric(meter()/requests, "gateway-µs/record")
	b.ReportMetric(controlMeter()/requests, "control-µs/record")
	b.ReportMetric((&crashes{TB: b, cmd: f.control}).readMemory("VmHWM"), "control-peak-MB")
	b.ReportMetric(measureIdle(), "idle-with-µs/s")
	b.ReportMetric(0, "ns/op")
}
