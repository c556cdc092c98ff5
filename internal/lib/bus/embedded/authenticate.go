package embedded

import (
	"cmp"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats-server/v2/server"
)

// authenticator authenticates connections to the embedded server: this process by a secret that only
// control planes know, clients with a certificate by the name in it, and others by the shared
// token, if there is one. A client whose certificate was refused cannot use the token instead.
type authenticator struct {
	Options
	inner   string
	standby atomic.Bool // see Server.SetStandby

	// mu is held from the check of a certificate until the connection is registered under its
	// name, so that Disconnect does not miss a connection that is just being accepted.
	mu   sync.Mutex
	said map[string]bool // refusals that were already logged
}

func newAuthenticator(o Options) *authenticator {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	d := &authenticator{Options: o, inner: cmp.Or(o.NodeToken, rand.Text()+rand.Text())}
	d.standby.Store(o.Standby)
	return d
}

// ownPrefix is the prefix of user names that come from a certificate.
const ownPrefix = "own:"

// Check authenticates a connection. The NATS server calls it.
func (d *authenticator) Check(c server.ClientAuthentication) bool {
	token := c.GetOpts().Token
	if same(token, d.inner) {
		c.RegisterUser(&server.User{Username: "inner"})
		return true
	}
	if d.standby.Load() {
		return false
	}
	if s := c.GetTLSConnectionState(); s != nil && len(s.PeerCertificates) > 0 {
		return d.own(c)
	}
	switch {
	case d.Token != "" && same(token, d.Token):
		c.RegisterUser(&server.User{Username: "shared", Permissions: d.Shared.nats()})
		return true
	case d.Token == "" && d.Own == nil:
		return true
	}
	d.refused(c, errors.New("the client presented neither a certificate nor the shared token"))
	return false
}

func (d *authenticator) own(c server.ClientAuthentication) bool {
	s := c.GetTLSConnectionState()
	if d.Own == nil || len(s.VerifiedChains) == 0 {
		d.refused(c, errors.New("this message bus does not accept the client's certificate"))
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	name, p, err := d.Own(s.PeerCertificates[0])
	if err != nil {
		d.refusedLocked(c, err)
		return false
	}
	// The server closes the connection when the certificate expires; the client reconnects at
	// once with a renewed one.
	c.RegisterUser(&server.User{Username: ownPrefix + name, Permissions: p.nats(), ConnectionDeadline: s.PeerCertificates[0].NotAfter})
	return true
}

func (d *authenticator) refused(c server.ClientAuthentication, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.refusedLocked(c, err)
}

// refusedLocked logs each refusal only once, since refused clients try again four times a
// second.
func (d *authenticator) refusedLocked(c server.ClientAuthentication, err error) {
	if d.said[err.Error()] {
		return
	}
	if d.said == nil || len(d.said) >= 256 {
		d.said = map[string]bool{}
	}
	d.said[err.Error()] = true
	at := ""
	if a := c.RemoteAddress(); a != nil {
		at = a.String()
	}
	d.Logger.Warn("the message bus refused a connection", "error", err, "from", at)
}

// of returns the ids of the connections with this name.
func (d *authenticator) of(ns *server.Server, name string) (ids []uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	const page = 1024
	for at := 0; ; at += page {
		z, err := ns.Connz(&server.ConnzOptions{Username: true, User: ownPrefix + name, Offset: at, Limit: page})
		if err != nil {
			return ids // the server has stopped, and all connections with it
		}
		for _, c := range z.Conns {
			ids = append(ids, c.Cid)
		}
		if len(z.Conns) < page {
			return ids
		}
	}
}

func same(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }

func (p *Permissions) nats() *server.Permissions {
	if p == nil {
		return nil
	}
	return &server.Permissions{Publish: &server.SubjectPermission{Allow: p.Publish}, Subscribe: &server.SubjectPermission{Allow: p.Subscribe, Deny: p.Deaf}}
}
