//go:build slow && linux

package main

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/goccy/go-yaml"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/control/entry"
	"andon/ledger"
	"andon/test/bench/years"
)

var (
	endedBlocks     = flag.String("ended-blocks", "3000,300000", "the numbers of blocks in BenchmarkHistory")
	finishedRecords = flag.String("finished-records", "1000,10000", "the numbers of records of each kind in BenchmarkHistory")
)

// BenchmarkHistory measures a real process with a long history. One kind of history has 1,000 timed blocks a day,
// which have all ended. The other has finished approval requests, notices, evidence snapshots, restorations and
// postmortems. The first start has to read every entry, and the benchmark fails if that takes more memory than the
// Helm chart requests. Run it with -benchtime 1x.
func BenchmarkHistory(b *testing.B) {
	for size := range strings.SplitSeq(*endedBlocks, ",") {
		b.Run(size, func(b *testing.B) {
			measureHistory(b, size, "expired", func(c *crashes, blocks int) uint64 { return c.writeHistory(recordTimedBlock(b), blocks) })
		})
	}
	var first historyCost
	for size := range strings.SplitSeq(*finishedRecords, ",") {
		b.Run("records-"+size, func(b *testing.B) {
			cost := measureHistory(b, size, "lifted", (*crashes).writeRecords)
			if first == (historyCost{}) {
				first = cost
				return
			}
			checkGrowth(b, "memory", cost.anonymousMB/first.anonymousMB)
			checkGrowth(b, "start-cpu", cost.startCPUMillis/first.startCPUMillis)
		})
	}
}

// historyCost has the figures that must not grow with finished records.
type historyCost struct{ anonymousMB, startCPUMillis float64 }

// checkGrowth reports the ratio of a figure to that of the first size, and says if it misses the target.
func checkGrowth(b *testing.B, name string, ratio float64) {
	const target = 1.2
	b.ReportMetric(ratio, name+"-ratio")
	if ratio > target {
		b.Logf("missed the target: %s-ratio is %.2f, want at most %.1f", name, ratio, target)
	}
}

// checkFirstPeak reports the peak memory of the first start, and fails if it exceeds the Helm chart's request.
func checkFirstPeak(b *testing.B, peakMB, requestMB float64) {
	b.ReportMetric(peakMB, "first-peak-MB")
	b.ReportMetric(peakMB/requestMB, "first-peak/request")
	if peakMB > requestMB {
		b.Errorf("the first start peaked at %.0f MB, but the Helm chart requests only %.0f MB", peakMB, requestMB)
	}
}

// readMemoryRequest returns the memory that the Helm chart requests for a control plane, in MB.
func (c *crashes) readMemoryRequest() float64 {
	text, err := os.ReadFile("../../packaging/helm/andon/values.yaml")
	c.require(err)
	var values struct {
		Control struct {
			Resources struct{ Requests struct{ Memory string } }
		}
	}
	c.require(yaml.Unmarshal(text, &values))
	request := values.Control.Resources.Requests.Memory
	var mib int
	if _, err := fmt.Sscanf(request, "%dMi", &mib); err != nil {
		c.Fatalf("the Helm chart's memory request is %q, want a number of Mi: %v", request, err)
	}
	return float64(mib<<20) / 1e6
}

// measureHistory runs the program on a ledger that write fills with a number of corrections, which end in lastState.
func measureHistory(b *testing.B, size, lastState string, write func(c *crashes, corrections int) (entries uint64)) historyCost {
	c := &crashes{TB: b, dir: b.TempDir(), blocked: map[string]string{}}
	corrections, err := strconv.Atoi(size)
	c.require(err)
	b.ReportMetric(float64(write(c, corrections)), "entries")
	b.ReportMetric(c.timeStart().Seconds(), "first-start-s")
	checkFirstPeak(b, c.readMemory("VmHWM"), c.readMemoryRequest())
	var starts, startCPU, commands, scrapes []time.Duration
	for range 5 {
		c.stop()
		starts = append(starts, c.timeStart())
		startCPU = append(startCPU, c.readCPUTime())
	}
	b.ReportMetric(c.readMemory("RssAnon"), "started-MB")
	var last api.Correction
	c.must(http.MethodGet, "/corrections/c-"+size, nil, &last)
	if string(last.State) != lastState {
		b.Fatalf("the last block of the history is %s", last.State)
	}
	for range 100 {
		time.Sleep(60 * time.Millisecond) // so that the background jobs run, too
		began := time.Now()
		if !c.block() {
			b.Fatal("a block was not acknowledged")
		}
		commands = append(commands, time.Since(began))
		began = time.Now()
		c.require(status(http.MethodGet, c.dev.Admin+"/metrics", http.StatusOK))
		scrapes = append(scrapes, time.Since(began))
	}
	b.ReportMetric(percentile(starts, 50), "start-ms")
	cost := historyCost{anonymousMB: c.readMemory("RssAnon"), startCPUMillis: percentile(startCPU, 50)}
	b.ReportMetric(cost.startCPUMillis, "start-cpu-ms")
	b.ReportMetric(percentile(commands, 50), "block-ms")
	b.ReportMetric(percentile(scrapes, 50), "metrics-ms")
	b.ReportMetric(c.readMemory("VmRSS"), "resident-MB")
	b.ReportMetric(cost.anonymousMB, "anonymous-MB") // without the program's own file
	b.ReportMetric(0, "ns/op")
	c.stop()
	return cost
}

// writeRecords fills a new ledger with a number of finished records of each kind, and returns its size.
func (c *crashes) writeRecords(each int) uint64 {
	log := c.openLedger()
	defer log.Close()
	c.require(years.WriteRecords(c.Context(), log, each, time.Now()))
	c.require(years.WriteEvidenceFiles(config.LayoutOf(c.dir).Evidence(), each))
	return log.Size()
}

// readCPUTime returns how long the threads of the process have run, which other programs affect less than elapsed time.
func (c *crashes) readCPUTime() (total time.Duration) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", c.cmd.Process.Pid))
	c.require(err)
	for _, path := range threads {
		text, err := os.ReadFile(path)
		if err != nil {
			continue // The thread has ended.
		}
		var ran time.Duration
		_, err = fmt.Sscan(string(text), &ran)
		c.require(err)
		total += ran
	}
	return total
}

// recordTimedBlock returns the entries that a real process writes for one timed block, from its start to its end.
func recordTimedBlock(b *testing.B) (entries []ledger.Entry) {
	c := &crashes{TB: b, dir: b.TempDir()}
	c.timeStart()
	c.must(http.MethodPost, "/corrections", map[string]any{"kind": "access", "params": map[string]any{"mode": "block"},
		"scope": map[string]any{"users": []string{"abuser-1"}}, "for": "3s", "reason": "too many refused requests"}, &struct{}{})
	time.Sleep(15 * time.Second) // for its end, and whatever follows that
	c.stop()
	log := c.openLedger()
	defer log.Close()
	var types []string
	c.require(log.Read(b.Context(), 0, log.Size(), func(e ledger.Entry) error {
		if strings.Contains(string(e.Body), `"c-1"`) {
			entries, types = append(entries, e), append(types, e.Type)
		}
		return nil
	}))
	b.Logf("the entries of each block: %v", types)
	return entries
}

var (
	timeInBody     = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z`)
	revisionInBody = regexp.MustCompile(`"revision":\d+`)
)

// writeHistory fills a new ledger with copies of a block's entries, and returns its size.
func (c *crashes) writeHistory(template []ledger.Entry, blocks int) uint64 {
	log := c.openLedger()
	defer log.Close()
	var batch []ledger.Entry
	revision := 0
	for n := 1; n <= blocks; n++ {
		shift := time.Duration(n-blocks-1) * (24 * time.Hour / 1000)
		rename := strings.NewReplacer(`"c-1"`, fmt.Sprintf(`"c-%d"`, n), ` c-1"`, fmt.Sprintf(` c-%d"`, n), "abuser-1", fmt.Sprint("abuser-", n))
		for _, e := range template {
			if e.Type == entry.TypeCreated || e.Type == entry.TypeExpired {
				revision++
			}
			body := timeInBody.ReplaceAllStringFunc(rename.Replace(string(e.Body)), func(text string) string {
				at, err := time.Parse(time.RFC3339Nano, text)
				c.require(err)
				return at.Add(shift).Format(time.RFC3339Nano)
			})
			e.At, e.Body = e.At.Add(shift), []byte(revisionInBody.ReplaceAllString(body, fmt.Sprint(`"revision":`, revision)))
			batch = append(batch, e)
		}
		if n%1000 == 0 || n == blocks {
			_, err := log.Append(c.Context(), log.Size(), batch...)
			c.require(err)
			batch = nil
		}
	}
	return log.Size()
}

func (c *crashes) openLedger() ledger.Log {
	l := config.LayoutOf(c.dir)
	signer, _, err := ledger.LoadOrCreateSigner(l.LedgerKey(), config.Default().Control.Origin)
	c.require(err)
	log, err := ledger.OpenSQLite(l.Ledger(), signer)
	c.require(err)
	return log
}

// timeStart starts the program, and returns how long it took until its gateway was ready.
func (c *crashes) timeStart() time.Duration {
	began := time.Now()
	c.start()
	process := c.cmd.Process
	c.Cleanup(func() { _ = process.Kill() })
	c.readyWithin(20 * time.Minute)
	return time.Since(began)
}

func (c *crashes) stop() {
	c.require(c.cmd.Process.Signal(syscall.SIGTERM))
	c.require(c.cmd.Wait())
}

// readMemory returns a field of the process's status in MB.
func (c *crashes) readMemory(field string) (mb float64) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.cmd.Process.Pid))
	c.require(err)
	_, value, _ := strings.Cut(string(text), field+":")
	var kib float64
	_, err = fmt.Sscan(value, &kib)
	c.require(err)
	return kib * 1024 / 1e6
}

func (c *crashes) require(err error) {
	if err != nil {
		c.Helper()
		c.Fatal(err)
	}
}
