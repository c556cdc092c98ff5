package gateway

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"andon/internal/lib/testx/bubble"
)

// gw-1 has counted nothing itself, and restarts while neither gw-0 nor a control plane responds.
func TestHeardCounts_SurviveARestartWithoutAControlPlane(t *testing.T) {
	t.Parallel()
	dirs, crashed := []string{t.TempDir(), t.TempDir()}, filepath.Join(t.TempDir(), "crashed")
	synctest.Test(t, func(t *testing.T) {
		text := rateBy("requests", 10, "1h")
		gs, _, stop := limitedFleet(t, dirs, text, 1)
		for range 7 {
			decide(gs[0], "alice")
		}
		time.Sleep(3 * time.Second)
		if err := os.CopyFS(crashed, os.DirFS(dirs[1])); err != nil {
			t.Fatal(err)
		}
		stop()
		time.Sleep(2 * time.Hour)
		for name, dir := range map[string]string{"a stop": dirs[1], "a crash": crashed} {
			// The harness names gateways by position, so gw-0 is there, but cut off and without its disk.
			gs, ends, stop := limitedFleet(t, []string{t.TempDir(), dir}, text, 1)
			ends[0].cut.Store(true)
			time.Sleep(5 * time.Second)
			countAdmitted := func() (n int) {
				for range 20 {
					if decide(gs[1], "alice").Code == http.StatusBadGateway {
						n++
					}
				}
				return n
			}
			if n := countAdmitted(); n != 3 {
				t.Errorf("after %s, %d requests were admitted, want 3", name, n)
			}
			mono := gs[1].clock.Mono()
			gs[1].clock.Heard(time.Now(), mono, mono+int64(time.Minute))
			time.Sleep(time.Second)
			if n := countAdmitted(); n != 7 {
				t.Errorf("after %s, %d more were admitted once the downtime was known, want 7", name, n)
			}
			stop()
		}
	})
}

// A limit that is used up changes no more, so nothing else would cause another write.
func TestCounts_AreStoredOnceTheDiskWorksAgain(t *testing.T) {
	t.Parallel()
	dirs := []string{t.TempDir(), t.TempDir()}
	synctest.Test(t, func(t *testing.T) {
		gs, _, stop := limitedFleet(t, dirs, rateBy("requests", 2, "1h"), 1)
		defer stop()
		synctest.Wait()
		away := dirs[0] + "-away"
		if err := errors.Join(os.Rename(dirs[0], away), os.WriteFile(dirs[0], nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		decide(gs[0], "alice")
		decide(gs[1], "alice")
		time.Sleep(5 * time.Second)
		if err := errors.Join(os.Remove(dirs[0]), os.Rename(away, dirs[0])); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		for _, name := range []string{"usage.bin", "usage.heard.bin"} {
			if _, err := os.Stat(filepath.Join(dirs[0], name)); err != nil {
				t.Error(err)
			}
		}
	})
}

// A request without a maximum reserves the whole limit, which is worth fewer than 4,096 output tokens.
func TestSpend_AnotherGatewaysReservationIsNotSpending(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, `{"choices":[],"usage":{"prompt_tokens":1,"completion_tokens":3}}`)
		})
		p, s := newPlane(t), startSim(t)
		var gs []*Gateway
		for _, name := range []string{"gw-1", "gw-2"} {
			gs = append(gs, p.start(s, func(c *Config) {
				pricedAt(pr)(c)
				c.Name = name
			}))
		}
		p.apply(2, spendOf("0.1"))
		p.await("the gateways to hear each other", func() bool { return gs[0].counters.Peers() == 1 && gs[1].counters.Peers() == 1 })
		for i := range 30 {
			a := send(t, gs[i%2], "/v1/chat/completions", chat("sim-large", "hi"))
			isRetryable := a.header.Get("Retry-After") == "1" && strings.Contains(a.body, "reserved for requests")
			if a.status != http.StatusOK && !isRetryable {
				t.Fatalf("request %d: %d with Retry-After %s: %s", i+1, a.status, a.header.Get("Retry-After"), a.body)
			}
		}
	})
}
