package gateway

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"weak"

	envoy "andon/internal/gateway/extproc/extproctest"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// Later requests reuse the buffer of a body, so nothing may refer to it once its request has ended.
// These tests change the pool of exchanges, so they must not run in parallel.

type bodyBuffer [8 * bufferSize]byte

// watchedBuffers knows the body buffers of all exchanges, without keeping them alive.
type watchedBuffers struct {
	mu  sync.Mutex
	all []weak.Pointer[bodyBuffer]
}

func watchBodyBuffers(t *testing.T) *watchedBuffers {
	w := new(watchedBuffers)
	usual := exchanges.New
	t.Cleanup(func() { exchanges.New = usual })
	exchanges.New = func() any {
		buffer := new(bodyBuffer)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.all = append(w.all, weak.Make(buffer))
		x := newExchange()
		x.body = buffer[:0]
		return x
	}
	runtime.GC() // Two collections empty a pool.
	runtime.GC()
	return w
}

func (w *watchedBuffers) listLive() (live []*bodyBuffer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, pointer := range w.all {
		if buffer := pointer.Value(); buffer != nil {
			live = append(live, buffer)
		}
	}
	return live
}

func (w *watchedBuffers) awaitCollection(p *plane) {
	p.await("the end of all references to the body", func() bool {
		runtime.GC()
		return len(w.listLive()) == 0
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.all) == 0 {
		p.t.Error("the request did not use a watched buffer")
	}
}

func largeStreamRequest(prompt string) string {
	return chat("sim-large", prompt, offersSQL, `,"stream":true,"user":"u-17"`, strings.Repeat(" ", 2*bufferSize))
}

func TestBodyBuffer_IsUnusedAfterAStream(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		buffers := watchBodyBuffers(t)
		const prompt = `sim: text="yes"`
		detector := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			fmt.Fprintf(w, `{"results":[{"category_scores":{"any":%d}}]}`, min(strings.Count(string(body), "sim: text="), 1))
		}))
		t.Cleanup(detector.Close)
		f := startFailingModel(t, func(c *Config) {
			recordText(c)
			c.Detectors = append(c.Detectors, settings.Detector{Name: "guard", Type: "moderation", URL: detector.URL, Model: "m",
				Timeout: time.Minute, Monitor: settings.Monitor{Share: "100%", Direction: "input"}})
		})
		f.status.Store(529) // The request is sent again, to the fallback.
		f.apply(1, phraseFilter("input", "block"))

		r := httptest.NewRequest("POST", chatPath, strings.NewReader(largeStreamRequest(prompt)))
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Authorization", "Bearer "+secret)
		w := httptest.NewRecorder()
		f.g.ServeHTTP(w, r)
		for _, buffer := range buffers.listLive() {
			clear(buffer[:]) // as the next request would
		}
		if w.Header().Get("Andon-Fallback-From") == "" || !strings.Contains(w.Body.String(), "[DONE]") {
			t.Fatalf("got %d %v %s, want the fallback's stream", w.Code, w.Header(), w.Body)
		}

		f.await("the prompt in the transcript", func() bool {
			steps, _ := listRecordedSteps(t, f.g)
			return slices.Contains(steps, "user: "+prompt)
		})
		f.await("the prompt at the monitor", func() bool {
			for _, m := range f.g.catalog().Monitors {
				if m.Status().Flagged > 0 {
					return true
				}
			}
			return false
		})
		buffers.awaitCollection(f.plane)
	})
}

func TestBodyBuffer_IsUnusedAfterAStreamBehindEnvoy(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		buffers := watchBodyBuffers(t)
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) {
			recordText(c)
			c.ExtProc.Listen = "127.0.0.1:0"
			c.Upstreams = nil
			c.Models[0].Upstream = ""
			c.Models[1].Upstream = ""
		})
		s := askAsEnvoy(t, g, envoyChat, largeStreamRequest("hi"))
		s.Send(envoyStreamHeaders, envoy.ResponseBody(envoyEvent+"data: [DONE]\n\n", true))
		awaitRecordedSteps(t, g, "user: hi", "text: word")
		buffers.awaitCollection(p)
	})
}
