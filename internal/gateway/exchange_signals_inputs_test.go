package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/lib/sensitive"
	"andon/internal/lib/testx/bubble"
)

func TestMonitors_ReadTheSameInputsAsFilters(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		key := sensitive.MakeExample(sensitive.Secrets)
		detector := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			fmt.Fprintf(w, `{"results":[{"category_scores":{"any":%d}}]}`, min(strings.Count(string(body), key), 1))
		}))
		t.Cleanup(detector.Close)
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) {
			c.Upstreams[0].Server = "vllm"
			c.Detectors = []settings.Detector{{Name: "guard", Type: "moderation", URL: detector.URL, Model: "m", Timeout: time.Minute,
				Monitor: settings.Monitor{Share: "100%"}}}
		})
		requests := [][2]string{
			{"/v1/embeddings", `{"model":"sim-large","input":%q}`},
			{"/v1/embeddings", `{"model":"sim-large","input":["a",%q]}`},
			{"/v1/rerank", `{"model":"sim-large","query":"a","documents":[%q]}`},
			{"/v1/moderations", `{"model":"sim-large","input":%q}`},
			{"/v1/messages/count_tokens", `{"model":"sim-large","messages":[{"role":"user","content":%q}]}`},
			{"/v1beta/models/sim-large:embedContent", `{"content":{"parts":[{"text":%q}]}}`},
		}
		monitors := g.catalog().Monitors
		if len(monitors) != 2 {
			t.Fatalf("there are %d monitors, want guard and secrets", len(monitors))
		}
		for i, request := range requests {
			send(t, g, request[0], fmt.Sprintf(request[1], "use "+key))
			for _, m := range monitors {
				p.await(m.Name+" flags "+request[0], func() bool { return m.Status().Flagged == int64(i+1) })
			}
		}
		for _, m := range monitors {
			if s := m.Status(); s.Scored != int64(len(requests)) || s.Failed != 0 {
				t.Errorf("only the inputs are texts, but the counts are %+v", s)
			}
		}
	})
}
