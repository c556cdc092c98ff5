package probes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"syscall"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/delivery/egress"
	"andon/internal/domain/execution/probe/arrival"
	"andon/internal/domain/execution/probe/call"
	"andon/order"
)

// Errors of Route.
var (
	ErrObserves    = errors.New("the gateway is in observe mode, so it enforces nothing")
	ErrUnreachable = errors.New("the gateway is not connected to the control plane")
)

// How probes reach a gateway.
const (
	ViaConfigured = "configured" // at its address in control.probes.points
	ViaAnnounced  = "announced"  // at an address in its heartbeat
	ViaItself     = "itself"     // it calls its own listener, which proves less
)

// Route is a way to one process of a gateway.
type Route struct {
	Gateway string
	Via     string
	Why     string // why it is ViaItself

	boot, base string
	by         http.RoundTripper
}

const (
	askWithin = 700 * time.Millisecond // for finding the address at which a gateway answers
	askAgain  = 30 * time.Second       // after none did
)

// unreached remembers that a process of a gateway did not answer at any address.
type unreached struct {
	boot, why string
	until     time.Time
}

// address is where a gateway may answer.
type address struct{ url, via string }

// Route finds the way to a gateway. An address counts only if the gateway's current process signs an answer
// there, so that no probe goes to anything else. The caller holds no lock.
func (c *Service) Route(ctx context.Context, gateway string) (*Route, error) {
	r := &Route{Gateway: gateway}
	var key order.PublicKey
	var addresses []address
	err := core.Read(c.Core, func(*state.State) error {
		p := c.registry.Points[gateway]
		if err := c.probeable(p); err != nil {
			return err
		}
		r.boot = p.Boot()
		key = p.Probing.Key
		addresses = c.addresses(p)
		return nil
	})
	if err != nil {
		return nil, err
	}

	r.Why = "the gateway has no address in control.probes.points or within control.probes.networks"
	if v, _ := c.unreached.Load(gateway); v != nil && v.(unreached).boot == r.boot && time.Now().Before(v.(unreached).until) {
		r.Why, addresses = v.(unreached).why, nil
	}
	asking, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	for i, a := range addresses {
		here, err := call.AskHere(asking, c.client, a.url)
		if err == nil && here.SignedBy(key) {
			r.Via, r.Why, r.base, r.by = a.via, "", a.url, c.client.Transport
			return r, nil
		}
		if i == 0 {
			if r.Why = a.url + " leads to a different gateway"; err != nil {
				r.Why = a.url + ": " + call.Cause(err)
			}
		}
	}
	if len(addresses) > 0 && ctx.Err() == nil {
		c.unreached.Store(gateway, unreached{r.boot, r.Why, time.Now().Add(askAgain)})
	}
	r.Via, r.base = ViaItself, call.RelayURL
	r.by = call.Relay(func(ctx context.Context, ask []byte) ([]byte, error) {
		answers, _ := registry.Ask[jsontext.Value](ctx, c.registry, registry.Question{Subject: order.SubjectProbe, To: gateway, Body: ask}, nil)
		answer, gap := answers.Single()
		if answer == nil {
			return nil, errors.Join(ctx.Err(), errors.New(gap.Why))
		}
		return *answer, nil
	})
	return r, nil
}

// probeable returns why a gateway gets no probes; nil if it does. p may be nil. The caller holds mu.
func (c *Service) probeable(p *registry.Point) error {
	switch {
	case p == nil || p.Probing == nil || !c.Cfg.Now().Before(p.Lease) || c.Cfg.Bus == nil:
		return ErrUnreachable
	case p.Observes:
		return ErrObserves
	}
	return nil
}

// addresses returns the addresses at which the control plane may call a gateway. The caller holds mu.
func (c *Service) addresses(p *registry.Point) (all []address) {
	if at := c.Cfg.Probes.Points[p.Gateway]; at != "" {
		all = append(all, address{at, ViaConfigured})
	}
	for _, at := range announced(p) {
		if slices.ContainsFunc(c.Cfg.Probes.Networks, func(n netip.Prefix) bool { return n.Contains(at.ip) }) {
			all = append(all, address{at.url, ViaAnnounced})
		}
	}
	return all
}

type listener struct {
	url string
	ip  netip.Addr
}

// announced returns the well-formed addresses in a gateway's heartbeat: a scheme, an IP address and a port.
func announced(p *registry.Point) (all []listener) {
	for _, text := range p.Probing.URLs[:min(len(p.Probing.URLs), order.MaxProbeURLs)] {
		u, err := url.Parse(text)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" {
			continue
		}
		if at, err := netip.ParseAddrPort(u.Host); err == nil && !egress.Never(at.Addr()) {
			all = append(all, listener{u.Scheme + "://" + at.String(), at.Addr()})
		}
	}
	return all
}

// Open signs a probe and sends it. The answer's body arrives as it is written, and ends when ctx does;
// arrival.Of tells when. The caller holds no lock, and closes the body.
func (c *Service) Open(ctx context.Context, r *Route, probe call.Call) (*http.Response, error) {
	signed, err := call.Sign(probe, r.Gateway, r.boot, c.Cfg.Now(), c.signer())
	if err != nil {
		return nil, err
	}
	req, err := signed.Request(ctx, r.base)
	if err != nil {
		return nil, err
	}
	return arrival.RoundTrip(r.by, req)
}

// Send signs a probe, sends it and reads its whole answer. The caller holds no lock.
func (c *Service) Send(ctx context.Context, r *Route, probe call.Call) (call.Answer, error) {
	signed, err := call.Sign(probe, r.Gateway, r.boot, c.Cfg.Now(), c.signer())
	if err != nil {
		return call.Answer{}, err
	}
	return call.Send(ctx, r.by, r.base, []call.Signed{signed})[0], nil
}

func (c *Service) signer() order.Signer {
	return core.Read(c.Core, func(*state.State) order.Signer {
		return c.Signer()
	})
}

// newClient returns the client for gateways and surfaces. It trusts the system's certificate authorities and
// the installation's own, and uses no proxy.
func (c *Service) newClient() *http.Client {
	dial := arrival.Dial(c.Cfg.Network.Dialer(net.Dialer{Control: func(_, to string, _ syscall.RawConn) error {
		if at, err := netip.ParseAddrPort(to); err != nil || egress.Never(at.Addr()) {
			return fmt.Errorf("cannot send test requests to %s, because link-local, multicast and unspecified addresses are not allowed", to)
		}
		return nil
	}}))
	return &http.Client{Transport: &http.Transport{DialContext: dial, MaxIdleConnsPerHost: atOnce, IdleConnTimeout: 5 * time.Second,
		DialTLSContext: func(ctx context.Context, network, to string) (net.Conn, error) {
			host, _, _ := net.SplitHostPort(to)
			config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: host, InsecureSkipVerify: true, // verify does it
				VerifyConnection: func(s tls.ConnectionState) error { return c.verify(s.PeerCertificates, host) }}
			plain, err := dial(ctx, network, to)
			if err != nil {
				return nil, err
			}
			secure := tls.Client(plain, config)
			if err := secure.HandshakeContext(ctx); err != nil {
				plain.Close()
				return nil, err
			}
			return secure, nil
		}}}
}

// verify accepts a certificate for the host from one of the system's authorities, and any server certificate
// from the installation's own: a gateway that has joined has one for its name, not for its addresses.
func (c *Service) verify(chain []*x509.Certificate, host string) error {
	o := x509.VerifyOptions{Intermediates: x509.NewCertPool()}
	for _, cert := range chain[1:] {
		o.Intermediates.AddCert(cert)
	}
	if j := c.Cfg.Joining; j != nil && j.CA != nil {
		own := o
		own.Roots = j.CA.Pool()
		if _, err := chain[0].Verify(own); err == nil {
			return nil
		}
	}
	o.DNSName = host
	_, err := chain[0].Verify(o)
	return err
}
