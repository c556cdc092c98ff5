package gateway

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/gateway/failover"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// failingModel is a gateway whose sim-large answers with the status that a test chooses. With 0, it hangs up.
type failingModel struct {
	*plane
	g             *Gateway
	status, calls atomic.Int64
}

func startFailingModel(t *testing.T, change func(*Config)) *failingModel {
	f := &failingModel{plane: newPlane(t)}
	pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
		f.calls.Add(1)
		if f.status.Load() == 0 {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("X-Origin", "large")
		w.WriteHeader(int(f.status.Load()))
		switch f.status.Load() {
		case 200:
			fmt.Fprint(w, `{"choices":[{"message":{"content":"original"}}]}`)
		case 404:
			fmt.Fprint(w, `{"error":{"code":"model_not_found","message":"original"}}`)
		default:
			fmt.Fprint(w, `{"error":{"message":"original"}}`)
		}
	})
	f.g = f.start(startSim(t), func(c *Config) {
		c.Upstreams = append(c.Upstreams, settings.Upstream{Name: "own", Wire: "all", BaseURL: pr.URL, Key: "k"})
		c.Models[0].Upstream, c.Models[0].OnWithdrawn, c.Models[0].OnFailing = "own", "fallback", "fallback"
		if change != nil {
			change(c)
		}
	})
	return f
}

// expect sends a request while the provider answers with a status. If the caller gets 200 anyway, the fallback must
// have served it.
func (f *failingModel) expect(status, want int, path, body string) answer {
	f.t.Helper()
	f.status.Store(int64(status))
	a := send(f.t, f.g, path, body)
	isOriginal := a.header.Get("X-Origin") == "large" && strings.Contains(a.body, "original")
	if a.status != want || isOriginal != (want == status) || (a.header.Get("Andon-Fallback-From") != "") != (want == 200 && status != 200) {
		f.t.Errorf("%s %s with %d: got %d %v %s", path, body, status, a.status, a.header, a.body)
	}
	return a
}

func (f *failingModel) chat(status, want int) answer {
	f.t.Helper()
	return f.expect(status, want, "/v1/chat/completions", chat("sim-large", "hello"))
}

func TestFailover_Causes(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := startFailingModel(t, nil)
		f.chat(404, 404) // The model has never answered.
		for status, want := range map[int]int{404: 200, 410: 200, 500: 200, 408: 200, 0: 200, 424: 424, 400: 400, 429: 429, 401: 200} {
			f.chat(200, 200)
			f.chat(status, want)
		}
		for _, w := range spoken {
			f.expect(529, 200, w.path, said(w.stream, "hello"))
			f.expect(529, 200, w.plainPath, said(w.plain, "hello"))
		}
		f = startFailingModel(t, func(c *Config) { c.Models[0].OnFailing = "pass" })
		f.chat(500, 500)
	})
}

func TestFailover_BeforeAndAfterTheThreshold(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := startFailingModel(t, nil)
		f.chat(200, 200)
		for range 2 {
			f.expect(404, 404, "/v1/embeddings", `{"model":"sim-large","input":"a"}`)
			f.expect(404, 404, "/v1/responses", `{"model":"sim-large","input":"a","previous_response_id":"resp_1"}`)
			f.expect(500, 500, "/v1/responses", `{"model":"sim-large","input":[{"role":"user","content":[{"type":"input_file","file_id":"f"}]}]}`)
			f.expect(404, 404, "/v1/chat/completions", chat("sim-large", "sim: error=500"))
			stop := f.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"r"}`)
			f.chat(404, 404)
			f.chat(0, 502)
			f.lift(1, stop)
			id := f.chat(404, 200).header.Get("Andon-Request-Id")
			if d := f.g.decisions.Find(id); d == nil || d.ServedBy != "sim-small" || !strings.Contains(d.Detail, "withdrawn") {
				t.Errorf("the explanation is %+v", d)
			}
		}
		before := f.calls.Load()
		for range 5 {
			f.chat(404, 200)
		}
		if n := f.calls.Load() - before; n > 1 { // On a slow machine, one may be a trial.
			t.Errorf("the withdrawn model got %d requests", n)
		}
		f.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"models":["sim-large"]},"reason":"r"}`)
		f.chat(404, 403)
	})
}

func TestFailover_CountsARequestOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := startFailingModel(t, nil)
		f.apply(1, `{"kind":"rate","params":{"metric":"requests","limit":2,"window":"1h"},"scope":{"all":true},"reason":"r"}`)
		f.chat(500, 200)
		f.chat(500, 200)
		f.chat(500, 429)
	})
}

func TestFailover_ASuccessfulTrialEndsIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := startFailingModel(t, nil)
		m, earlier := f.g.catalog().ByName["sim-large"], time.Now().Add(-time.Hour)
		tracker := m.Tracker()
		for caller := range uint64(3) {
			tracker.CountFailure(earlier, failover.Source{caller + 1}, order.CauseWithdrawn, false)
		}
		if f.chat(404, 200); f.calls.Load() != 1 {
			t.Error("the request was no trial")
		}
		tracker.CountSuccess(earlier, failover.Source{1}, true)
		if f.chat(200, 200); tracker.Cause() != "" {
			t.Error("the failover goes on")
		}
	})
}
