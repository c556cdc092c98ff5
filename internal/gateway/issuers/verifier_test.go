package issuers

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"andon/internal/gateway/identity"
	"andon/internal/gateway/issuers/issuertest"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/wire"
	"andon/order"
)

type changes = issuertest.Claims

var sender = netip.MustParseAddr("192.0.2.1")

func makePseudonym(name string) string { return fmt.Sprintf("~%.8x", sha256.Sum256([]byte(name))) }

// rig is a verifier with one issuer, which has published key.
type rig struct {
	*Verifier
	t        *testing.T
	idp      *issuertest.Issuer
	key      issuertest.Key
	settings settings.Issuer
	data     string
	stop     func()
}

// runRig runs a test in virtual time. change may be nil.
func runRig(t *testing.T, change func(*settings.Issuer), test func(*testing.T, *rig)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := &rig{t: t, idp: new(issuertest.Issuer), key: issuertest.NewKey("first"), data: t.TempDir()}
		server := bubble.NewServer(t, r.idp)
		defer server.Close()
		r.idp.URL = server.URL
		r.idp.Publish(r.key)
		r.settings = settings.Issuer{Name: "corp", Issuer: server.URL, Audience: issuertest.Audience, Org: "acme", Require: map[string][]string{"roles": {"andon.use"}}}
		if change != nil {
			change(&r.settings)
		}
		r.start()
		defer func() { r.stop() }()
		test(t, r)
	})
}

func (r *rig) start() {
	cfg := Config{Data: r.data, Network: bubble.Network(r.t), Pseudonym: makePseudonym, Announce: func() {}, Log: slog.New(slog.NewTextHandler(r.t.Output(), nil))}
	v, err := New(cfg, []settings.Issuer{r.settings})
	if err != nil {
		r.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(r.t.Context())
	var running sync.WaitGroup
	running.Go(func() { v.Run(ctx) })
	r.Verifier = v
	r.stop = func() {
		cancel()
		running.Wait()
	}
}

func (r *rig) restart() {
	r.stop()
	r.start()
}

func (r *rig) reload() {
	set, err := r.Prepare([]settings.Issuer{r.settings})
	if err != nil {
		r.t.Fatal(err)
	}
	r.Adopt(set)
}

func (r *rig) issue(c changes) string { return r.idp.Issue(r.key, c) }

// identify does what a request does.
func (r *rig) identify(token string) (*identity.Caller, *wire.Problem) {
	if caller := r.FindKnown(token); caller != nil {
		return caller, nil
	}
	caller, refusal := r.Verify(r.t.Context(), token, sender)
	return caller, refusal.Problem
}

// expect checks the status that a token gets, and a text in its refusal.
func (r *rig) expect(what, token string, status int, text string) {
	r.t.Helper()
	caller, p := r.identify(token)
	switch {
	case (caller == nil) == (p == nil):
		r.t.Errorf("%s: got both or neither of %+v and %+v", what, caller, p)
	case p == nil && status != 200:
		r.t.Errorf("%s: the token identifies %+v, want status %d", what, caller, status)
	case p != nil && (p.Status != status || !strings.Contains(p.Detail, text)):
		r.t.Errorf("%s: got %d %s, want %d %q", what, p.Status, p.Detail, status, text)
	}
}

func encode(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }

func TestVerify_SaysWhichCheckFailed(t *testing.T) {
	runRig(t, nil, func(t *testing.T, r *rig) {
		now := time.Now().Unix()
		parts := strings.Split(r.issue(nil), ".")
		otherClaims := strings.Split(r.issue(changes{"sub": "user-2"}), ".")[1]
		impostor := issuertest.NewKey(r.key.ID)
		signer, _ := jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: issuertest.EncodeKeys(r.key)}, nil)
		payload, _ := base64.RawURLEncoding.DecodeString(parts[1])
		symmetric, _ := signer.Sign(payload)
		signer, _ = jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: impostor.Private}, &jose.SignerOptions{EmbedJWK: true})
		withOwnKey, _ := signer.Sign(payload)
		serialize := func(s *jose.JSONWebSignature) string { token, _ := s.CompactSerialize(); return token }
		for _, c := range []struct {
			name, token string
			status      int
			text        string
		}{
			{"valid", r.issue(nil), 200, ""},
			{"expired within the skew", r.issue(changes{"exp": now - 59}), 200, ""},
			{"expired", r.issue(changes{"exp": now - 60}), 401, "has expired"},
			{"without expiry", r.issue(changes{"exp": nil}), 401, "no valid expiration"},
			{"expiry as text", r.issue(changes{"exp": "9999999999"}), 401, "no valid expiration"},
			{"expiry far away", r.issue(changes{"exp": 1e300}), 200, ""},
			{"early within the skew", r.issue(changes{"nbf": now + 60}), 200, ""},
			{"early", r.issue(changes{"nbf": now + 61}), 401, "(nbf)"},
			{"unreadable beginning", r.issue(changes{"nbf": "soon"}), 401, "(nbf)"},
			{"among other audiences", r.issue(changes{"aud": []string{"mail", "andon"}}), 200, ""},
			{"another audience", r.issue(changes{"aud": "andon-2"}), 401, "another audience"},
			{"no audience", r.issue(changes{"aud": nil}), 401, "names no audience"},
			{"another issuer", r.issue(changes{"iss": r.idp.URL + "/"}), 401, "(iss) is not configured"},
			{"without the role", r.issue(changes{"roles": []string{"andon.user"}}), 403, "claim roles"},
			{"without roles", r.issue(changes{"roles": nil}), 403, "claim roles"},
			{"without a user", r.issue(changes{"sub": nil}), 401, "lacks the claim sub"},
			{"forged", r.idp.Issue(impostor, nil), 401, "signature is wrong"},
			{"changed claims", parts[0] + "." + otherClaims + "." + parts[2], 401, "signature is wrong"},
			{"signature removed", parts[0] + "." + parts[1] + ".", 401, "signature is wrong"},
			{"unknown key", r.idp.Issue(issuertest.NewKey("other"), nil), 401, "not by a key"},
			{"key in its header", serialize(withOwnKey), 401, "not by a key"},
			{"unsigned", encode(`{"alg":"none"}`) + "." + parts[1] + ".", 401, "unsigned"},
			{"public key as a shared secret", serialize(symmetric), 401, "unsigned"},
			{"broken header", "e!." + parts[1] + "." + parts[2], 401, "cannot be read"},
			{"repeated claim", r.key.Sign([]byte(`{"sub":"user-2",` + string(payload[1:]))), 401, "cannot be read"},
			{"large", r.issue(changes{"pad": strings.Repeat("x", 12_000)}), 200, ""},
			{"oversized", r.issue(changes{"pad": strings.Repeat("x", 12_300)}), 401, "larger than 16 KiB"},
		} {
			r.expect(c.name, c.token, c.status, c.text)
		}
	})
}

func TestVerify_AcceptsEachKindOfKeyPair(t *testing.T) {
	strong, _ := rsa.GenerateKey(rand.Reader, 2048)
	weak, _ := rsa.GenerateKey(rand.Reader, 1024)
	_, edwards, _ := ed25519.GenerateKey(rand.Reader)
	runRig(t, nil, func(t *testing.T, r *rig) {
		keys := []issuertest.Key{{ID: "rs", Algorithm: jose.RS256, Private: strong}, {ID: "ps", Algorithm: jose.PS512, Private: strong},
			{ID: "ed", Algorithm: jose.EdDSA, Private: edwards}, issuertest.NewKey("")}
		short := issuertest.Key{ID: "weak", Algorithm: jose.RS256, Private: weak}
		r.idp.Publish(append(keys, short)...)
		for _, key := range keys {
			r.expect(string(key.Algorithm), r.idp.Issue(key, nil), 200, "")
		}
		r.expect("a short key", r.idp.Issue(short, nil), 401, "not by a key")
		r.expect("a key for another algorithm", r.idp.Issue(issuertest.Key{ID: "rs", Algorithm: jose.PS256, Private: strong}, nil), 401, "signature is wrong")
	})
}

func TestVerify_ReadsTheCallerFromClaims(t *testing.T) {
	runRig(t, func(s *settings.Issuer) {
		s.Org = ""
		s.Orgs = []string{"acme", "globex"}
		s.Require = map[string][]string{"realm.roles": {"admin", "andon.*"}, "scope": {"models"}}
		s.Claims = settings.Claims{Org: "/kubernetes.io/namespace", User: "id", Tier: "https://acme.example/plan", Attributes: map[string]string{"team": "teams", "site": "sites.1"}}
	}, func(t *testing.T, r *rig) {
		issue := func(name string, value any) string {
			c := changes{"realm": changes{"roles": []string{"other", "andon.use"}}, "scope": "openid models", "kubernetes.io": changes{"namespace": "globex"},
				"id": uint64(1<<60 + 1), "https://acme.example/plan": "free", "teams": []string{"web", "data", "web"}, "sites": []string{"a", "b"}}
			c[name] = value
			return r.issue(c)
		}
		want := &identity.Caller{Key: "corp:chat", Org: "globex", User: "1152921504606846977", Tier: "free", Attributes: []string{"site=b", "team=data", "team=web"}, HasToken: true}
		if got, p := r.identify(issue("jti", "1")); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v and %+v, want %+v", got, p, want)
		}
		teams := make([]int, maxAttributes)
		for i := range teams {
			teams[i] = i
		}
		r.expect("64 attributes", issue("teams", teams[1:]), 200, "")
		r.expect("65 attributes", issue("teams", teams), 401, "more than 64")
		r.expect("no tier", issue("https://acme.example/plan", nil), 200, "")
		r.expect("two tiers", issue("https://acme.example/plan", []string{"free", "paid"}), 401, "several values")
		r.expect("the longest user", issue("id", strings.Repeat("x", 256)), 200, "")
		r.expect("a longer user", issue("id", strings.Repeat("x", 257)), 401, "too long")
		r.expect("a control character", issue("azp", "chat\x00user-2"), 401, "control character")
		r.expect("an unlisted organization", issue("kubernetes.io", changes{"namespace": "initech"}), 403, "organization")
		r.expect("no organization", issue("kubernetes.io", nil), 403, "organization")
		r.expect("only one required claim", issue("scope", "openid models.read"), 403, "claim scope")
		r.expect("a space in a role", issue("realm", changes{"roles": "not admin"}), 403, "claim realm.roles")
		r.expect("the name before the path", issue("realm.roles", "other"), 403, "claim realm.roles")

		r.settings.Orgs = []string{"*"}
		r.reload()
		r.expect("any organization", issue("kubernetes.io", changes{"namespace": "initech"}), 200, "")
		r.expect("a reserved organization", issue("kubernetes.io", changes{"namespace": order.DrillOrg}), 403, "organization")
	})
}

func TestVerify_NamesTheClient(t *testing.T) {
	runRig(t, nil, func(t *testing.T, r *rig) {
		findKey := func(c changes) string {
			caller, p := r.identify(r.issue(c))
			if p != nil {
				t.Fatal(p.Detail)
			}
			return caller.Key
		}
		if got := findKey(changes{"client_id": "batch"}) + " " + findKey(changes{"azp": nil, "client_id": "batch"}); got != "corp:chat corp:batch" {
			t.Errorf("the clients are %s", got)
		}
		ofSubject := findKey(changes{"azp": nil})
		if !strings.HasPrefix(ofSubject, "corp:~") || strings.Contains(ofSubject, "user-1") || strings.Contains(ofSubject, makePseudonym("user-1")) {
			t.Errorf("the key ID %s would outlive the erasure of its user", ofSubject)
		}
		if findKey(changes{"azp": nil, "sub": "User-1"}) == ofSubject || findKey(changes{"azp": strings.TrimPrefix(ofSubject, "corp:")}) == ofSubject {
			t.Errorf("another client can have the key ID %s", ofSubject)
		}
	})
}

func TestFindKnown_EndsWithTheToken(t *testing.T) {
	runRig(t, nil, func(t *testing.T, r *rig) {
		expires := time.Now().Add(time.Hour)
		token := r.issue(nil)
		first, _ := r.identify(token)
		time.Sleep(time.Until(expires) + clockSkew - 1)
		if first == nil || r.FindKnown(token) != first {
			t.Error("the token was forgotten before it expired")
		}
		time.Sleep(time.Nanosecond)
		r.expect("expired", token, 401, "has expired")
	})
}

func TestKeys_RotationAndWithdrawal(t *testing.T) {
	runRig(t, nil, func(t *testing.T, r *rig) {
		old := r.issue(nil)
		r.expect("before the rotation", old, 200, "")
		next := issuertest.NewKey("second")
		r.idp.Publish(r.key, next)
		var requests sync.WaitGroup
		for i := range 20 {
			requests.Go(func() { r.expect("with the new key", r.idp.Issue(next, changes{"jti": i}), 200, "") })
		}
		requests.Wait()
		r.expect("with the old key", old, 200, "")
		if n := r.idp.CountFetches(); n != 2 {
			t.Errorf("the keys were fetched %d times, want 2", n)
		}
		r.idp.Publish(next)
		time.Sleep(10 * time.Minute)
		r.expect("withdrawn", old, 401, "not by a key")
		r.idp.SetDown(true)
		r.restart()
		r.expect("withdrawn, after a restart", old, 503, "cannot get the current keys")
	})
}

func TestKeys_UnknownOnesStartOneFetchAMinute(t *testing.T) {
	runRig(t, nil, func(t *testing.T, r *rig) {
		r.expect("valid", r.issue(nil), 200, "")
		for i := range 60 {
			r.expect("forged", r.idp.Issue(issuertest.NewKey(fmt.Sprint(i)), nil), 401, "not by a key")
			time.Sleep(900 * time.Millisecond)
		}
		next := issuertest.NewKey("second")
		r.idp.Publish(next)
		token := r.idp.Issue(next, nil)
		_, p := r.identify(token)
		if n := r.idp.CountFetches(); n != 2 || p == nil || !p.Retry {
			t.Fatalf("after %d fetches, a token with a new key gets %+v", n, p)
		}
		time.Sleep(p.RetryAfter)
		r.expect("repeated as advised", token, 200, "")
	})
}

func TestKeys_OutlastAnOutageAndARestart(t *testing.T) {
	runRig(t, nil, func(t *testing.T, r *rig) {
		expectTrouble := func(text string, isUrgent bool) {
			t.Helper()
			got, gotUrgent := r.DescribeTrouble(time.Now())
			if !strings.Contains(got, text) || (got == "") != (text == "") || gotUrgent != isUrgent {
				t.Errorf("the trouble is %q (urgent: %t), want %q (%t)", got, gotUrgent, text, isUrgent)
			}
		}
		r.expect("before the outage", r.issue(nil), 200, "")
		r.idp.SetDown(true)
		r.restart()
		r.expect("after a restart", r.issue(nil), 200, "")
		time.Sleep(refreshInterval - time.Second)
		expectTrouble("corp, so it uses the last ones", false)
		time.Sleep(2 * time.Second)
		expectTrouble("503", true)
		time.Sleep(2 * time.Hour)
		r.expect("hours later", r.issue(nil), 200, "")

		r.data = t.TempDir()
		r.restart()
		r.expect("without stored keys", r.issue(nil), 503, "issuer corp")
		expectTrouble("refuses all tokens", true)
		r.idp.SetDown(false)
		time.Sleep(retryInterval + time.Second)
		expectTrouble("", false)
		r.expect("after the outage", r.issue(nil), 200, "")

		r.idp.Publish()
		time.Sleep(refreshInterval + time.Second)
		r.expect("after the issuer has withdrawn all keys", r.issue(nil), 503, "issuer corp")
	})
}

func TestKeys_FromAFile(t *testing.T) {
	runRig(t, nil, func(t *testing.T, r *rig) {
		r.idp.SetDown(true)
		r.settings.JWKSFile = filepath.Join(t.TempDir(), "keys.json")
		if _, err := r.Prepare([]settings.Issuer{r.settings}); err == nil {
			t.Error("a missing file was accepted")
		}
		os.WriteFile(r.settings.JWKSFile, issuertest.EncodeKeys(r.key), 0o600)
		r.restart()
		old := r.issue(nil)
		r.expect("with the file's key", old, 200, "")
		time.Sleep(time.Second)
		next := issuertest.NewKey("second")
		os.WriteFile(r.settings.JWKSFile, issuertest.EncodeKeys(next), 0o600)
		r.expect("with its new key", r.idp.Issue(next, nil), 200, "")
		r.expect("with its old key", old, 401, "not by a key")
		os.WriteFile(r.settings.JWKSFile, []byte("{"), 0o600)
		time.Sleep(2 * refreshInterval)
		r.expect("while the file is damaged", r.idp.Issue(next, nil), 200, "")
	})
}

func TestAdopt_AppliesToRememberedTokens(t *testing.T) {
	runRig(t, nil, func(t *testing.T, r *rig) {
		token := r.issue(nil)
		r.expect("at first", token, 200, "")
		r.idp.SetDown(true)
		r.reload()
		if r.FindKnown(token) == nil {
			t.Error("a reload without a change has forgotten the token")
		}
		r.settings.Require = map[string][]string{"roles": {"admin"}}
		r.reload()
		r.expect("with a stricter requirement", token, 403, "claim roles")
		r.expect("with the new role", r.issue(changes{"roles": "admin"}), 200, "")
	})
}

func TestMemory_IsBounded(t *testing.T) {
	t.Parallel()
	m := newMemory()
	now := time.Now()
	caller := &identity.Caller{User: strings.Repeat("x", 16<<10)}
	add := func(i int) tokenHash {
		hash := hashToken(fmt.Sprint(i))
		m.add(hash, &knownToken{caller: caller, key: new(signingKey), validUntil: now.Add(time.Minute)}, now)
		return hash
	}
	for i := range 5000 {
		if hash := add(i); m.find(hash, now) == nil || m.tokens.Size()*len(caller.User) > maxMemoryBytes {
			t.Fatalf("after %d tokens, the memory has %d, or lacks the newest", i, m.tokens.Size())
		}
	}
	now = now.Add(time.Minute)
	add(0)
	if m.tokens.Size() != 1 || m.bytes > 17<<10 {
		t.Errorf("after the others have expired, it has %d tokens in %d bytes", m.tokens.Size(), m.bytes)
	}
}

func TestHashToken_CoversAllOfIt(t *testing.T) {
	t.Parallel()
	for _, size := range []int{0, 1023, 1024, 1025, MaxTokenBytes} {
		token := strings.Repeat(rand.Text(), 700)[:size]
		if hashToken(token) != sha256.Sum256([]byte(token)) {
			t.Errorf("the hash of %d bytes is wrong", size)
		}
	}
}

// openWithFile returns a verifier that needs no network, and its issuer.
func openWithFile(t testing.TB, key issuertest.Key) (*Verifier, *issuertest.Issuer) {
	idp := &issuertest.Issuer{URL: "https://login.acme.example"}
	s := settings.Issuer{Name: "corp", Issuer: idp.URL, Audience: issuertest.Audience, Orgs: []string{"*"}, JWKSFile: filepath.Join(t.TempDir(), "keys.json"),
		Require: map[string][]string{"roles": {"andon.*"}}, Claims: settings.Claims{Org: "/org/0", Tier: "a.b.c", Attributes: map[string]string{"team": "teams"}}}
	os.WriteFile(s.JWKSFile, issuertest.EncodeKeys(key), 0o600)
	v, err := New(Config{Pseudonym: makePseudonym}, []settings.Issuer{s})
	if err != nil {
		t.Fatal(err)
	}
	return v, idp
}

func TestFindKnown_NeedsNoLockAndNoMemory(t *testing.T) {
	key := issuertest.NewKey("first")
	v, idp := openWithFile(t, key)
	token := idp.Issue(key, changes{"org": []string{"acme"}})
	if _, p := v.Verify(t.Context(), token, sender); p.Problem != nil {
		t.Fatal(p.Problem.Detail)
	}
	set := v.current.Load()
	set.memory.mu.Lock()
	defer set.memory.mu.Unlock()
	set.issuers[0].keys.mu.Lock()
	defer set.issuers[0].keys.mu.Unlock()
	allocations := testx.AllocsPerRun(t, 100, func() {
		if v.FindKnown(token) == nil || v.FindKnown("ak_secret") != nil {
			t.Error("the token is unknown, or the API key is known")
		}
	})
	if allocations > 0 {
		t.Errorf("finding a token allocates %v times", allocations)
	}
}
