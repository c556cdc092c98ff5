package gateway

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/identity"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/snapshot"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
)

// The states of a call. A call leaves the state running once, by compare-and-swap: the first
// reason to end it counts.
const (
	running int32 = iota
	cut           // a correction, the on_stale setting, a revoked key or a shutdown ended it
	gone          // its client disconnected
	done
)

var errCut = errors.New("a correction ended the request")

// call is one request, from before it is decided until its last byte.
//
// A sweep reads id, req, caller, model, others, wire, route, can and hook. They do not change while
// the call is in the registry; left does, by registry.change.
type call struct {
	id     string // of the request
	req    correction.Request
	left   *correction.Request // req without what was removed from the request; nil: nothing was; see asSent
	caller *identity.Caller
	model  *catalog.Model
	others []*catalog.Model // other models that the body lets the provider use: decided as well
	kept   effect.Kept      // the models that it has left, whose restrictions still apply
	wire   wire.Wire
	route  wire.Route
	can    upstream.Capabilities // of its transport
	hook   *hookStage            // nil: it is no check from a hook
	sent   bool                  // a provider may have received the request; only the call's goroutine uses it

	canChangeSeller bool // false until it turns to a fallback at another of Claude's sellers; see checkSeller

	providerChooses bool             // the caller lets the provider choose a fallback; see acceptProviderChoice
	choices         []*catalog.Model // what the provider may choose from; empty if the gateway removes that option

	responder atomic.Pointer[catalog.Responder] // the first other model that its response has named; nil: none so far

	laterResponders atomic.Pointer[[]*catalog.Responder] // the further ones

	userAgent string // of the client, which decides how a stream is ended

	explained atomic.Pointer[reason] // of the last refusal that was described for the caller

	state  atomic.Int32
	why    atomic.Pointer[reason]
	conn   attachment
	starts attachment                              // replaces conn while a job starts, because corrections wait for that response
	cancel atomic.Pointer[context.CancelCauseFunc] // ends waiting: for a connection, or for a limit
	client http.ResponseController

	usageWait atomic.Int64 // nanoseconds for which the stream is read on if its client leaves now; see chooseUsageWait

	waitingSince atomic.Int64                  // its age when it began to wait for its first content; 0: it does not wait
	pausedSince  atomic.Int64                  // likewise for further content; see beginPause
	lane         atomic.Pointer[outcomes.Lane] // nil: its silences say nothing about its model
	hasMissed    atomic.Bool                   // checkWaits has counted its silence against its fallback.
	hasOutage    atomic.Bool                   // Its deployment had an outage when checkWaits last found it silent.
	move         *move                         // nil: it has not turned to a fallback

	began time.Time
	asked *catalog.Model // the model that the caller asked for; nil: not decided

	out   sync.Mutex      // held while events are written
	sink  ender           // under out: through which a sweep may write the end of the stream; nil if it may not
	told  bool            // under out: a sweep has written the end
	woken <-chan struct{} // if told: closed when its goroutine may go on
	again bool            // under out: that end told the caller that the same call would be served now

	silentChecks uint8     // under out: checks for silence since the last write; see checkSilences
	silent       *exchange // under out: through which a keep-alive may be written; nil if none may

	calls atomic.Pointer[filter.Calls] // the tools that its streamed answer has called so far; nil: unknown, or the caller has received nothing

	stands wire.Position // under out: the caller's position in a stream with numbered events

	retryAfter time.Duration // of the limit that refused it
	end        atomic.Pointer[ending]

	shard      *shard
	prev, next *call
}

// attachment holds the handle that ends a call's current attempt at its provider. Its lock is taken only
// by the call's goroutine and by whoever ends the call.
type attachment struct {
	mu   sync.Mutex
	body upstream.Body // nil: the attempt has not reached the transport
}

func (a *attachment) Load() upstream.Body {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.body
}

func (a *attachment) Store(body upstream.Body) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.body = body
}

// reason is why a call is refused or ended. Many calls share one, so it is not changed.
type reason struct {
	ruleset *ruleset.Ruleset
	refused []*correction.Rule // most severe first; nil for the on_stale setting or a key
	status  int
	code    string
	detail  string
	alone   bool   // no fallback is offered: all were tried
	swept   bool   // ruleset ended the call, since it refuses or changes its request
	varies  bool   // the cause is the answer or a failure, so the same request may pass next time
	clamp   string // the session clamp that the call exceeds
	cause   string // as in outcomes.Refusal, if the other fields do not show it

	isMistake      bool // the caller's own, such as a revoked key
	lacksFile      bool // see jobStage.noteMissingFile
	isFallbackFull bool // the fallback would have served the call, but had reached its capacity
}

// and combines why a model is refused with why its fallback is. r may be nil.
func (r *reason) and(instead *reason) *reason {
	if r == nil {
		return instead
	}
	all := *r
	all.alone = true
	if len(r.refused) > 0 {
		all.refused = slices.Clone(r.refused)
		for _, rule := range instead.refused {
			if !slices.Contains(all.refused, rule) {
				all.refused = append(all.refused, rule)
			}
		}
	}
	return &all
}

// onlyThisCall reports whether a filter, a limit or a disabled feature refuses, so that other calls to the model are served.
func (r *reason) onlyThisCall() bool {
	if len(r.refused) == 0 {
		return false
	}
	top := r.refused[0]
	return top.Filter() != nil || top.Correction.Kind == correction.Rate || len(top.Correction.Params.Disable) > 0
}

// An ender writes the last bytes of an answer without blocking. more means that further bytes
// have to follow.
type ender interface {
	End(p []byte, more bool) bool
}

// A waker wakes the goroutine of a call that was ended.
type waker struct {
	conn   upstream.Body
	cancel *context.CancelCauseFunc
}

func (w waker) wake() {
	if w.conn != nil {
		w.conn.Interrupt()
	}
	if w.cancel != nil {
		(*w.cancel)(errCut)
	}
}

// mark ends the call if it still runs, and reports whether it did. The caller of mark then wakes
// the call's goroutine with the waker.
func (c *call) mark(to int32, why *reason) (waker, bool) {
	if why != nil {
		c.why.CompareAndSwap(nil, why)
	}
	if !c.state.CompareAndSwap(running, to) {
		return waker{}, false
	}
	return waker{c.conn.Load(), c.cancel.Load()}, true
}

// depart ends the call because its client has disconnected.
func (c *call) depart() {
	if w, ok := c.mark(gone, nil); ok {
		c.wakeAfterUsageWait(w)
	}
}

// hold stores the connection to the provider, so that the call can be interrupted. It reports
// false if the call was ended meanwhile.
func (c *call) hold(conn upstream.Body) bool {
	c.conn.Store(conn)
	return c.state.Load() == running
}

// flightStates names the states of a call in snapshots.
var flightStates = [...]snapshot.State{running: snapshot.Running, cut: snapshot.Cut, gone: snapshot.Gone}

// countIn counts the call for a snapshot, unless it is done.
func (c *call) countIn(flight snapshot.Flight, now time.Time) {
	if state := c.state.Load(); state != done && c.model != nil {
		flight.Count(c.model, flightStates[state], now.Sub(c.began))
	}
}

// force closes the connections of a call that was ended and whose goroutine did not react: it
// may be blocked by a client that does not read, while the provider goes on generating. It
// reports whether there was anything to close.
func (c *call) force(now time.Time) bool {
	if c.state.Load() != cut {
		return false
	}
	if conn := c.conn.Load(); conn != nil {
		conn.Close()
	}
	c.client.SetWriteDeadline(now.Add(time.Second))
	return true
}

// registry holds every running call. It has 64 shards, so that calls rarely wait for one
// another, and a sweep locks one of them for well under a millisecond.
type registry struct {
	turn   atomic.Uint32
	shards [64]shard
}

type shard struct {
	mu    sync.Mutex
	first *call
	n     atomic.Int32
	_     [64]byte // keeps shards in different cache lines
}

// add registers a call. A call is registered before it is decided: a ruleset that is swapped in
// later finds it in its sweep, and one that was swapped in earlier decides it.
func (g *registry) add(c *call) {
	s := &g.shards[g.turn.Add(1)%uint32(len(g.shards))]
	s.mu.Lock()
	c.shard, c.prev, c.next = s, nil, s.first
	if s.first != nil {
		s.first.prev = c
	}
	s.first = c
	s.n.Add(1)
	s.mu.Unlock()
}

func (g *registry) remove(c *call) {
	s := c.shard
	if s == nil {
		return
	}
	s.mu.Lock()
	if c.prev != nil {
		c.prev.next = c.next
	} else {
		s.first = c.next
	}
	if c.next != nil {
		c.next.prev = c.prev
	}
	s.n.Add(-1)
	s.mu.Unlock()
	c.shard, c.prev, c.next = nil, nil, nil
}

// change runs f while no sweep reads the call.
func (g *registry) change(c *call, f func()) {
	c.shard.mu.Lock()
	defer c.shard.mu.Unlock()
	f()
}

// each visits the calls of shard i.
func (g *registry) each(i int, visit func(*call)) {
	s := &g.shards[i]
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := s.first; c != nil; c = c.next {
		visit(c)
	}
}

// len is the number of running calls. It takes no lock, because a heartbeat that waits for one delays the next order.
func (g *registry) len() (n int) {
	for i := range g.shards {
		n += int(g.shards[i].n.Load())
	}
	return n
}

// wait returns a context that ends with the client's request or when the call is ended. A call
// uses it while it waits for anything but its connection. The second result has to be called
// after the wait.
func (c *call) wait(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	c.cancel.Store(&cancel)
	if c.state.Load() != running {
		cancel(errCut)
	}
	return ctx, func() {
		c.cancel.Store(nil)
		cancel(nil)
	}
}

// all visits every call that runs.
func (r *registry) all(visit func(*call)) {
	for i := range r.shards {
		r.each(i, visit)
	}
}

// measureAge returns the time since the request began. It is positive even if the clock has not moved, because a
// timing of zero means that its event has not happened.
func (c *call) measureAge() time.Duration { return max(time.Since(c.began), time.Nanosecond) }
