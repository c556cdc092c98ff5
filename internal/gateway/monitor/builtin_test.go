package monitor

import (
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"andon/internal/lib/detect"
	"andon/internal/lib/sensitive"
	"andon/order"
)

func startSecrets(t *testing.T, report func(order.GatewaySignal)) (*Monitor, *Request) {
	other, _ := start(t, nil)
	other.queue.pool.report = report
	b, s := detect.Builtin(sensitive.Secrets), sampleOf(other)
	return other.queue.pool.Monitor(Config{Name: "secrets", Share: 1, Direction: "both", Threshold: 0.5, Scorer: b, Builtin: b, Pseudonym: strings.ToUpper}),
		&Request{User: "u", Wire: s.wire, Route: s.route}
}

func TestBuiltin_ReportsCategories(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		found := make(chan string, 4)
		m, r := startSecrets(t, func(s order.GatewaySignal) { found <- fmt.Sprint(s.User, *s.Score, s.Data) })
		key, filler := sensitive.MakeExample(sensitive.Secrets), strings.Repeat(" long ", 30_000)
		body := prompt(filler + key + filler)
		m.OfferPrompt(r, body)
		sampleOf(m).Prompt(body)
		clear(body)
		got := <-found
		sampleOf(m).Answer([]byte(`{"choices":[{"index":0,"message":{"content":"` + key + `"}}]}`))
		if got += ", " + <-found; got != "U1 map[category:aws direction:input], 1 map[category:aws direction:output]" || m.Status().Scored != 2 {
			t.Error(got, m.Status())
		}
	})
}

func TestBuiltin_FindsASecretInEachRequestOfAConversation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var found atomic.Int64
		m, r := startSecrets(t, func(order.GatewaySignal) { found.Add(1) })
		history := `{"role":"user","content":"` + strings.Repeat(" long ", 1000) + `"}`
		for _, turn := range []string{"hello", sensitive.MakeExample(sensitive.Secrets), "thanks", "bye"} {
			history += `,{"role":"user","content":"` + turn + `"}`
			m.OfferPrompt(r, []byte(`{"messages":[`+history+`]}`))
			time.Sleep(time.Second)
		}
		if found.Load() != 3 {
			t.Errorf("the secret was found in %d of 3 requests", found.Load())
		}
	})
}

func TestBuiltin_QueuesOnlyTheTextOfALargeBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var found atomic.Int64
		m, r := startSecrets(t, func(order.GatewaySignal) { found.Add(1) })
		body := []byte(`{"messages":[{"role":"user","content":[{"type":"image_url","image_url":{"url":"data:image/png;base64,` +
			strings.Repeat("iVBORw0K", maxCopiedBody/8) + `"}},{"type":"text","text":"` + sensitive.MakeExample(sensitive.Secrets) + `"}]}]}`)
		m.OfferPrompt(r, body)
		clear(body)
		if queued := m.queue.bytes.Load(); queued > 1000 {
			t.Errorf("the queue holds %d bytes", queued)
		}
		time.Sleep(time.Second)
		if found.Load() != 1 || m.queue.bytes.Load() != 0 {
			t.Errorf("the secret was found %d times, and %d bytes stay in the queue", found.Load(), m.queue.bytes.Load())
		}
	})
}

func TestBuiltin_KeepsToItsShareOfTheProcessors(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	synctest.Test(t, func(t *testing.T) {
		var worked atomic.Int64 // Each prompt takes a millisecond on the fake clock.
		m, r := startSecrets(t, func(order.GatewaySignal) { worked.Add(1); time.Sleep(time.Millisecond) })
		body := prompt(sensitive.MakeExample(sensitive.Secrets))
		for range MaxWaiting + 5 {
			m.OfferPrompt(r, body)
		}
		time.Sleep(10 * time.Second)
		if ms := worked.Load(); ms < 200 || ms > 400 || m.Status().Dropped != 5 {
			t.Errorf("worked for %d of 20000 ms: %+v", ms, m.Status())
		}
	})
}

func BenchmarkOfferPrompt(b *testing.B) {
	p := NewPool(nil, nil)
	p.Close() // The loop takes the worker's place.
	m, body := p.Monitor(Config{Share: 1, Builtin: sensitive.Secrets}), make([]byte, 4096)
	for b.Loop() {
		m.OfferPrompt(&Request{}, body)
		waiting, _ := m.queue.prompts.Take()
		m.queue.releaseBody(waiting.body)
	}
}
