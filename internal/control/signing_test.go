package control

import (
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/lib/bus"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words/wordstest"
	"andon/ledger"
	"andon/order"
)

// vault holds signing keys. Once it is closed, none of them answers.
type vault struct {
	mu     sync.Mutex
	keys   map[string]order.Signer
	closed error
	asked  int // number of signatures by keys outside the process
}

func newVault(t testing.TB, names ...string) *vault {
	v := &vault{keys: map[string]order.Signer{}}
	for _, n := range names {
		s, err := order.GenerateSigner()
		must(t, err)
		v.keys[n] = s
	}
	return v
}

func (v *vault) close(err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.closed = err
}

// open returns keys whose names begin with "agent:" as keys outside the process.
func (v *vault) open(source string, _ bool) (order.Signer, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	k, ok := v.keys[source]
	if v.closed != nil || !ok {
		return order.Signer{}, errors.Join(errors.New("there is no key at "+source), v.closed)
	}
	if !strings.HasPrefix(source, "agent:") {
		return k, nil
	}
	// As an agent does, it signs any message with the key itself.
	return order.RemoteSigner(k.Public(), func(message []byte) ([]byte, error) {
		v.mu.Lock()
		defer v.mu.Unlock()
		if v.asked++; v.closed != nil {
			return nil, v.closed
		}
		return rawSign(k, message), nil
	}), nil
}

// rawSign signs any message with a key whose secret is known.
func rawSign(s order.Signer, message []byte) []byte {
	_, seed, _ := strings.Cut(s.Secret(), ":")
	raw, err := base64.StdEncoding.DecodeString(seed)
	if err != nil {
		panic(err)
	}
	return ed25519.Sign(ed25519.NewKeyFromSeed(raw), message)
}

func (v *vault) into(c *core.Config) { c.OpenSigner, c.Source = v.open, "file:order.key" }

// follow fetches the successions of keys and follows them, as a gateway does.
func (g *gate) follow() (followed bool, err error) {
	g.w.t.Helper()
	data, err := g.bus.Request(g.w.t.Context(), order.SubjectSuccessions, nil)
	must(g.w.t, err)
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.f.Follow(data)
}

// resync replaces a follower's state by a signed one.
func resync(f *order.Follower, signed []byte) error {
	download := f.BeginDownload()
	defer download.Close()
	download.Prepare(signed)
	return f.FinishDownload(download, nil)
}

// tryResync fetches the full state.
func (g *gate) tryResync() error {
	data, err := g.bus.Request(g.w.t.Context(), order.SubjectSync, []byte(`{}`))
	must(g.w.t, err)
	g.mu.Lock()
	defer g.mu.Unlock()
	data, _ = order.CutCheckpoint(data)
	return resync(g.f, data)
}

func states(l api.SigningKeyList) string {
	var out []string
	for _, k := range l.Keys {
		out = append(out, k.State)
	}
	return strings.Join(out, " ")
}

func rotateTo(source string) string { return fmt.Sprintf(`{"to":%q,"reason":"yearly"}`, source) }

func TestRotatingTheSigningKey(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		v := newVault(t, "file:two", "agent:three")
		w := newWorld(t, v.into)
		g, asleep := w.gate("gw-1", false), w.gate("gw-2", false)
		heard := make(chan []byte, 8)
		_, err := g.bus.Subscribe(order.SubjectSuccession, func(m bus.Msg) { heard <- m.Data })
		must(t, err)
		must(t, g.bus.Flush(t.Context()))
		w.create(stopLarge)
		var l api.SigningKeyList
		w.ok(200, "GET", "/signing-keys", "", &l)
		if states(l) != "current" || l.Keys[0].Public != w.signer.Public().String() {
			t.Fatalf("%+v", l)
		}
		w.ok(200, "POST", "/signing-keys/rotate", rotateTo("file:two"), &l)
		if states(l) != "withdrawn current" || l.Keys[0].Revision != 1 || l.Keys[1].Reason != "yearly" || l.Keys[1].Source != "file:two" || l.Keys[1].By != "op-1" {
			t.Fatalf("%+v", l)
		}
		select { // connected gateways learn about it at once
		case data := <-heard:
			g.mu.Lock()
			followed, err := g.f.Follow(data)
			g.mu.Unlock()
			if !followed || err != nil {
				t.Fatal(followed, err)
			}
		case <-time.After(30 * time.Second):
			t.Fatal("nothing was heard")
		}
		w.create(stopLarge)
		if err := g.tryResync(); err != nil || g.revision() != 2 {
			t.Fatal(err, g.revision())
		}
		w.ok(200, "POST", "/signing-keys/rotate", rotateTo("agent:three"), &l)
		if states(l) != "withdrawn withdrawn current" || l.Keys[2].SessionUntil.IsZero() {
			t.Fatalf("%+v", l)
		}
		w.create(stopLarge)
		// A gateway that was away during both rotations follows from the first key to the last.
		if err := asleep.tryResync(); !errors.Is(err, order.ErrUntrusted) {
			t.Fatal(err)
		}
		if followed, err := asleep.follow(); !followed || err != nil {
			t.Fatal(followed, err)
		}
		must(t, asleep.tryResync())
		if asleep.revision() != 3 || len(asleep.state().Corrections) != 3 {
			t.Fatal("a correction was lost:", asleep.revision())
		}
		// Orders are signed by a key of this process. The agent is asked twice a day.
		asked := v.asked
		for range 10 {
			w.create(stopLarge)
		}
		if v.asked != asked {
			t.Error("an order waited for the agent")
		}
		for _, key := range []string{"file:two", "agent:three"} {
			w.bad(409, map[bool]string{true: "key_withdrawn", false: "key_in_use"}[key == "file:two"], "POST", "/signing-keys/rotate", rotateTo(key))
		}
		// The same after a restart, with a configuration that still names the first key.
		w.restart()
		w.ok(200, "GET", "/signing-keys", "", &l)
		if states(l) != "withdrawn withdrawn current" || w.c.trust.OrderKey() != v.keys["agent:three"].Public() || w.c.trust.Anchor() != w.signer.Public() {
			t.Fatalf("%+v", l)
		}
		w.create(stopLarge)
		must(t, asleep.tryResync())

		// Gateways no longer follow a revoked key to its successors.
		w.bad(409, "key_in_use", "POST", "/signing-keys/"+w.c.trust.OrderKey().ID()+"/revoke", `{"reason":"r"}`)
		w.bad(404, "not_found", "POST", "/signing-keys/0123/revoke", `{"reason":"r"}`)
		w.ok(200, "POST", "/signing-keys/"+w.signer.Public().ID()+"/revoke", `{"reason":"found on a laptop"}`, &l)
		if states(l) != "revoked withdrawn current" || l.Keys[0].RevokedReason != "found on a laptop" || !strings.Contains(l.Note, w.c.trust.OrderKey().String()) {
			t.Fatalf("%+v", l)
		}
		f, err := order.OpenFollower(t.TempDir(), order.Trust{Control: []order.PublicKey{w.signer.Public()}})
		must(t, err)
		data, err := asleep.bus.Request(t.Context(), order.SubjectSuccessions, nil)
		must(t, err)
		if followed, err := f.Follow(data); followed || err != nil {
			t.Fatal("led on from a stolen key:", followed, err)
		}
		if w.c.trust.Anchor() != v.keys["file:two"].Public() {
			t.Error("new gateways are given the stolen key")
		}
	})
}

func TestRotationsThatAreRefused(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		v := newVault(t, "file:two", "agent:away")
		w := newWorld(t, v.into)
		for body, want := range map[string]struct {
			status int
			code   string
		}{
			`{"to":"file:two"}`:                    {422, "invalid_field"},
			`{"reason":"r"}`:                       {422, "invalid_field"},
			`{"to":"file:none","reason":"r"}`:      {422, "signer_refused"},
			`{"to":"file:a\nb","reason":"r"}`:      {422, "invalid_field"},
			`{"to":"file:two","reason":"r","x":1}`: {400, "unknown_field"},
		} {
			w.bad(want.status, want.code, "POST", "/signing-keys/rotate", body)
		}
		size := w.log.Size()
		v.close(errors.New("locked"))
		w.bad(422, "signer_refused", "POST", "/signing-keys/rotate", rotateTo("agent:away"))
		if w.log.Size() != size {
			t.Fatal("something was written")
		}
	})
}

// TestARotationThatIsInterrupted ends the process, or makes a key unavailable, between any
// two steps of a rotation. Before the decisive step, the old key still signs; after it, the
// new one does.
func TestARotationThatIsInterrupted(t *testing.T) {
	t.Parallel()
	for _, at := range []string{"before it is chosen", "before it is signed", "before it is durable", "before it is told"} {
		t.Run(at, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				v := newVault(t, "agent:two")
				w := newWorld(t, v.into)
				g := w.gate("gw-1", false)
				w.create(stopLarge)
				full := errors.New("the disk is full")
				want := "current"
				switch at {
				case "before it is chosen":
					w.log.set(full)
					w.bad(503, "ledger_unavailable", "POST", "/signing-keys/rotate", rotateTo("agent:two"))
					w.log.set(nil)
				case "before it is signed", "before it is durable":
					// The first entry is written, the second is not.
					entries := 0
					w.log.mu.Lock()
					w.log.each = func() error {
						if entries++; entries > 1 {
							return full
						}
						return nil
					}
					w.log.mu.Unlock()
					if at == "before it is signed" {
						w.log.mu.Lock()
						w.log.before = func() { v.close(errors.New("gone")) }
						w.log.mu.Unlock()
					}
					w.bad(503, "signer_unavailable", "POST", "/signing-keys/rotate", rotateTo("agent:two"))
					w.bad(503, "ledger_unavailable", "POST", "/corrections", stopLarge)
					want = "current chosen"
				case "before it is told":
					want = "withdrawn current"
					w.ok(200, "POST", "/signing-keys/rotate", rotateTo("agent:two"), nil)
				}
				var l api.SigningKeyList
				w.ok(200, "GET", "/signing-keys", "", &l)
				if states(l) != want {
					t.Fatalf("%s: %+v", want, l)
				}
				v.close(nil)
				w.restart() // as after a crash
				for end := time.Now().Add(30 * time.Second); want == "current chosen"; time.Sleep(5 * time.Millisecond) {
					if w.ok(200, "GET", "/signing-keys", "", &l); states(l) == "withdrawn current" {
						break
					}
					if time.Now().After(end) {
						t.Fatalf("it is not carried out: %+v", l)
					}
				}
				w.create(stopLarge)
				if _, err := g.follow(); err != nil {
					t.Fatal(err)
				}
				must(t, g.tryResync())
				if g.revision() != w.revision() {
					t.Fatal("the gateway is behind")
				}
			})
		})
	}
}

func TestASigningKeyThatIsAway(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		v := newVault(t, "agent:two")
		w := newWorld(t, v.into)
		w.stop()
		w.clock = &clock{now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
		w.start()
		g := w.gate("gw-1", false)
		w.ok(200, "POST", "/signing-keys/rotate", rotateTo("agent:two"), nil)
		must1(g.follow())
		v.close(errors.New("locked"))
		// The current key of this process is valid for a day, so a stop does not wait for the
		// agent.
		w.clock.advance(13 * time.Hour)
		w.c.trust.RenewSigner()
		w.create(stopLarge)
		var l api.SigningKeyList
		w.ok(200, "GET", "/signing-keys", "", &l)
		if !strings.Contains(l.Keys[1].Trouble, "locked") || !wordstest.Contains(w.logs.String(), "ALARM: ...cannot access the policy signing key") {
			t.Fatalf("nobody is told: %+v", l)
		}
		// After that, commands that need an order fail and write nothing.
		w.clock.advance(12 * time.Hour)
		made, revision := len(entriesOf[entry.CreatedBody](w, entry.TypeCreated)), w.revision()
		p := w.bad(503, "signer_unavailable", "POST", "/corrections", stopLarge)
		if !strings.Contains(p.Detail, "locked") || !strings.Contains(p.Hint, "emergency") || len(entriesOf[entry.CreatedBody](w, entry.TypeCreated)) != made || w.revision() != revision {
			t.Fatalf("%+v", p)
		}
		// After a restart without the agent, reads and gateways still work.
		w.restart()
		w.bad(503, "signer_unavailable", "POST", "/corrections", stopLarge)
		w.bad(503, "signer_unavailable", "POST", "/signing-keys/rotate", rotateTo("file:two"))
		w.get("c-1")
		v.close(nil)
		w.c.trust.RenewSigner()
		w.create(stopLarge)
		policy, _, signErr := w.c.fleet.SignedState()
		must(t, signErr)
		if got := len(policy); got == 0 {
			t.Fatal("no state is signed")
		}
		if w.ok(200, "GET", "/signing-keys", "", &l); l.Keys[1].Trouble != "" {
			t.Fatalf("%+v", l)
		}
	})
}

func must1(_ bool, err error) {
	if err != nil {
		panic(err)
	}
}

// TestTheLedgersKeyIsRecorded checks that the ledger's key is recorded once, however often
// the process starts.
func TestTheLedgersKeyIsRecorded(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		b := &ledger.RekeyedBody{From: "example.com/andon+00000000+AA", To: "example.com/andon+11111111+AA", Statement: []byte("x")}
		w := newWorld(t, func(c *core.Config) { c.Rekeyed = b })
		count := func() (n int) {
			must(t, w.log.Read(t.Context(), 0, w.log.Size(), func(e ledger.Entry) error {
				if e.Type == ledger.TypeRekeyed {
					n++
				}
				return nil
			}))
			return n
		}
		w.restart()
		if n := count(); n != 1 || w.state.Signing.LedgerKey() != b.To {
			t.Fatal(n)
		}
		b.From, b.To = b.To, "example.com/andon+22222222+AA"
		w.restart()
		if n := count(); n != 2 {
			t.Fatal(n)
		}
		b.From, b.To = b.To, "example.com/andon+11111111+AA" // an earlier key may be used again: both have signed that
		w.restart()
		if n := count(); n != 3 || w.state.Signing.LedgerKey() != b.To {
			t.Fatal(n)
		}
		// A key that does not follow from the ledger's keys is refused.
		for what, cfg := range map[string]core.Config{
			"not the key before":   {Rekeyed: &ledger.RekeyedBody{From: "example.com/andon+00000000+AA", To: "x", Statement: []byte("x")}},
			"back, without a word": {LedgerKey: "example.com/andon+00000000+AA"},
		} {
			w.c.Cfg.Rekeyed, w.c.Cfg.LedgerKey = cfg.Rekeyed, cfg.LedgerKey
			if err := w.c.trust.RecordRekeying(); err == nil || !strings.Contains(err.Error(), b.To) || count() != 3 {
				t.Errorf("%s: %v", what, err)
			}
		}
		if got := w.c.audit.RekeyedFrom("example.com/andon+22222222+AA"); len(got) != 1 {
			t.Errorf("from the second key: %d statements", len(got))
		}
		if got := w.c.audit.RekeyedFrom("example.com/andon+00000000+AA"); len(got) != 3 {
			t.Errorf("from the first key: %d statements", len(got))
		}
	})
}

func TestSigningKeys_TellWhichGatewaysAreBehind(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		keys := newVault(t, "file:two")
		w := newWorld(t, keys.into)
		var list api.SigningKeyList
		w.ok(200, "POST", "/signing-keys/rotate", rotateTo("file:two"), &list)
		if list.Note != "" {
			t.Errorf("without gateways, got the note %q", list.Note)
		}
		w.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "b", Trusts: []string{keys.keys["file:two"].Public().ID()}})
		w.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "gw-2", Boot: "b", Trusts: []string{w.signer.Public().ID()}})
		w.ok(200, "GET", "/signing-keys", "", &list)
		if !slices.Equal(list.Following, []string{"gw-1"}) || !slices.Equal(list.Behind, []string{"gw-2"}) || !strings.HasSuffix(list.Note, `"`) {
			t.Errorf("got %+v", list)
		}
		for range 2 {
			w.ok(200, "POST", "/signing-keys/"+w.signer.Public().ID()+"/revoke", `{"reason":"leaked"}`, nil)
		}
	})
}
