package follow

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"andon/correction"
	"andon/internal/lib/bus"
	"andon/internal/lib/guard"
	"andon/order"
)

// A rig is one agent between a scripted control plane and a gateway without requests. It runs on a fake clock,
// and only the agent's loop runs by itself, unless the gateway is a pod.
type rig struct {
	t       *testing.T
	a       *Agent
	dir     string
	gateway *scriptedGateway
	bus     *scriptedBus
	log     *logBuffer
	stop    context.CancelFunc
	planes  ControlPlanes // If it is set, restart makes the gateway a pod.

	// The control plane answers with these.
	state       order.State
	editDescent func(*order.Descent)
	editLease   func(*order.Lease)
	signer      order.Signer
}

var (
	controlKey   = must(order.GenerateSigner())
	emergencyKey = must(order.GenerateSigner())
	strangerKey  = must(order.GenerateSigner())
	errScripted  = errors.New("a scripted failure")
)

// withRig runs a test with a rig whose agent has no policy yet.
func withRig(t *testing.T, test func(*testing.T, *rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := &rig{
			t:           t,
			dir:         t.TempDir(),
			log:         new(logBuffer),
			state:       order.State{IssuedAt: time.Now().UTC()},
			editDescent: func(*order.Descent) {},
			editLease:   func(*order.Lease) {},
			signer:      controlKey,
			stop:        func() {},
		}
		r.bus = &scriptedBus{sent: map[string][][]byte{}, broken: map[string]bool{}}
		r.bus.answers = map[string]func([]byte) ([]byte, error){order.SubjectSync: r.answerSync, order.SubjectBeat: r.answerBeat}
		r.restart()
		test(t, r)
		r.stop()
		synctest.Wait()
	})
}

// withSyncedRig runs a subtest with a rig whose agent enforces revision 1, which has the stop c-1.
func withSyncedRig(t *testing.T, name string, test func(*testing.T, *rig)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		withRig(t, func(t *testing.T, r *rig) {
			r.issue(putStop("c-1"))
			r.sync()
			test(t, r)
		})
	})
}

// restart replaces the agent and the gateway, and keeps the data folder.
func (r *rig) restart() {
	r.stop()
	synctest.Wait()
	log := slog.New(slog.NewTextHandler(r.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	r.gateway = new(scriptedGateway)
	r.a = must(Open(Config{
		Name:    "gw-1",
		Boot:    "b",
		Data:    r.dir,
		Lease:   ringLease,
		Trust:   order.Trust{Control: []order.PublicKey{controlKey.Public()}, Emergency: []order.PublicKey{emergencyKey.Public()}},
		Bus:     r.bus,
		Log:     log,
		Guard:   guard.New(log),
		Gateway: r.gateway,

		IsPod:         r.planes != nil,
		ControlPlanes: r.planes,
	}))
	if r.planes != nil {
		r.a.Resume(func(o *Ordered) error {
			_, err := r.gateway.Enforce(o)
			return err
		})
	}
	ctx, stop := context.WithCancel(r.t.Context())
	r.stop = stop
	if r.planes != nil { // A pod runs all its goroutines.
		r.expectError(r.a.Start(ctx, func(_ context.Context, _ string, service func()) { go service() }), "")
	} else {
		go r.a.run(ctx)
	}
	synctest.Wait()
}

// do runs a job in the agent's loop, and waits until the agent is idle.
func (r *rig) do(job func()) {
	r.t.Helper()
	r.expectError(r.a.Do(r.t.Context(), job), "")
	synctest.Wait()
}

// sleep advances the clock, and waits until all goroutines are idle.
func (r *rig) sleep(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func newStop(id string) correction.Correction {
	return correction.Correction{
		ID:     id,
		Kind:   correction.Stop,
		Params: correction.Params{Level: "L3"},
		Scope:  correction.Scope{All: true},
		Reason: "drill",
	}
}

func putStop(id string) order.Order { return order.Order{Put: []correction.Correction{newStop(id)}} }

// issue applies an order to the control plane's state, and returns it with its signature.
func (r *rig) issue(o order.Order) []byte {
	o.Revision = r.state.Revision + 1
	o.Prev = r.state.Head
	o.IssuedAt = time.Now().UTC()
	r.expectError(r.state.Apply(&o, must(o.Head())), "")
	return must(order.Sign(o, r.signer))
}

// restore replaces the control plane's history by one without c-1, which its states do not descend from.
func (r *rig) restore(revision int) {
	r.state = order.State{}
	for n := range revision {
		r.issue(putStop(fmt.Sprint("restored-", n)))
	}
	r.editDescent = func(d *order.Descent) { d.Descends = false }
}

func (r *rig) deliver(signed []byte) { r.do(func() { r.a.take(signed, time.Now()) }) }

func (r *rig) fetch() bool {
	defer synctest.Wait()
	return r.a.fetch(r.t.Context(), r.bus, time.Second)
}

// sync gives the agent the control plane's state, and forgets the messages and requests so far.
func (r *rig) sync() {
	r.t.Helper()
	if !r.fetch() {
		r.t.Fatal("the agent did not take the state")
	}
	r.takeRequests()
	r.bus.takeMessages(order.SubjectAck)
	r.bus.takeMessages(order.SubjectSync)
}

func (r *rig) sendHeartbeat() error {
	defer synctest.Wait()
	return r.a.sendHeartbeat(r.t.Context(), r.bus, time.Second)
}

func decode[T any](data []byte) (value T) {
	if err := json.Unmarshal(data, &value); err != nil {
		panic(err)
	}
	return value
}

func (r *rig) answerSync(data []byte) ([]byte, error) {
	d := order.Descent{Protocol: order.Protocol, Held: decode[order.SyncRequest](data).Holds, State: r.state.Position(), Descends: true}
	r.editDescent(&d)
	return order.WithDescent(must(order.Sign(r.state, r.signer)), must(order.Sign(d, r.signer)), nil), nil
}

func (r *rig) answerBeat(data []byte) ([]byte, error) {
	beat := decode[order.Beat](data)
	lease := order.Lease{
		Protocol: order.Protocol,
		Gateway:  beat.Gateway,
		Nonce:    beat.Nonce,
		Revision: r.state.Revision,
		Head:     r.state.Head,
		At:       time.Now(),
		TTL:      correction.Duration(ringLease),
	}
	r.editLease(&lease)
	return order.Sign(lease, r.signer)
}

// takeRequests names what the agent has asked its other goroutines for since the last call.
func (r *rig) takeRequests() string {
	var names []string
	for name, requests := range map[string]chan struct{}{
		"heartbeat": r.a.beat, "handover": r.a.handing, "keys": r.a.keys, "state": r.a.resync,
	} {
		if len(requests) > 0 {
			<-requests
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// takeAcks returns the phases that the agent has acknowledged since the last call.
func (r *rig) takeAcks() string {
	var phases []string
	for _, data := range r.bus.takeMessages(order.SubjectAck) {
		phases = append(phases, decode[order.Ack](data).Phase)
	}
	return strings.Join(phases, " ")
}

func (r *rig) isLeased() bool  { return !r.a.Lease.Over(r.a.Clock.Mono()) }
func (r *rig) trouble() string { return must(r.a.Trouble(r.t.Context())) }

func (r *rig) writeFile(name string, data []byte) {
	r.t.Helper()
	path := filepath.Join(r.dir, name)
	r.expectError(os.MkdirAll(filepath.Dir(path), 0o700), "")
	r.expectError(os.WriteFile(path, data, 0o600), "")
}

func (r *rig) removeFile(name string) { r.expectError(os.RemoveAll(filepath.Join(r.dir, name)), "") }

// blockFile puts a folder in the place of a file, which then cannot be read or written.
func (r *rig) blockFile(name string) {
	r.removeFile(name)
	r.writeFile(filepath.Join(name, "obstacle"), nil)
}

func (r *rig) listFiles(dir string) (names []string) {
	for _, entry := range must(os.ReadDir(filepath.Join(r.dir, dir))) {
		names = append(names, entry.Name())
	}
	return names
}

// expectError checks that err contains a phrase, or that it is nil if the phrase is empty.
func (r *rig) expectError(err error, phrase string) {
	r.t.Helper()
	switch {
	case phrase == "" && err != nil:
		r.t.Errorf("unexpected error: %v", err)
	case phrase != "" && (err == nil || !strings.Contains(err.Error(), phrase)):
		r.t.Errorf("the error is %v, want one with %q", err, phrase)
	}
}

// expectWarnings checks that there was one warning or error for each phrase since the last call, and no other.
func (r *rig) expectWarnings(phrases ...string) {
	r.t.Helper()
	phrases = slices.DeleteFunc(phrases, func(phrase string) bool { return phrase == "" })
	lines := r.log.takeWarnings()
	if !slices.EqualFunc(lines, phrases, strings.Contains) {
		r.t.Errorf("the log has %q, want %q", lines, phrases)
	}
}

func expectEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

func newCanceledContext() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

type logBuffer struct {
	mu    sync.Mutex
	lines []string
}

func (b *logBuffer) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lines = append(b.lines, string(line))
	return len(line), nil
}

func (b *logBuffer) takeLines() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	lines := b.lines
	b.lines = nil
	return lines
}

func (b *logBuffer) takeWarnings() []string {
	return slices.DeleteFunc(b.takeLines(), func(line string) bool {
		return !strings.Contains(line, "level=WARN") && !strings.Contains(line, "level=ERROR")
	})
}

type scriptedGateway struct {
	fake
	err       atomic.Pointer[error] // of Enforce
	mode      string
	endpoints []order.Endpoint
	failovers []order.Failover
	change    time.Time

	enforced []*Ordered
	last     atomic.Pointer[Ordered] // for a test that reads while the agent runs
	rechecks atomic.Int64
}

func (g *scriptedGateway) Enforce(o *Ordered) (int, error) {
	if err := g.err.Load(); err != nil && *err != nil {
		return 0, *err
	}
	g.enforced = append(g.enforced, o)
	g.last.Store(o)
	return g.fake.Enforce(o)
}

func (g *scriptedGateway) setError(err error) { g.err.Store(&err) }

func (g *scriptedGateway) Recheck()                              { g.rechecks.Add(1) }
func (g *scriptedGateway) NextChange(time.Time) time.Time        { return g.change }
func (g *scriptedGateway) Endpoints() (string, []order.Endpoint) { return g.mode, g.endpoints }
func (g *scriptedGateway) Describe(b *order.Beat)                { b.Failovers = g.failovers }

// scriptedBus records messages, and answers requests with functions.
type scriptedBus struct {
	answers map[string]func([]byte) ([]byte, error)
	broken  map[string]bool // subjects on which everything fails

	mu   sync.Mutex
	sent map[string][][]byte
}

func (b *scriptedBus) Publish(subject string, data []byte) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sent[subject] = append(b.sent[subject], data)
	if b.broken[subject] {
		return errScripted
	}
	return nil
}

func (b *scriptedBus) Request(_ context.Context, subject string, data []byte) ([]byte, error) {
	if err := b.Publish(subject, data); err != nil {
		return nil, err
	}
	if b.answers[subject] == nil {
		return nil, bus.ErrNoResponders
	}
	return b.answers[subject](data)
}

func (b *scriptedBus) Subscribe(subject string, _ func(bus.Msg)) (func(), error) {
	if b.broken[subject] {
		return nil, errScripted
	}
	return func() {}, nil
}

func (b *scriptedBus) OnGap(func(error))  {}
func (b *scriptedBus) OnReconnect(func()) {}

func (b *scriptedBus) repair(subject string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.broken, subject)
}

// takeMessages returns the messages on a subject since the last call.
func (b *scriptedBus) takeMessages(subject string) [][]byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	messages := b.sent[subject]
	delete(b.sent, subject)
	return messages
}

// answerInTurn answers requests with these texts, and then always with the last one.
func (b *scriptedBus) answerInTurn(subject string, texts ...string) {
	b.answers[subject] = func([]byte) ([]byte, error) {
		text := texts[0]
		if len(texts) > 1 {
			texts = texts[1:]
		}
		return []byte(text), nil
	}
}
