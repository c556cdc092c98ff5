package follow

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"

	"andon/correction"
	"andon/internal/lib/bus"
	"andon/internal/lib/guard"
	"andon/internal/lib/witness"
	"andon/order"
)

// A ring is several gateways that exchange cosigned checkpoints, in a simulation: time is
// fake, the bus loses, repeats and delays messages, one sender sends invalid and false ones,
// and gateways crash and restart. The owner of the ledger's key shows the gateways one history
// or two. With one, no gateway may ever find a fork; with two, all must. In both cases all
// continue to enforce.
type ring struct {
	t      *testing.T
	rng    *rand.Rand
	signer order.Signer
	ledger note.Signer
	key    string

	mu    sync.Mutex
	logs  []*history // one history, or two that fork
	nodes []*seat
	said  [][]byte
	keys  map[string]string // according to the control plane
	forks map[string]int    // number of forks in the last heartbeat of each gateway
	down  bool              // the control plane does not answer
	mute  bool              // it sends no proofs
	named bool              // leases contain keys
}

// history is a ledger's log in memory.
type history struct {
	hashes []tlog.Hash
	size   int64
}

func (h *history) ReadHashes(idx []int64) (out []tlog.Hash, err error) {
	for _, i := range idx {
		out = append(out, h.hashes[i])
	}
	return out, nil
}

func (h *history) grow(n int, kind string) {
	for range n {
		h.hashes = append(h.hashes, must(tlog.StoredHashes(h.size, fmt.Append(nil, kind, h.size), h))...)
		h.size++
	}
}

func (r *ring) checkpointLocked(h *history) string {
	root := must(tlog.TreeHash(h.size, h))
	return string(must(note.Sign(&note.Note{Text: witness.Checkpoint{Origin: r.ledger.Name(), Size: uint64(h.size), Root: root}.Text()}, r.ledger)))
}

// seat is one gateway of a ring, with its connection to the bus.
type seat struct {
	r         *ring
	name, dir string
	side      int  // the history that it is shown
	own       bool // it has credentials for its own name
	slow      bool // it does not read its messages
	a         *Agent
	gateway   *fake
	stop      context.CancelFunc
	running   sync.WaitGroup
	hears     map[string]func(bus.Msg)
	unread    []bus.Msg
	vouches   int // number of its statements
}

const ringLease = 15 * time.Second

func (p *seat) Publish(subject string, data []byte) error {
	if subject != order.SubjectVouched {
		return nil
	}
	on := subject
	if p.own {
		on = order.Named(subject, p.name)
	}
	p.r.mu.Lock()
	p.vouches++
	p.r.said = append(p.r.said, data)
	lost := p.r.rng.IntN(4) == 0
	p.r.mu.Unlock()
	if !lost {
		p.r.spread(bus.Msg{Subject: on, Data: data})
	}
	return nil
}

// spoken returns the number of its statements.
func (p *seat) spoken() int {
	p.r.mu.Lock()
	defer p.r.mu.Unlock()
	return p.vouches
}

// spread delivers a message to all gateways.
func (r *ring) spread(m bus.Msg) {
	for _, p := range r.nodes {
		on := order.SubjectVouched
		if m.Subject != on {
			on = order.Named(on, "*")
		}
		r.mu.Lock()
		f := p.hears[on]
		if p.slow {
			p.unread, f = append(p.unread, m), nil
		}
		r.mu.Unlock()
		if f != nil {
			f(m)
		}
	}
}

// catchUp delivers all unread messages to a slow gateway.
func (p *seat) catchUp() {
	p.r.mu.Lock()
	p.slow = false
	unread := p.unread
	p.unread = nil
	p.r.mu.Unlock()
	for _, m := range unread {
		p.r.spread(m)
	}
}

func (p *seat) Request(ctx context.Context, subject string, data []byte) ([]byte, error) {
	r := p.r
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.down {
		return nil, bus.ErrNoResponders
	}
	h := r.logs[p.side%len(r.logs)]
	switch subject {
	case order.SubjectSync:
		state := order.State{IssuedAt: time.Now()}
		descent := order.Descent{Protocol: order.Protocol, Held: decode[order.SyncRequest](data).Holds, State: state.Position(), Descends: true}
		return order.WithDescent(must(order.Sign(state, r.signer)), must(order.Sign(descent, r.signer)), nil), nil
	case order.SubjectConsistency:
		var q order.ConsistencyRequest
		if err := json.Unmarshal(data, &q); err != nil || r.mute {
			return nil, errors.Join(err, context.DeadlineExceeded)
		}
		a := order.Consistency{Old: q.Old, New: q.New}
		if q.New > uint64(h.size) {
			a.Error = "there are not so many"
			return json.Marshal(a)
		}
		for _, x := range must(tlog.ProveTree(int64(q.New), int64(q.Old), h)) {
			a.Proof = append(a.Proof, x[:])
		}
		return json.Marshal(a)
	case order.SubjectBeat:
		var b order.Beat
		if err := json.Unmarshal(data, &b); err != nil {
			return nil, err
		}
		r.forks[p.name] = len(b.Forks)
		r.keys[p.name] = b.Witness.Key
		l := order.Lease{Protocol: order.Protocol, Gateway: b.Gateway, Nonce: b.Nonce, Revision: b.Revision, Head: b.Head, At: time.Now(), TTL: correction.Duration(ringLease),
			Checkpoint: r.checkpointLocked(h), LedgerKey: r.key, Witnesses: map[string]string{}}
		if len(b.Peers) > order.MaxPeers {
			r.t.Errorf("a beat asks for %d keys", len(b.Peers))
		}
		for _, name := range b.Peers {
			if key := r.keys[name]; key != "" && r.named {
				l.Witnesses[name] = key
			}
		}
		return order.Sign(l, r.signer)
	}
	return nil, bus.ErrNoResponders
}

func (p *seat) Subscribe(subject string, f func(bus.Msg)) (func(), error) {
	p.r.mu.Lock()
	defer p.r.mu.Unlock()
	p.hears[subject] = f
	return func() {}, nil
}

func (p *seat) OnGap(func(error))  {}
func (p *seat) OnReconnect(func()) {}

func (p *seat) start() {
	p.r.mu.Lock()
	p.hears = map[string]func(bus.Msg){}
	p.r.mu.Unlock()
	p.gateway = &fake{}
	a, err := Open(Config{Name: p.name, Boot: "b", Data: p.dir, Lease: ringLease, Bus: p, Trust: order.Trust{Control: []order.PublicKey{p.r.signer.Public()}},
		Log: slog.New(slog.DiscardHandler), Guard: guard.New(slog.New(slog.DiscardHandler)), Gateway: p.gateway})
	if err != nil {
		p.r.t.Fatalf("%s does not come back: %v", p.name, err)
	}
	p.a = a
	a.Resume(func(o *Ordered) error { _, err := p.gateway.Enforce(o); return err })
	ctx, stop := context.WithCancel(context.Background())
	p.stop = stop
	if err := a.Start(ctx, func(_ context.Context, _ string, service func()) { p.running.Go(service) }); err != nil {
		p.r.t.Fatal(err)
	}
}

func (p *seat) crash() {
	p.stop()
	p.running.Wait()
	p.a = nil
}

// forked returns the number of forks that a gateway has found.
func (p *seat) forked() int { return int(p.a.witness.forks.Load()) }

func newRing(t *testing.T, seed uint64, dirs []string) *ring {
	skey, vkey, err := note.GenerateKey(nil, "example.com/andon")
	if err != nil {
		t.Fatal(err)
	}
	r := &ring{t: t, rng: rand.New(rand.NewPCG(seed, 11)), signer: must(order.GenerateSigner()), ledger: must(note.NewSigner(skey)), key: vkey,
		logs: []*history{{}}, keys: map[string]string{}, forks: map[string]int{}, named: true}
	r.logs[0].grow(7, "same")
	for i, dir := range dirs {
		p := &seat{r: r, name: fmt.Sprint("gw-", i), dir: dir, side: i, own: i%3 != 0}
		r.nodes = append(r.nodes, p)
	}
	for _, p := range r.nodes {
		p.start()
	}
	return r
}

// part forks the ledger: every second gateway gets a different history from now on.
func (r *ring) part() {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := *r.logs[0]
	h.hashes = append([]tlog.Hash(nil), h.hashes...)
	r.logs = append(r.logs, &h)
}

func (r *ring) grow() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, h := range r.logs {
		h.grow(1+r.rng.IntN(5), fmt.Sprint("history ", i, " "))
	}
}

// noise sends messages as an attacker on the bus could.
func (r *ring) noise() {
	r.mu.Lock()
	var old []byte
	if len(r.said) > 0 {
		old = r.said[r.rng.IntN(len(r.said))]
	}
	n, who := r.rng.IntN(9), r.nodes[r.rng.IntN(len(r.nodes))].name
	r.mu.Unlock()
	on := order.SubjectVouched
	var v order.Vouched
	_ = json.Unmarshal(old, &v) // there is no earlier message: it stays empty
	liar := must(witness.NewCosigner(witness.GatewayName(who)))
	text := witness.Checkpoint{Origin: r.ledger.Name(), Size: 9, Root: tlog.Hash{byte(n)}}.Text()
	evil, evilKey, _ := note.GenerateKey(nil, r.ledger.Name())
	byEvil := string(must(note.Sign(&note.Note{Text: text}, must(note.NewSigner(evil))))) + liar.Cosign(text, time.Now())
	switch n {
	case 0, 1: // a replay, under any name
		if on = order.Named(on, v.Gateway); n == 1 {
			on = order.Named(order.SubjectVouched, who)
		}
	case 2:
		old = []byte(strings.Repeat("x", order.MaxVouched+1))
	case 3:
		old = []byte(`{"gateway":"` + who + `","key":"k","log_key":"k","note":"\n\n"}`)
	case 4: // a false statement with the attacker's own key
		old = must(json.Marshal(order.Vouched{Gateway: who, Key: liar.Verifier(), LogKey: r.key, Note: text + "\n" + liar.Cosign(text, time.Now())}))
	case 5:
		old = must(json.Marshal(order.Vouched{Gateway: who, Key: liar.Verifier(), LogKey: evilKey, Note: byEvil}))
	case 6: // under the attacker's own name, with credentials
		on = order.Named(on, "gw-evil")
		old = must(json.Marshal(order.Vouched{Gateway: "gw-evil", Key: liar.Verifier(), LogKey: r.key, Note: byEvil}))
	case 7: // an unknown name
		old = must(json.Marshal(order.Vouched{Gateway: fmt.Sprint("gw-x", rand.Uint64()), Key: v.Key, LogKey: v.LogKey, Note: v.Note}))
	default:
		old = []byte("{")
	}
	for range 1 + n*n {
		r.spread(bus.Msg{Subject: on, Data: old})
	}
}

// pick returns a random number below n.
func (r *ring) pick(n int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rng.IntN(n)
}

// step does one random thing.
func (r *ring) step() {
	p := r.nodes[r.pick(len(r.nodes))]
	switch r.pick(9) {
	case 0, 1:
		r.grow()
	case 2:
		r.noise()
	case 3:
		if p.a != nil {
			p.crash()
		} else {
			p.start()
		}
	case 4:
		r.mu.Lock()
		r.down = !r.down
		r.mu.Unlock()
	case 5:
		r.mu.Lock()
		r.mute = !r.mute
		r.mu.Unlock()
	case 6:
		r.mu.Lock()
		p.slow = true
		r.mu.Unlock()
	case 7:
		p.catchUp()
	}
	time.Sleep(time.Duration(r.pick(20)) * time.Second)
	synctest.Wait()
}

// settle ends all disturbances, and waits until the gateways have compared their checkpoints.
func (r *ring) settle() {
	r.mu.Lock()
	r.down, r.mute = false, false
	r.mu.Unlock()
	for _, p := range r.nodes {
		if p.a == nil {
			p.start()
		}
		p.catchUp()
	}
	for range 12 {
		r.grow()
		time.Sleep(ringLease)
	}
	synctest.Wait()
}

func (r *ring) end() {
	for _, p := range r.nodes {
		if p.a != nil {
			p.crash()
		}
	}
}

func rings(t *testing.T, forked bool) {
	seeds := 12
	if testing.Short() {
		seeds = 4
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			dirs := []string{t.TempDir(), t.TempDir(), t.TempDir(), t.TempDir()}
			synctest.Test(t, func(t *testing.T) {
				r := newRing(t, uint64(seed), dirs)
				defer r.end()
				for i := range 40 {
					if forked && i == 10 {
						r.part()
					}
					r.step()
				}
				r.settle()
				for _, p := range r.nodes {
					switch n := p.forked(); {
					case !forked && n != 0:
						t.Fatalf("%s found a fork where there is none: %+v", p.name, p.a.witness.keeper.Forks())
					case forked && n == 0:
						t.Fatalf("%s was shown another history than half of the others, and found nothing", p.name)
					case forked && r.forks[p.name] == 0:
						t.Errorf("the beats of %s do not tell", p.name)
					}
					for _, f := range p.a.witness.keeper.Forks() {
						who := r.nodes[int(f.Peer[len(f.Peer)-1]-'0')]
						if _, _, err := f.Check(p.a.witness.key, []string{r.key}); err != nil || who.side%2 == p.side%2 {
							t.Errorf("%s against %s: %v", p.name, f.Peer, err)
						}
					}
					if p.a.Lease.Over(p.a.Clock.Mono()) || p.gateway.InForce() == nil {
						t.Errorf("%s does not enforce any more", p.name)
					}
					if p.a.witness.alarmed.Load() != forked {
						t.Errorf("%s: its alarm is %v", p.name, !forked)
					}
				}
			})
		})
	}
}

func TestGatewaysFindTwoHistories(t *testing.T) { rings(t, true) }
func TestGatewaysMakeUpNoFork(t *testing.T)     { rings(t, false) }

// TestPeersSpeakNowAndThen: the number of statements is limited, and each gateway sends fewer
// if there are more gateways. After a restart, a gateway sends its checkpoint at once.
func TestPeersSpeakNowAndThen(t *testing.T) {
	dirs := []string{t.TempDir(), t.TempDir()}
	synctest.Test(t, func(t *testing.T) {
		r := newRing(t, 1, dirs)
		defer r.end()
		time.Sleep(4 * ringLease)
		synctest.Wait()
		a := r.nodes[0]
		if n := a.a.witness.peers.count(); n != 1 {
			t.Fatalf("gw-0 has compared itself with %d", n)
		}
		spoken := func(d time.Duration) int {
			before := a.spoken()
			for range int(d / time.Second) {
				r.grow() // a new entry each second
				time.Sleep(time.Second)
			}
			synctest.Wait()
			return a.spoken() - before
		}
		if n := spoken(20 * ringLease); n < 20 || n > 80 {
			t.Errorf("it spoke %d times in 20 leases", n)
		}
		for i := range 1000 {
			a.a.witness.peers.met(fmt.Sprint("gw-x", i), time.Now())
		}
		if n := spoken(20 * ringLease); n < 1 || n > 5 {
			t.Errorf("among 1000 it spoke %d times in 20 leases", n)
		}
		quiet := a.spoken()
		time.Sleep(10 * ringLease) // without new entries
		if n := a.spoken() - quiet; n > 1 {
			t.Errorf("it spoke %d times of nothing", n)
		}
		a.crash()
		before := a.spoken()
		a.start()
		time.Sleep(ringLease)
		synctest.Wait()
		if a.spoken() == before {
			t.Error("one that came back is silent")
		}
	})
}

// TestNoiseIsBounded: a flood of messages costs limited memory and a limited number of checks,
// and does not keep other gateways' statements from being checked.
func TestNoiseIsBounded(t *testing.T) {
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	synctest.Test(t, func(t *testing.T) {
		r := newRing(t, 2, dirs)
		defer r.end()
		time.Sleep(ringLease)
		r.part()
		for range 40 {
			r.grow()
			for i := range 3000 {
				v := order.Vouched{Gateway: fmt.Sprint("gw-", i%1500), Key: "k", LogKey: "k", Note: "n"}
				if i%2 == 0 { // from a sender with the shared token, under names of gateways that have their own credentials
					v.Gateway = r.nodes[1+i/2%2].name
				}
				r.spread(bus.Msg{Subject: order.SubjectVouched, Data: must(json.Marshal(v))})
			}
			for _, p := range r.nodes {
				waits := &p.a.witness.peers
				waits.mu.Lock()
				n := len(waits.waiting)
				waits.mu.Unlock()
				if n > peersWaiting {
					t.Fatalf("%d statements wait", n)
				}
			}
			time.Sleep(ringLease / 2)
		}
		synctest.Wait()
		for _, p := range r.nodes[1:] {
			if p.forked() == 0 {
				t.Errorf("%s hears nothing for the noise", p.name)
			}
		}
	})
}

// TestWhoSpeaks: after a gateway has sent a statement with its own credentials, others under
// its name are ignored.
func TestWhoSpeaks(t *testing.T) {
	var p peers
	now := time.Now()
	for i, tc := range []struct {
		speaker, name string
		taken         bool
	}{{"", "gw-1", true}, {"gw-2", "gw-1", false}, {"gw-1", "gw-1", true}, {"", "gw-1", false}, {"", "gw-2", true}} {
		p.put(tc.speaker, order.Vouched{Gateway: tc.name})
		if got := p.take(now); (len(got) == 1) != tc.taken {
			t.Errorf("%d: %+v", i, got)
		}
	}
	// A newer statement replaces one that has to be checked again, and waits as long.
	p.again(peerStatement{Vouched: order.Vouched{Gateway: "gw-1", Note: "old"}}, now.Add(time.Second))
	p.put("gw-1", order.Vouched{Gateway: "gw-1", Note: "new"})
	if got := p.take(now); len(got) != 0 {
		t.Error("too early")
	}
	if got := p.take(now.Add(time.Second)); len(got) != 1 || got[0].Note != "new" {
		t.Errorf("%+v", got)
	}
	// Keys that were not requested are ignored, and the number of requests is limited.
	p.learn(map[string]string{"gw-3": "k"})
	for i := range 100 {
		p.key(fmt.Sprint("gw-", i), "met")
	}
	p.learn(map[string]string{"gw-3": "met", "gw-99": "met"})
	if p.key("gw-3", "met") != "met" || p.key("gw-99", "met") != "" || len(p.ask()) != 1 {
		t.Error("keys")
	}
}

// TestAForkIsKept: a fork is on disk before it is reported, survives a restart, and ends when
// an operator deletes it.
func TestAForkIsKept(t *testing.T) {
	dirs := []string{t.TempDir(), t.TempDir()}
	synctest.Test(t, func(t *testing.T) {
		r := newRing(t, 3, dirs)
		defer r.end()
		r.mu.Lock()
		r.named = false // checkpoints of equal size can be compared without keys
		r.mu.Unlock()
		time.Sleep(ringLease)
		r.part()
		r.mu.Lock()
		r.logs[0].grow(5, "a")
		r.logs[1].grow(5, "b")
		r.mu.Unlock()
		time.Sleep(10 * ringLease)
		synctest.Wait()
		a := r.nodes[0]
		if a.forked() != 1 {
			t.Fatal("nothing was found")
		}
		r.nodes[1].crash()
		a.crash()
		a.start()
		time.Sleep(ringLease)
		synctest.Wait()
		if a.forked() != 1 || !a.a.witness.alarmed.Load() || r.forks[a.name] != 1 {
			t.Error("a restart forgets the evidence")
		}
		a.crash()
		if err := os.Remove(filepath.Join(a.dir, "witness", "forks.json")); err != nil {
			t.Fatal(err)
		}
		a.start()
		time.Sleep(ringLease)
		synctest.Wait()
		if a.forked() != 0 || r.forks[a.name] != 0 {
			t.Error("it cannot be ended")
		}
	})
}
