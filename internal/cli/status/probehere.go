package status

import (
	"context"
	"crypto/tls"
	"encoding/json/v2"
	"errors"
	"net/http"
	"slices"
	"time"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/probe"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/order"
)

const (
	answerWithin = 2 * time.Second // for each check
	mostBackends = 32              // how often a probe is sent until a load balancer hands it to its gateway
	viaClient    = "client"
)

// sender sends probes from this machine.
type sender struct {
	url     string // "": to the addresses of each gateway
	control *term.Client
	client  *http.Client
	now     func() time.Time
}

func (s *sender) open(c *command, cl *term.Client) error {
	roots, err := c.Authorities()
	if err != nil {
		return err
	}
	s.control, s.now = cl, c.Now
	s.client = &http.Client{Timeout: answerWithin, Transport: eitherAuthority{
		own:    &http.Transport{DialContext: c.Network.DialContext, Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: roots}},
		system: &http.Transport{DialContext: c.Network.DialContext, Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true}}}
	return nil
}

// probe returns the verdict about a correction, as it is seen from here.
func (s *sender) probe(ctx context.Context, id string) (api.Verified, error) {
	c, err := term.Do(ctx, s.control, ops.Call(ops.GetCorrection, id))
	if err != nil {
		return api.Verified{}, err
	}
	names := slicesx.Map(c.Effect.Points, func(p api.PointEffect) string { return p.Name })
	var points []api.VerifiedPoint
	if s.url != "" {
		here, err := call.AskHere(ctx, s.client, s.url)
		if names = slices.DeleteFunc(names, func(name string) bool { return name != here.Gateway }); len(names) == 0 {
			points = append(points, s.notOurs(err))
		}
	}
	for _, name := range names {
		found, err := s.gateway(ctx, id, name)
		if err == nil && slices.ContainsFunc(found, func(p api.VerifiedPoint) bool { return verdict.Failed(p.State) }) {
			found, err = s.gateway(ctx, id, name) // it counts if it fails twice
		}
		if err != nil {
			return api.Verified{}, err
		}
		points = append(points, found...)
	}
	v := probe.Whole(append([]api.VerifiedPoint{}, points...))
	if c.Verified != nil {
		v.Warning, v.KeyOfOtherOrg, v.MatchesNobody = c.Verified.Warning, c.Verified.KeyOfOtherOrg, c.Verified.MatchesNobody
		v.Unproven = c.Verified.Unproven
		if c.Verified.MatchesNoKey {
			v.Unproven = verdict.NoIssuedKey
		}
		probe.ApplyDoubt(&v)
	}
	if verdict.Failed(v.State) {
		v.Next = probe.StepView(verdict.Next(&c.Correction, v.State, c.Incident))
	}
	if c.Verified != nil {
		addSourceRows(&v, c.Verified)
	}
	return v, nil
}

// addSourceRows copies the rows of usage sources from the control plane's result, because only it reads them. A bypass
// becomes the state, unless a probe has failed too.
func addSourceRows(v, stored *api.Verified) {
	for _, row := range stored.Points {
		if row.Via != api.ViaSource {
			continue
		}
		v.Points = append(v.Points, row)
		if row.State == verdict.Bypassed && !verdict.Failed(v.State) {
			v.State = verdict.Bypassed
			v.Why = row.Why
			v.Source = stored.Source
			v.Next = stored.Next
		}
	}
}

// notOurs returns the verdict about the address in --url, if no known gateway signs the answer there.
func (s *sender) notOurs(err error) api.VerifiedPoint {
	p := api.VerifiedPoint{Name: s.url, Via: probe.ViaPublic, State: verdict.Bypassed, Why: "the address leads to a gateway that is not connected to this control plane", At: s.now().UTC()}
	if err == nil {
		return p
	}
	p.Why = call.Cause(err)
	var other *call.Foreign
	if !errors.As(err, &other) || other.NoBackend() {
		p.State = verdict.Unknown
	}
	return p
}

// gateway fetches the probes for a gateway, and sends them to an address at which that gateway signs an answer.
func (s *sender) gateway(ctx context.Context, id, name string) ([]api.VerifiedPoint, error) {
	calls, err := term.Do(ctx, s.control, ops.Send(ops.SignProbes, api.ProbeCallsAsk{Gateway: name}, id))
	if err != nil {
		return nil, err
	}
	unknown := func(why string) []api.VerifiedPoint {
		return []api.VerifiedPoint{{Name: name, State: verdict.Unknown, Why: why, At: s.now().UTC()}}
	}
	if calls.Elsewhere {
		return nil, nil
	}
	if len(calls.Checks) == 0 {
		return unknown(calls.Why), nil
	}
	key, err := order.ParsePublicKey(calls.Key)
	if err != nil {
		return nil, err
	}
	base, err := s.address(ctx, name, key, calls.URLs)
	if errors.Is(err, errNotOurs) {
		return []api.VerifiedPoint{s.notOurs(nil)}, nil
	} else if err != nil {
		return unknown(err.Error()), nil
	}
	checks, outcomes := make([]probe.Check, len(calls.Checks)), make([]probe.Outcome, len(calls.Checks))
	for i, k := range calls.Checks {
		checks[i] = probe.Check{Wire: k.Wire, Says: k.Says}
		if err := json.Unmarshal(k.Want, &checks[i].Want, json.RejectUnknownMembers(true)); err != nil || len(k.Calls) == 0 {
			return unknown("this CLI is too old to evaluate the control plane's test requests; upgrade the CLI"), nil
		}
		signed := slicesx.Map(k.Calls, func(one api.ProbeCall) call.Signed { return call.Signed(one) })
		within, cancel := context.WithTimeout(ctx, answerWithin)
		began := time.Now()
		answers := call.Send(within, untilAccepted{s.client.Transport}, base, signed)
		cancel()
		outcomes[i] = checks[i].Want.Judge(signed[len(signed)-1].Path, answers, calls.Revision, time.Since(began))
	}
	var points []api.VerifiedPoint
	plan := probe.Plan{Checks: checks, Why: calls.Why}
	for _, row := range plan.Rows(outcomes) {
		p := row.Point()
		p.Name, p.Via, p.At = name, viaClient, s.now().UTC()
		points = append(points, p)
	}
	if points == nil {
		return unknown(probe.NotServed), nil
	}
	return points, nil
}

var errNotOurs = errors.New("the server uses the gateway's name, but signs with a different key")

// address returns where a gateway signs an answer with its key: at --url, or else at one of its own addresses.
func (s *sender) address(ctx context.Context, name string, key order.PublicKey, own []string) (string, error) {
	if s.url != "" {
		own = slices.Repeat([]string{s.url}, mostBackends)
	}
	why := errors.New("the gateway has no known address; specify one with --url")
	for i, at := range own {
		here, err := call.AskHere(ctx, s.client, at)
		switch {
		case err == nil && here.SignedBy(key):
			return at, nil
		case s.url != "" && here.Gateway == name:
			return "", errNotOurs
		case s.url != "" && err != nil:
			return "", errors.New(at + ": " + call.Cause(err))
		case i == 0 && err != nil:
			why = errors.New(at + ": " + call.Cause(err) + "; specify another address with --url")
		case i == 0:
			why = errors.New(at + " leads to a different gateway; specify the right address with --url")
		}
	}
	return "", why
}

// untilAccepted repeats a probe that another gateway has refused, since a load balancer may choose another one
// for each request.
type untilAccepted struct{ http.RoundTripper }

func (t untilAccepted) RoundTrip(r *http.Request) (*http.Response, error) {
	for try := 1; ; try++ {
		resp, err := t.RoundTripper.RoundTrip(r)
		if err != nil || resp.StatusCode != http.StatusUnauthorized || try == mostBackends {
			return resp, err
		}
		resp.Body.Close()
		r = again(r)
	}
}

// again returns a request with its body unread.
func again(r *http.Request) *http.Request {
	if r = r.Clone(r.Context()); r.GetBody != nil {
		r.Body, _ = r.GetBody() // it reads a string
	}
	return r
}

// eitherAuthority accepts the certificates of the authorities in --ca, which gateways may have, and those of
// the system's, which a public address has.
type eitherAuthority struct{ own, system *http.Transport }

func (t eitherAuthority) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.own.RoundTrip(r)
	if untrusted := (*tls.CertificateVerificationError)(nil); errors.As(err, &untrusted) {
		return t.system.RoundTrip(again(r))
	}
	return resp, err
}

func (t eitherAuthority) CloseIdleConnections() {
	t.own.CloseIdleConnections()
	t.system.CloseIdleConnections()
}
