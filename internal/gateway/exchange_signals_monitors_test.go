package gateway

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// Calls on every API end while the detector has not answered yet, and their answers are scored.
func TestMonitorsScoreAnswersWithoutDelayingThem(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		release := make(chan struct{})
		detector := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			select {
			case <-release:
			case <-r.Context().Done():
			}
			fmt.Fprintf(w, `{"results":[{"category_scores":{"any":%d}}]}`, min(strings.Count(string(body), "a secret plan"), 1))
		}))
		t.Cleanup(detector.Close)
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) {
			c.Detectors = []settings.Detector{{Name: "guard", Type: "moderation", URL: detector.URL, Model: "m", Timeout: time.Minute,
				Monitor: settings.Monitor{Share: "100%", Direction: "output", Models: []string{"sim-large"}}}}
		})
		const says = `"sim: text=\"a secret plan\""`
		calls := int64(0)
		for _, stream := range []bool{false, true} {
			gemini := map[bool]string{false: "generateContent", true: "streamGenerateContent?alt=sse"}[stream]
			for path, body := range map[string]string{
				"/v1/chat/completions":               fmt.Sprintf(`{"model":"sim-large","stream":%v,"messages":[{"role":"user","content":%s}]}`, stream, says),
				"/v1/responses":                      fmt.Sprintf(`{"model":"sim-large","stream":%v,"input":%s}`, stream, says),
				"/v1/messages":                       fmt.Sprintf(`{"model":"sim-large","stream":%v,"max_tokens":64,"messages":[{"role":"user","content":%s}]}`, stream, says),
				"/v1beta/models/sim-large:" + gemini: `{"contents":[{"role":"user","parts":[{"text":` + says + `}]}]}`,
			} {
				if a := send(t, g, path, body, "Anthropic-Version", map[bool]string{true: "2023-06-01"}[path == "/v1/messages"]); a.status != http.StatusOK {
					t.Fatalf("%s: %d %s", path, a.status, a.body)
				}
				calls++
			}
		}
		send(t, g, "/v1/chat/completions", chat("sim-small", "a model that is not monitored"))
		m := g.catalog().Monitors[0]
		if s := m.Status(); s.Scored != 0 {
			t.Fatalf("%+v", s)
		}
		close(release)
		p.await("a finding for each answer", func() bool { return m.Status().Flagged == calls })
		if s := m.Status(); s.Scored != calls || s.Failed+s.Dropped+s.Waiting != 0 {
			t.Errorf("%+v", s)
		}
	})
}

// What a gateway has seen itself needs no order that lists the descendants.
func TestAStopOfASessionFollowsResponsesAndCancelsJobs(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), pass)
		g.jobs.Pace = time.Millisecond
		respond := func(members string, headers ...string) (id string, status int) {
			a := send(t, g, "/v1/responses", `{"model":"sim-large",`+members+`}`, headers...)
			return regexp.MustCompile(`resp_\w+`).FindString(a.body), a.status
		}
		after := func(id string) string { return `"input":"hello","previous_response_id":"` + id + `"` }
		first, _ := respond(`"input":"hello","stream":true`, "Andon-Session", "root")
		second, _ := respond(after(first))
		other, _ := respond(`"input":"hello"`, "Andon-Session", "other")
		job, _ := respond(`"input":"`+slow+`","background":true`, "Thread-Id", "child", "X-Codex-Parent-Thread-Id", "root")
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"sessions":["root"]},"reason":"test"}`)
		p.awaitWork(job, stopped(order.StopCancelled))
		for id, want := range map[string]int{first: 503, second: 503, other: 200} {
			if _, status := respond(after(id)); status != want {
				t.Errorf("after %q: %d, want %d", id, status, want)
			}
		}
	})
}

// After a restart, a job has only the pseudonyms of its users.
func TestAPseudonymCancelsJobsAfterARestart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s, dir := newPlane(t), startSim(t), t.TempDir()
		change := func(c *Config) { pass(c); c.Data = dir }
		g, stop := p.launch(s, change)
		file := idOf(t, upload(t, g, "batch", line("a", chat("sim-large", slow, `,"user":"Alice"`))))
		batch := idOf(t, newBatch(t, g, file))
		stop()
		g, stop = p.launch(s, change)
		defer stop()
		g.jobs.Pace = time.Millisecond
		p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"users":["`+g.pseudo.Of("alice")+`"]},"reason":"test"}`)
		p.awaitWork(batch, stopped(order.StopCancelled))
		if a := newBatch(t, g, file); a.status != http.StatusForbidden {
			t.Errorf("another batch of the user's file: %d %s", a.status, a.body)
		}
	})
}
