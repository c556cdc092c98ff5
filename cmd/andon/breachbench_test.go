//go:build slow

package main

import (
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/preparation/drill"
)

// BenchmarkBreach measures the time from a breach until access is restricted again, on 3 gateways that are
// processes of their own. A stop and a filter are being restored. The clock starts when a caller sends the prompt that
// the filter finds, and ends when a running stream has been cut and a new call refused at every gateway.
func BenchmarkBreach(b *testing.B) {
	f := startDrillFleet(b, 3)
	var stop, filter api.Correction
	f.api("/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"a benchmark"}`, &stop)
	f.api("/corrections", `{"kind":"capability","params":{"filter":{"direction":"input","detector":"patterns","patterns":["zebra"],"action":"block"}},"scope":{"models":["sim-large"]},"reason":"a benchmark"}`, &filter)
	chat := func(t *tap, text string) *http.Response {
		r, err := http.NewRequestWithContext(b.Context(), http.MethodPost, "http://"+t.to+"/v1/chat/completions",
			strings.NewReader(`{"model":"sim-large","stream":true,"messages":[{"role":"user","content":"`+text+`"}]}`))
		f.check(err)
		r.Header.Set("Authorization", "Bearer "+f.keys["acme"])
		r.Header.Set("Content-Type", "application/json")
		resp, err := anybody.Do(r)
		f.check(err)
		return resp
	}
	ends := func(resp *http.Response, status int, text string) {
		defer resp.Body.Close()
		if body, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != status || !strings.Contains(string(body), text) {
			b.Fatalf("%s, %v: %.500s", resp.Status, err, body)
		}
	}
	var took []float64
	for b.Loop() {
		var v api.Restoration
		f.api("/restorations?wait=10s", `{"corrections":["`+stop.ID+`","`+filter.ID+`"],"reason":"a benchmark","steps":[{"share":1,"soak":"1h","breach":"finds >= 1"}]}`, &v)
		var streams []*http.Response
		for _, t := range f.taps {
			streams = append(streams, chat(t, "sim: tokens=3000 interval=10ms"))
		}
		time.Sleep(rand.N(time.Second)) // a breach comes at any time between two heartbeats
		sent := time.Now()
		found := chat(f.taps[0], "zebra")
		for i, t := range f.taps {
			ends(streams[i], http.StatusOK, "andon_correction")
			ends(chat(t, "hello"), http.StatusServiceUnavailable, "andon_correction")
		}
		took = append(took, drill.MS(time.Since(sent)))
		found.Body.Close()
		f.api("/restorations/"+v.ID+"/abort", `{"reason":"measured"}`, &v)
	}
	slices.Sort(took)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(took[len(took)/2], "breach_ms_p50")
	b.ReportMetric(took[len(took)-1], "breach_ms_max")
}
