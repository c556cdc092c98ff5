package control

import (
	"bytes"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/ledger"
)

// BenchmarkCommand posts corrections over loopback. Each is durable in SQLite with a signed
// checkpoint, signed as an order, and published. It reports the median and the 99th
// percentile besides the mean.
func BenchmarkCommand(b *testing.B) {
	w := newWorld(b, func(c *core.Config) { c.Logger = slog.New(slog.DiscardHandler) })
	w.gate("gw-1", true)
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	var took []time.Duration
	for b.Loop() {
		began := time.Now()
		req, err := http.NewRequestWithContext(b.Context(), "POST", "http://"+w.c.Addr()+apiRoot+"/corrections", bytes.NewReader([]byte(stopLarge)))
		must(b, err)
		req.Header.Set("Authorization", "Bearer "+w.token)
		resp, err := client.Do(req)
		must(b, err)
		if resp.StatusCode != 201 {
			b.Fatal(resp.Status)
		}
		_, err = io.Copy(io.Discard, resp.Body)
		must(b, err)
		resp.Body.Close()
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	b.ReportMetric(float64(took[len(took)/2].Microseconds())/1000, "ms-median")
	b.ReportMetric(float64(took[len(took)*99/100].Microseconds())/1000, "ms-p99")
}

// BenchmarkFold reads a ledger of 1,000 corrections, of which all but the last hundred were
// lifted.
func BenchmarkFold(b *testing.B) {
	c := newWorld(b, nil).c
	var entries []ledger.Entry
	add := func(kind string, v any) {
		entries = append(entries, ledger.Entry{Seq: uint64(len(entries)), At: time.Now(), Type: kind, Actor: "op-1", Body: core.Body(v)})
	}
	cor, err := correction.Parse([]byte(stopLarge))
	must(b, err)
	cor, err = c.preview.Check(cor, time.Now())
	must(b, err)
	for i := range 1000 {
		cor.ID = "c-" + strconv.Itoa(i+1)
		add(entry.TypeCreated, entry.CreatedBody{Correction: cor})
		if i < 900 {
			add(entry.TypeLifted, entry.ChangedBody{ID: cor.ID, Reason: "done"})
		}
	}
	for b.Loop() {
		s := state.New()
		for _, e := range entries {
			if _, err := s.Fold(e); err != nil {
				b.Fatal(err)
			}
		}
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*len(entries)), "µs/entry")
}

// BenchmarkClockTick measures the checks that the control plane runs four times a second,
// with 10,000 reviewed stops whose lifting was approved.
func BenchmarkClockTick(b *testing.B) {
	w := newWorld(b, func(c *core.Config) { c.Evidence = true })
	cor, err := correction.Parse([]byte(stopLarge))
	must(b, err)
	cor, err = w.c.preview.Check(cor, time.Now())
	must(b, err)
	w.changeState(func(s *state.State) {
		add := func(kind string, v any) {
			_, err := s.Fold(ledger.Entry{Seq: s.Size, At: time.Now(), Type: kind, Actor: "op-1", Body: core.Body(v)})
			must(b, err)
		}
		for i := range 10_000 {
			n := strconv.Itoa(i + 1)
			cor.ID = "c-" + n
			add(entry.TypeCreated, entry.CreatedBody{Correction: cor})
			add(entry.TypeReviewed, entry.ReviewedBody{ID: "v-" + n, Finding: "justified"})
			add(entry.TypeAsked, entry.AskedBody{ID: "a-" + n, Do: "lift", Subject: cor.ID})
			add(entry.TypeGiven, entry.AnsweredBody{ID: "a-" + n})
			add(entry.TypeCarried, entry.EndedBody{ID: "a-" + n, Then: 1})
			add(entry.TypeLifted, entry.ChangedBody{ID: cor.ID})
		}
	})
	for b.Loop() {
		w.c.recordOnce(b.Context())
	}
}
