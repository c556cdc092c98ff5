package outages

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim"
)

func TestAutomatic_AHangingFallbackGetsOutOfTheWay(t *testing.T) {
	play(t, automatic, func(t *testing.T, w *world) {
		w.east.Fail("big", sim.Overloaded)
		w.begin(60, chat("big"))()
		w.east.Recover("big")
		w.west.Hang(sim.AllModels)
		impatient := chat("big")
		impatient.patience = 40 * time.Second
		early := w.begin(40, impatient)
		if got := w.begin(120, impatient)(); got[200] != 120 {
			t.Errorf("from 20 seconds after the fallback began to hang, the statuses are %v", got)
		}
		if got := early(); got[0] == 0 {
			t.Error("no request has skipped the model, so the test shows nothing")
		}
	})
}

func TestFailover_EndsStalledStreamsAndLetsFlowingOnesFinish(t *testing.T) {
	play(t, `name: big, upstream: east, fallback: spare
		name: spare, upstream: west`, func(t *testing.T, w *world) {
		stream := chat("big", `,"stream":true`)
		w.expect(200, 12, stream)
		read := func(directive string) <-chan string {
			got := make(chan string, 1)
			response, err := w.SendRequest(t.Context(), w.keys[0], chatPath, strings.Replace(stream.body, "tokens=2", directive, 1))
			if err != nil {
				t.Fatal(err)
			}
			go func() {
				defer response.Body.Close()
				body, _ := io.ReadAll(response.Body)
				got <- string(body)
			}()
			return got
		}
		flowing := read("tokens=120 interval=1s")
		w.east.Misbehave("big", sim.Behavior{Pause: time.Hour})
		stalled := read("tokens=2")
		finish := w.begin(48, stream)
		time.Sleep(45 * time.Second)
		w.readOutage("big", api.OutageFailing)
		w.run("failover big --to spare")
		began := time.Now()
		if body := <-stalled; !strings.Contains(body, "upstream_stalled") || !strings.Contains(body, `"retry":true`) {
			t.Errorf("a stalled stream ends with: %s", body)
		}
		finish()
		if waited := time.Since(began); waited > 5*time.Second {
			t.Errorf("stalled streams have waited for another %s", waited)
		}
		if body := <-flowing; !strings.Contains(body, `"finish_reason":"stop"`) {
			t.Errorf("a flowing stream ends with: %s", body[max(0, len(body)-400):])
		}
	})
}

func TestStall_EmptyEventsAreNoProgress(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		listener, err := bubble.Listen(t, ":80")
		if err != nil {
			t.Fatal(err)
		}
		provider := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			w.Header().Set("Content-Type", "text/event-stream")
			io.WriteString(w, `data: {"choices":[{"index":0,"delta":{"tool_calls":[{"index":0,"id":"a","function":{"name":"search"}}]}}]}`+"\n\n")
			for strings.Contains(string(body), "seed") && r.Context().Err() == nil {
				io.WriteString(w, `data: {"choices":[{"index":0,"delta":{"tool_calls":[{"index":0,"function":{"arguments":""}}]}}]}`+"\n\n")
				w.(http.Flusher).Flush()
				time.Sleep(500 * time.Millisecond)
			}
			io.WriteString(w, `data: {"choices":[{"index":0,"delta":{},"finish_reason":"tool_calls"}]}`+"\n\ndata: [DONE]\n\n")
		})}
		go provider.Serve(listener)
		defer provider.Close()
		url := "http://" + bubble.TestHost
		config := "gateway:\n  upstreams: [{name: east, wire: openai, base_url: '" + url + "'}]\n  models: [{name: big, upstream: east}]\n"
		w := &world{Installation: apptest.Start(t, apptest.Options{Config: config}), t: t}
		w.keys = []string{w.CreateKey("acme"), w.CreateKey("globex")}
		w.expect(200, 24, chat("big", `,"stream":true`))
		empty := chat("big", `,"stream":true,"seed":1`)
		empty.patience = 25 * time.Second
		w.expect(0, 60, empty)
		w.readOutage("big", api.OutageFailing)
	})
}
