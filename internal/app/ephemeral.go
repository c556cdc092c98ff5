package app

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/internal/gateway/follow"
	"andon/internal/lib/credential"
	"andon/internal/lib/durable"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/ops"
)

var errWrongSecret = errors.New("the server does not know this gateway's join secret. Check gateway.join_url, and set the same control.join_secret on the control plane and on the gateway")

// errNoExternalBus means that neither the control plane nor the configuration has named a bus.
var errNoExternalBus = errors.New("the control plane uses external NATS servers, and this gateway does not know them. List them in gateway.bus, and set the same control.token or control.bus_client as on the control plane")

// errStoppedWaiting means that a pod was shut down before it could join, which is no failure of the pod.
var errStoppedWaiting = errors.New("the gateway was shut down while it waited")

const unstoredCredential = "the disk is full, so the gateway keeps its credential only in memory, and will need a control plane to restart"

const rejoinedMessage = "joined the control plane again, because it had no record of this gateway"

// leaveGrace is how long a pod waits for the other control planes once one has confirmed its departure.
const leaveGrace = time.Second

// joinWithSecret gets the credential of an ephemeral gateway. One that restarts after a crash keeps its credential.
func (a *App) joinWithSecret(ctx context.Context) error {
	c := &a.cfg.Gateway
	if !a.cfg.Given("gateway.name") {
		host, _ := os.Hostname() // An empty name is reported below.
		c.Name, _, _ = strings.Cut(host, ".")
	}
	if !credential.NameValid(c.Name) {
		return fmt.Errorf("cannot join the control plane with the name %q. Set gateway.name to at most 64 letters, digits, - and _", c.Name)
	}
	dir := a.cfg.Layout().Gateway(c.Name)
	joined, err := credential.OpenJoined(dir)
	if errors.Is(err, fs.ErrNotExist) {
		joined, err = a.joinAsNewPod(ctx, dir)
	}
	if err != nil {
		return fmt.Errorf("cannot join the control plane at %s: %w", c.JoinURL, err)
	}
	if !credential.IsEphemeral(joined.Grant().Credential) {
		return fmt.Errorf("gateway %s has already joined with a one-time token. Remove gateway.join_url, or choose another gateway.name", c.Name)
	}
	a.joined = joined
	a.applyGrant(joined.Grant())
	if c.Bus == "" && a.cfg.Control.Bus == "embedded" {
		return errNoExternalBus
	}
	c.Bus = cmp.Or(c.Bus, a.cfg.Control.Bus)
	a.onStop("gateway's membership", a.leaveFleet) // Parts stop in reverse order, so the gateway stops first.
	return nil
}

// joinAsNewPod keeps trying to join until it succeeds, is finally refused, or ctx ends.
func (a *App) joinAsNewPod(ctx context.Context, dir string) (joined *credential.Joined, err error) {
	a.isNewPod = true
	var key *ecdsa.PrivateKey
	if err = follow.MarkNew(dir); err == nil {
		key, err = credential.OpenKey(dir)
	}
	if durable.Full(err) {
		a.log.Warn(unstoredCredential, "error", err)
		dir = credential.InMemory
		key, err = credential.NewKey()
	}
	if err != nil {
		return nil, err
	}
	stopServingHealth, err := a.serveHealthWhileJoining(ctx)
	if err != nil {
		return nil, err
	}
	defer stopServingHealth()
	err = a.retryControl(ctx, func() (err error) {
		joined, err = a.exchangeSecret(ctx, dir, key)
		return err
	})
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		return nil, fmt.Errorf("%w: %w", errStoppedWaiting, err)
	}
	return joined, err
}

// exchangeSecret has the control plane prove that it knows the join secret, and only then sends it the secret.
func (a *App) exchangeSecret(ctx context.Context, dir string, key *ecdsa.PrivateKey) (*credential.Joined, error) {
	secret, nonce := a.cfg.Control.JoinSecret, rand.Text()
	body, err := json.Marshal(credential.PinRequest{Nonce: nonce})
	if err != nil {
		return nil, err
	}
	var proof credential.PinProof
	unverified := &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true} // The proof authenticates the response.
	if err := a.callControl(ctx, a.cfg.Gateway.JoinURL, ops.ProveJoinPin.Spec, unverified, body, &proof); err != nil {
		return nil, err
	}
	if !proof.Verify(secret, nonce) {
		return nil, errWrongSecret
	}
	body, err = prepareJoin(key, a.cfg.Gateway.Name, secret)
	if err != nil {
		return nil, err
	}
	var grant credential.Grant
	var vouched []*x509.Certificate
	pinned := credential.Trusted{Pin: proof.Pin}.Client(nil, func(chain []*x509.Certificate) { vouched = chain })
	if err := a.callControl(ctx, a.cfg.Gateway.JoinURL, ops.JoinGateway.Spec, pinned, body, &grant); err != nil {
		return nil, err
	}
	joined, err := credential.Keep(dir, grant, key, credential.Token{Secret: secret}, vouched)
	if durable.Full(err) {
		a.log.Warn(unstoredCredential, "error", err)
		return credential.Keep(credential.InMemory, grant, key, credential.Token{Secret: secret}, vouched)
	}
	return joined, err
}

// rejoin registers the credential of a running gateway again. The control plane forgets a gateway that was deleted
// while it was cut off, or that joined after the backup which it was restored from.
func (a *App) rejoin(ctx context.Context) error {
	body, err := a.prepareRejoin()
	if err != nil {
		return err
	}
	var grant credential.Grant
	if err := a.callAnyControl(ctx, ops.JoinGateway.Spec, body, &grant); err != nil {
		return fmt.Errorf("cannot join the control plane again: %w", err)
	}
	a.log.Info(rejoinedMessage)
	if err := a.joined.Learn(grant.Authorities); err != nil {
		return err
	}
	return a.joined.Renewed(grant)
}

// prepareRejoin returns the body of a running pod's request to join.
func (a *App) prepareRejoin() ([]byte, error) {
	return prepareJoin(a.joined.Key(), a.cfg.Gateway.Name, a.cfg.Control.JoinSecret)
}

// awaitCredentialCheck waits until the credential should be checked again. A gateway without a lease checks sooner if
// that may help, because it may have to rejoin or to learn the leader's address.
func (a *App) awaitCredentialCheck(ctx context.Context, mayHelp bool) error {
	const step = 5 * time.Second // what the control plane's rate limit allows
	for range renewLook / step {
		if err := timex.Sleep(ctx, step); err != nil || mayHelp && !a.gateway.HasLease() {
			return err
		}
	}
	return nil
}

// leaveFleet tells the control planes that this gateway has stopped serving. Once one has confirmed that, no stop waits
// for the gateway, so it discards its credential, and a later process in the same folder is a new pod.
func (a *App) leaveFleet(ctx context.Context) error {
	if a.gateway == nil { // The start failed, perhaps because another process is serving with this credential.
		return nil
	}
	if err := a.retryControl(ctx, func() error { return a.announceDeparture(ctx) }); err != nil {
		a.log.Warn("cannot tell the control plane that this gateway has shut down, so it stays listed as stale until it restarts or an operator deletes it", "error", err)
		return nil
	}
	return a.joined.Discard()
}

// announceDeparture succeeds if any control plane confirms the departure. It tells all of them, because without a leader
// each one remembers for itself which gateways are serving.
func (a *App) announceDeparture(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	addresses := slicesx.Filter(a.listControlPlanes(), func(address string) bool { return strings.HasPrefix(address, "https://") })
	errs := make([]error, len(addresses))
	var requests sync.WaitGroup
	for i, address := range addresses {
		requests.Go(func() {
			errs[i] = a.callControl(ctx, address, ops.LeaveFleet.Spec, a.joined.Client(), []byte("{}"), nil)
			if errs[i] == nil {
				time.AfterFunc(leaveGrace, cancel)
			}
		})
	}
	requests.Wait()
	if slices.Contains(errs, nil) {
		return nil
	}
	return errors.Join(errs...)
}

// retryControl repeats a request to the control plane until it succeeds, is finally refused, or ctx ends.
func (a *App) retryControl(ctx context.Context, request func() error) error {
	var lastLogged time.Time
	for {
		err := request()
		refusal, refused := errors.AsType[*controlRefusal](err)
		if err == nil || errors.Is(err, errWrongSecret) || refused && !refusal.isTemporary() {
			return err
		}
		if time.Since(lastLogged) >= time.Minute {
			a.log.Warn("a request to the control plane failed; retrying", "error", err)
			lastLogged = time.Now()
		}
		if timex.Sleep(ctx, joinAgain) != nil {
			return err
		}
	}
}

// A controlRefusal is an error response of the control plane.
type controlRefusal struct {
	Code, Detail string
	Revoked      bool `json:"revoked"`
	status       int
}

func (r *controlRefusal) Error() string { return r.Detail + " (" + r.Code + ")" }

func (r *controlRefusal) isTemporary() bool {
	return r.status >= 500 || r.status == http.StatusTooManyRequests || r.Code == "point_live"
}

// isCredentialRefused reports whether the control plane does not accept the gateway's credential.
func isCredentialRefused(err error) bool {
	refusal, ok := errors.AsType[*controlRefusal](err)
	return ok && refusal.Code == "credential_refused"
}
