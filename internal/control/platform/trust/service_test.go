package trust_test

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/platform/trust"
	"andon/internal/control/state"
	"andon/internal/control/state/certs"
	"andon/internal/control/state/signing"
	"andon/internal/lib/credential"
	"andon/internal/lib/store"
	"andon/ledger"
	"andon/order"
)

// trustService is the service with the state that it was given.
type trustService struct {
	*trust.Service
	State *state.State
}

// newTrustService returns the service alone, for tests that set its state themselves and write no entries.
func newTrustService(t *testing.T, cfg core.Config) trustService {
	t.Helper()
	cfg.Log = struct{ ledger.Log }{}
	cfg.State = state.New()
	c, err := core.New(cfg)
	must(t, err)
	c.Metrics, err = core.NewMetrics(nil)
	must(t, err)
	return trustService{trust.New(c, nil, nil, nil), cfg.State}
}

func TestOpenSigner_FirstKey(t *testing.T) {
	t.Parallel()
	keys := newVault(t, "file:one")
	configured := must3(order.GenerateSigner())
	silent := order.RemoteSigner(configured.Public(), func([]byte) ([]byte, error) { return nil, errors.New("locked") })
	for _, tc := range []struct {
		name    string
		cfg     core.Config
		want    order.Signer
		refusal string
	}{
		{"configured", core.Config{Signer: configured, OpenSigner: keys.open}, configured, ""},
		{"opened", core.Config{Source: "file:one", OpenSigner: keys.open}, keys.keys["file:one"], ""},
		{"missing", core.Config{Source: "file:two", OpenSigner: keys.open}, order.Signer{}, "there is no key at file:two"},
		{"none", core.Config{}, order.Signer{}, "no policy signing key is configured"},
		{"agent that does not sign", core.Config{Signer: silent}, order.Signer{}, "locked"},
	} {
		service := newTrustService(t, tc.cfg)
		err := service.OpenSigner()
		if (err == nil) != (tc.refusal == "") || err != nil && !strings.Contains(err.Error(), tc.refusal) {
			t.Errorf("%s: got %v, want %q", tc.name, err, tc.refusal)
		}
		if err == nil && service.OrderKey() != tc.want.Public() {
			t.Errorf("%s: another key signs", tc.name)
		}
	}
}

func TestOpenSigner_FindsOnlyTheKeyThatTheLedgerNames(t *testing.T) {
	t.Parallel()
	keys := newVault(t, "file:right", "file:wrong")
	right := keys.keys["file:right"]
	for _, tc := range []struct {
		name, recorded string
		cfg            core.Config
		trouble        string // "" if the key is found
	}{
		{"configured", "file:lost", core.Config{Signer: right}, ""},
		{"where it was", "file:right", core.Config{OpenSigner: keys.open}, ""},
		{"moved", "file:lost", core.Config{OpenSigner: keys.open, Source: "file:right"}, ""},
		{"replaced by another", "file:wrong", core.Config{OpenSigner: keys.open}, "was expected (since"},
		{"lost", "file:lost", core.Config{OpenSigner: keys.open, Source: "file:lost"}, "unavailable: there is no key at file:lost (since"},
		{"no way to open keys", "file:right", core.Config{}, "not set up to load"},
	} {
		service := newTrustService(t, tc.cfg)
		service.State.Signing.Links = []signing.Link{{To: right.Public(), Source: tc.recorded}}
		must(t, service.OpenSigner())
		_, err := service.RootSigner()
		if service.Signs() != (tc.trouble == "") || err != nil && !strings.Contains(err.Error(), tc.trouble) {
			t.Errorf("%s: got %v, want %q", tc.name, err, tc.trouble)
		}
	}
}

func TestRenewSigner_OnlyAfterHalfOfTheSessionKeysLife(t *testing.T) {
	t.Parallel()
	keys := newVault(t, "agent:one")
	now := time.Now()
	service := newTrustService(t, core.Config{Source: "agent:one", OpenSigner: keys.open, Now: func() time.Time { return now }})
	must(t, service.OpenSigner())
	for _, step := range []struct {
		later      time.Duration
		signatures int
	}{{order.MaxWarrant/2 - time.Second, 1}, {time.Second, 2}, {time.Second, 2}} {
		now = now.Add(step.later)
		service.RenewSigner()
		if keys.asked != step.signatures {
			t.Fatalf("the agent has signed %d times, want %d", keys.asked, step.signatures)
		}
	}
}

func TestApprovedRotation_IsCheckedAgain(t *testing.T) {
	t.Parallel()
	next := must3(order.GenerateSigner()).Public()
	for _, tc := range []struct {
		name, source, reason string
		rotations            int
		want                 string // the code of the error
	}{
		{"last possible rotation", "file:two", "yearly", order.MaxSuccessions - 2, ""},
		{"too many rotations", "file:two", "yearly", order.MaxSuccessions - 1, "key_withdrawn"},
		{"no reason", "file:two", "", 0, "invalid_field"},
		{"no location", "", "yearly", 0, "invalid_field"},
		{"two lines", "file:a\nb", "yearly", 0, "invalid_field"},
	} {
		service := newTrustService(t, core.Config{Signer: must3(order.GenerateSigner())})
		must(t, service.OpenSigner())
		service.State.Signing.Links = make([]signing.Link, tc.rotations)
		chosen := core.Body(entry.ChosenBody{Key: next, Source: tc.source, Reason: tc.reason})
		_, err := service.Module().Actions["rekey"](service.State, nil, chosen, time.Now())
		if (err == nil) != (tc.want == "") || err != nil && api.AsProblem(err).Code != tc.want {
			t.Errorf("%s: got %v, want %q", tc.name, err, tc.want)
		}
	}
}

func TestSuccessionsOf_HasAtMostWhatGatewaysAccept(t *testing.T) {
	t.Parallel()
	keys := signing.Keys{Links: make([]signing.Link, order.MaxSuccessions+1)}
	if got := len(trust.SuccessionsOf(&keys).Successions); got != order.MaxSuccessions {
		t.Errorf("got %d successions", got)
	}
}

func newCAService(t *testing.T) (trustService, *credential.Authorities) {
	t.Helper()
	ca, err := credential.OpenAuthorities(new(store.Memory), new(store.Memory), "acme", time.Now)
	must(t, err)
	return newTrustService(t, core.Config{Joining: &core.Joining{CA: ca}}), ca
}

func TestApprovedCARotation_NeedsTheAuthorityThatWasApproved(t *testing.T) {
	t.Parallel()
	service, ca := newCAService(t)
	approved := core.Body(map[string]string{"authority": "approved", "reason": "yearly"})
	for _, state := range []string{"missing", "replaced"} {
		_, err := service.Module().Actions["ca-announce"](service.State, nil, approved, time.Now())
		if err == nil || !strings.Contains(err.Error(), "no longer in the data folder") {
			t.Errorf("%s: got %v", state, err)
		}
		_, err = ca.Prepare()
		must(t, err)
	}
}

func TestCAClock_WithdrawsTheOldAuthority(t *testing.T) {
	t.Parallel()
	service, ca := newCAService(t)
	now := time.Now()
	next, err := ca.Prepare()
	must(t, err)
	announced := &certs.Announced{
		Authority: credential.Fingerprint(next.Certificate()),
		Former:    credential.Fingerprint(ca.Certificate())}
	service.State.CA.Next = announced
	expectDrafts := func(name string, at time.Time, want ...string) {
		t.Helper()
		var got []string
		for _, draft := range service.Module().Clock(service.State, at) {
			got = append(got, draft.Kind)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	announced.WithdrawAfter = now
	expectDrafts("while the new authority is not trusted", now)
	service.TrustCAs(service.State)
	expectDrafts("before its time", now.Add(-time.Second))
	expectDrafts("at its time", now, entry.TypeCAWithdrawn)

	dependent := &certs.Credential{ExpiresAt: now.Add(credential.LeafLife)}
	service.State.Join.Credentials = map[string]*certs.Credential{"gw-1": dependent}
	expectDrafts("while a gateway depends on it", now, entry.TypeCAOverdue)
	announced.Overdue = true
	expectDrafts("after the alarm", now)
	expectDrafts("once it has expired", ca.Certificate().NotAfter.Add(time.Second), entry.TypeCAWithdrawn)

	dependent.Revoked = now
	expectDrafts("after the gateway was revoked", now, entry.TypeCAWithdrawn)
	announced.WithdrawAfter = time.Time{}
	expectDrafts("without a time", now)
}

func TestTrustCAs_AlarmsIfAKeyIsMissing(t *testing.T) {
	t.Parallel()
	service, _ := newCAService(t)
	logs := new(strings.Builder)
	service.Log = slog.New(slog.NewTextHandler(logs, nil))
	service.State.CA.Current = "another"
	service.TrustCAs(service.State)
	if !strings.Contains(logs.String(), "differ from those in the audit log") {
		t.Errorf("the log has %q", logs)
	}
}
