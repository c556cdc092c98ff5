package core

import (
	"context"
	"sync"
	"time"
)

const (
	// spreadTime is about how long an order takes to the gateways after its command was answered.
	spreadTime = 20 * time.Millisecond

	// MostYield bounds one wait in Priority.Yield, so that a series of commands starves nothing.
	MostYield = 40 * time.Millisecond
)

// Priority lets a command that restricts go before background work, such as notices to large
// audiences and probes. Go's scheduler has no priorities, so that work has to wait by itself. The zero
// value is ready, and it is safe for concurrent use.
type Priority struct {
	mu      sync.Mutex
	running int
	over    chan struct{} // closed when the last command is done; nil if none runs
}

// Begin marks the start of such a command. The caller calls end once, when it is answered.
func (p *Priority) Begin() (end func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running++; p.over == nil {
		p.over = make(chan struct{})
	}
	return func() { time.AfterFunc(spreadTime, p.done) }
}

func (p *Priority) done() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running--; p.running == 0 {
		close(p.over)
		p.over = nil
	}
}

// Yield waits until no such command runs or ctx ends, for at most MostYield. The caller
// holds no lock that a command needs.
func (p *Priority) Yield(ctx context.Context) {
	p.mu.Lock()
	over := p.over
	p.mu.Unlock()
	if over == nil {
		return
	}
	select {
	case <-over:
	case <-ctx.Done():
	case <-time.After(MostYield):
	}
}
