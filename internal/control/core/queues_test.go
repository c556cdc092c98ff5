package core_test

import (
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"andon/internal/control/core"
	"andon/internal/lib/bus"
)

// TestNobodyWaitsForAnother checks that a gateway that floods a subject only delays itself,
// that its queue is bounded, and that each gateway's messages stay in order.
func TestNobodyWaitsForAnother(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	dropped, handled := 0, map[string][]string{}
	gate := make(chan struct{})
	done := make(chan struct{}, 4*core.MaxWaiting)
	l := &core.Queues{Full: func(string) { dropped++ }, F: func(m bus.Msg) {
		if m.Subject == "x.flood" {
			<-gate
		}
		mu.Lock()
		handled[m.Subject] = append(handled[m.Subject], string(m.Data))
		mu.Unlock()
		done <- struct{}{}
	}}
	await := func(n int) {
		t.Helper()
		for range n {
			select {
			case <-done:
			case <-time.After(30 * time.Second):
				t.Fatal("what one gateway says waits for another")
			}
		}
	}
	for i := range 3 * core.MaxWaiting {
		l.Take(bus.Msg{Subject: "x.flood", Data: fmt.Append(nil, i)})
	}
	for i := range 100 {
		l.Take(bus.Msg{Subject: "x.calm", Data: fmt.Append(nil, i)})
	}
	await(100)
	if dropped < core.MaxWaiting {
		t.Errorf("%d were dropped, and at most %d may wait", dropped, core.MaxWaiting)
	}
	close(gate)
	await(3*core.MaxWaiting - dropped)
	mu.Lock()
	defer mu.Unlock()
	for subject, said := range handled {
		last := -1
		for _, text := range said {
			i, err := strconv.Atoi(text)
			if err != nil || i <= last {
				t.Fatalf("%s: %s came after %d", subject, text, last)
			}
			last = i
		}
	}
	large := &core.Queues{Full: func(string) { dropped = -1 }, F: func(bus.Msg) { <-t.Context().Done() }}
	for range 4 {
		large.Take(bus.Msg{Subject: "x.large", Data: make([]byte, core.MaxWaitingBytes/2+1)})
	}
	if dropped != -1 {
		t.Error("bytes that wait have no bound")
	}
}
