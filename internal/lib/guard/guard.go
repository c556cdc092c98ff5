// Package guard keeps a panic from ending the process.
//
// A panic that is not recovered ends every call, every stream and the control plane with it.
// Code that handles messages, files, provider answers or timers therefore runs under a
// [Guard], which guarantees:
//
//   - a panic ends only the work that panicked;
//   - it is logged with its stack and counted (andon_panics_total), and [Guard.ListFailing] names a task that repeats it;
//   - the caller gets an error and decides what applies from then on: work that failed half
//     way must not loosen any restriction.
//
// A [Group] passes a panic of a goroutine on to the goroutine that waits for it, where a Guard
// can handle it.
package guard

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// ErrPanic is wrapped by the error for every panic that was recovered.
var ErrPanic = errors.New("an internal error occurred; see the server's log")

// LogMessage is logged for each panic. Tests look for it.
const LogMessage = "an internal error stopped this task; the process keeps running"

// A task is failing if it has panicked so often within this time.
const (
	failingPanics = 3
	failingWithin = 10 * time.Minute
)

// again is how long [Guard.Keep] waits before it restarts a service.
const again = time.Second

// Guard runs work that must not end the process. It is a [prometheus.Collector],
// and safe for concurrent use.
type Guard struct {
	log *slog.Logger
	*prometheus.CounterVec

	mu     sync.Mutex
	recent map[string][]time.Time // the last panics of each task
}

// New returns a Guard that logs to log.
func New(log *slog.Logger) *Guard {
	return &Guard{log: log, recent: map[string][]time.Time{}, CounterVec: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "andon_panics_total", Help: "Panics that Andon recovered from, by the task that panicked. Each panic is a bug, and the log has its stack trace.",
	}, []string{"doing"})}
}

// Do runs f. If f panics, Do returns an error that wraps [ErrPanic]. doing names the work in
// the log and the metric: a fixed text, never one from a request.
func (g *Guard) Do(doing string, f func()) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = g.Caught(doing, p)
		}
	}()
	f()
	return nil
}

// Caught logs and counts a panic that the caller recovered itself; p is what recover returned.
func (g *Guard) Caught(doing string, p any) error {
	stack := debug.Stack()
	if c, ok := p.(*forwarded); ok {
		p, stack = c.value, c.stack
	}
	g.WithLabelValues(doing).Inc()
	g.notePanic(doing)
	g.log.Error(LogMessage, "doing", doing, "panic", fmt.Sprint(p), "stack", string(stack))
	return fmt.Errorf("%s: %w (%v)", doing, ErrPanic, p)
}

func (g *Guard) notePanic(doing string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	times := append(g.recent[doing], time.Now())
	g.recent[doing] = times[max(0, len(times)-failingPanics):]
}

// ListFailing returns the sorted names of the tasks that panic again and again.
func (g *Guard) ListFailing() (tasks []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for doing, times := range g.recent {
		if len(times) == failingPanics && time.Since(times[0]) < failingWithin {
			tasks = append(tasks, doing)
		}
	}
	slices.Sort(tasks)
	return tasks
}

// Keep runs a service until it returns. If the service panics, Keep restarts it a second
// later, unless done is closed.
func (g *Guard) Keep(done <-chan struct{}, doing string, service func()) {
	for g.Do(doing, service) != nil {
		t := time.NewTimer(again)
		select {
		case <-done:
			t.Stop()
			return
		case <-t.C:
		}
	}
}

// Group runs functions concurrently. The zero value is ready to use.
type Group struct {
	wg    sync.WaitGroup
	mu    sync.Mutex
	first *forwarded
}

// forwarded is a panic that is passed on to another goroutine.
type forwarded struct {
	value any
	stack []byte
}

// Go runs f in its own goroutine.
func (g *Group) Go(f func()) {
	g.wg.Go(func() {
		defer func() {
			if p := recover(); p != nil {
				g.mu.Lock()
				defer g.mu.Unlock()
				if g.first == nil {
					g.first = &forwarded{p, debug.Stack()}
				}
			}
		}()
		f()
	})
}

// Wait waits until all functions have returned. If one of them panicked, Wait panics with the
// same value.
func (g *Group) Wait() {
	g.wg.Wait()
	if g.first != nil {
		panic(g.first)
	}
}
