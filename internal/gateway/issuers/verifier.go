// Package issuers identifies callers by the JSON Web Tokens of the identity providers in gateway.identity.jwt.
//
// Guarantees:
//   - A token passes only with an asymmetric signature by a key of its configured issuer, the configured audience, and
//     within its lifetime. No header of a token chooses where keys come from.
//   - A token is verified once. Finding it again takes no lock, and ends when it expires or its key is withdrawn.
//   - Only the hash of a token is kept, in bounded memory. No error quotes a token or the values of its claims.
//   - Unknown tokens use at most half of the processors, and the addresses of their senders take turns.
//   - An issuer's last keys stay in use while it cannot be reached, also after a restart.
package issuers

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"reflect"
	"strings"
	"sync/atomic"
	"time"

	"andon/internal/gateway/identity"
	"andon/internal/gateway/settings"
	"andon/internal/lib/guard"
	"andon/internal/lib/netx"
	"andon/order"
)

// Config is what a Verifier needs from its gateway. All fields but Network are required.
type Config struct {
	Data      string // the gateway's data folder
	Network   netx.Network
	Pseudonym func(name string) string
	Announce  func() // is called when the result of DescribeTrouble may have changed
	Log       *slog.Logger
}

// Verifier verifies tokens for one gateway. It is safe for concurrent use. A nil Verifier has no issuers.
type Verifier struct {
	cfg     Config
	current atomic.Pointer[Set]
	queue   *queue
}

// Set has the issuers of one configuration, and the tokens that were verified under it.
type Set struct {
	configured []settings.Issuer
	issuers    []*issuer
	described  []order.Issuer
	memory     *memory
	replaced   chan struct{} // closed when another set takes over
}

// issuer is one configured issuer.
type issuer struct {
	settings.Issuer
	described order.Issuer
	keys      *keyring
}

// New returns a verifier with the keys that are on disk. It fetches none before Run.
func New(cfg Config, configured []settings.Issuer) (*Verifier, error) {
	v := &Verifier{cfg: cfg, queue: newQueue()}
	v.current.Store(&Set{memory: newMemory(), replaced: make(chan struct{})})
	set, err := v.Prepare(configured)
	if err != nil {
		return nil, err
	}
	v.Adopt(set)
	return v, nil
}

// Prepare reads the files of checked settings, and changes nothing. Issuers whose keys come from the same place as
// before keep these keys.
func (v *Verifier) Prepare(configured []settings.Issuer) (*Set, error) {
	before := v.current.Load()
	set := &Set{configured: configured, memory: newMemory(), replaced: make(chan struct{})}
	if reflect.DeepEqual(configured, before.configured) {
		set.memory = before.memory
	}
	for _, s := range configured {
		if setting, err := CheckFiles(&s); err != nil {
			return nil, fmt.Errorf("the setting %s of the issuer %s is not valid: %w", setting, s.Name, err)
		}
		i := &issuer{Issuer: s, described: s.Describe()}
		if earlier := before.findIssuer(s.Issuer); earlier != nil && earlier.keys.source == newSource(&s) {
			i.keys = earlier.keys
		} else {
			i.keys = openKeyring(newSource(&s), &v.cfg)
		}
		set.issuers = append(set.issuers, i)
		set.described = append(set.described, i.described)
	}
	return set, nil
}

// Adopt verifies new requests by a prepared set, and fetches its keys again.
func (v *Verifier) Adopt(set *Set) { close(v.current.Swap(set).replaced) }

func (s *Set) findIssuer(url string) *issuer {
	for _, i := range s.issuers {
		if i.Issuer.Issuer == url {
			return i
		}
	}
	return nil
}

// Run keeps the issuers' keys current, until ctx ends.
func (v *Verifier) Run(ctx context.Context) {
	for ctx.Err() == nil {
		v.current.Load().run(ctx)
	}
}

// run returns when the set is replaced, or ctx ends.
func (s *Set) run(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var followers guard.Group
	for _, i := range s.issuers {
		followers.Go(func() {
			defer cancel() // After a panic, Wait passes it on, and the gateway starts Run again.
			i.keys.follow(ctx)
		})
	}
	select {
	case <-ctx.Done():
	case <-s.replaced:
	}
	cancel()
	followers.Wait()
}

// Describe returns which values the callers of each issuer can have. The result must not be changed.
func (v *Verifier) Describe() []order.Issuer {
	if v == nil {
		return nil
	}
	return v.current.Load().described
}

// DescribeTrouble says whose keys cannot be fetched, or returns "". isUrgent means that an issuer has no keys at all, or
// that a key which it has withdrawn could have been missed for longer than is promised.
func (v *Verifier) DescribeTrouble(now time.Time) (text string, isUrgent bool) {
	if v == nil {
		return "", false
	}
	var texts []string
	for _, i := range v.current.Load().issuers {
		failure := i.keys.failure.Load()
		if failure == nil {
			continue
		}
		effect := "it uses the last ones that it got"
		if !i.keys.hasKeys() {
			effect = "it refuses all tokens of that issuer"
		}
		isUrgent = isUrgent || !i.keys.hasKeys() || now.Sub(failure.since) >= refreshInterval
		texts = append(texts, fmt.Sprintf("the gateway cannot get the keys of the token issuer %s, so %s (%s)", i.Name, effect, failure.reason))
	}
	return strings.Join(texts, ". "), isUrgent
}

// FindKnown returns the caller of a token that was verified before and is still valid, or nil. It takes no lock, and
// returns at once for an API key.
func (v *Verifier) FindKnown(secret string) *identity.Caller {
	if !v.IsToken(secret) {
		return nil
	}
	return v.current.Load().memory.find(hashToken(secret), time.Now())
}

// IsToken reports whether the gateway has issuers, and a secret has the form of a signed token.
func (v *Verifier) IsToken(secret string) bool {
	// In base64, a JSON object begins with the letter e.
	return v != nil && strings.HasPrefix(secret, "e") && len(v.current.Load().issuers) > 0 && strings.Count(secret, ".") == 2
}

// tokenHash is the SHA-256 of a token.
type tokenHash [sha256.Size]byte

func hashToken(token string) (sum tokenHash) {
	// Converting the whole token to bytes would allocate a kilobyte or more for each request.
	var part [1024]byte
	hash := sha256.New()
	for token != "" {
		n := copy(part[:], token)
		hash.Write(part[:n])
		token = token[n:]
	}
	hash.Sum(sum[:0])
	return sum
}

// Verify returns the caller of a token, and remembers it. from is the address of the sender. It can wait for its turn,
// and for the issuer's keys.
func (v *Verifier) Verify(ctx context.Context, token string, from netip.Addr) (*identity.Caller, Refusal) {
	if len(token) > MaxTokenBytes {
		because := fmt.Sprintf("it is larger than %d KiB. Ask for a token with fewer claims, such as fewer groups", MaxTokenBytes>>10)
		return nil, Refusal{Problem: refuseInvalid(because)}
	}
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	for fetches := 0; ; fetches++ {
		caller, err := v.verifyInTurn(ctx, token, from)
		unknown, lacksKey := errors.AsType[*unknownKeyError](err)
		if !lacksKey {
			refusal, _ := errors.AsType[Refusal](err)
			return caller, refusal
		}
		// The first fetch may have begun before the issuer published the key, so a request waits for up to two.
		if fetches == 2 || !unknown.issuer.keys.awaitFetch(ctx) {
			return nil, Refusal{Problem: unknown.refuse()}
		}
	}
}

// maxWait is how long a request waits for its turn and for keys together.
const maxWait = 2*fetchTimeout + time.Second

// verifyInTurn does all the work that a forged token can cause, in the queue. Its error is a Refusal or an
// unknownKeyError.
func (v *Verifier) verifyInTurn(ctx context.Context, token string, from netip.Addr) (*identity.Caller, error) {
	leave, ok := v.queue.enter(ctx, from)
	if !ok {
		return nil, Refusal{Problem: refuseBusy(ctx.Err())}
	}
	defer leave()
	set := v.current.Load()
	hash := hashToken(token)
	now := time.Now()
	if caller := set.memory.find(hash, now); caller != nil { // Another request has verified it meanwhile.
		return caller, nil
	}
	t, err := set.checkSignature(token)
	if err != nil {
		return nil, err
	}
	caller, p := t.issuer.identify(t.claims, v.cfg.Pseudonym)
	if p = cmp.Or(t.checkAudience(), t.checkLifetime(now), p); p != nil {
		if t.hasExpiredLongAgo(now) {
			return nil, Refusal{Problem: p}
		}
		return nil, Refusal{Problem: p, Sender: t.issuer.describeSender(t.claims, v.cfg.Pseudonym)}
	}
	set.memory.add(hash, &knownToken{caller: caller, key: t.key, validUntil: t.validUntil}, now)
	return caller, nil
}
