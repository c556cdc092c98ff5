package core

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/bus"
	"andon/internal/lib/credential"
	"andon/order"
)

// Answer replies to a gateway. It reports failures, since a gateway without an answer
// cannot follow orders.
func (c *Core) Answer(m bus.Msg, data []byte) {
	if !c.Cfg.Leading() { // checked last, because the process may have been frozen since the request came
		return
	}
	err := m.Respond(data)
	var large *bus.TooLarge
	switch {
	case errors.As(err, &large):
		c.Alarm("cannot send a reply to a gateway, because the reply exceeds the size limit of the message bus", "subject", m.Subject, "error", err)
	case err != nil && c.Complaints.First(m.Subject+" "+err.Error()):
		c.Log.Error("cannot send a reply to a gateway", "subject", m.Subject, "error", err)
	}
}

// complaints remembers which messages were already logged, so that one that comes with
// every heartbeat of every gateway does not flood the log.
type complaints struct {
	mu   sync.Mutex
	said map[string]bool
}

const maxComplaints = 256

// First reports whether a text is new. It forgets all texts once it holds maxComplaints.
func (c *complaints) First(text string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.said[text] {
		return false
	}
	if c.said == nil || len(c.said) >= maxComplaints {
		c.said = map[string]bool{}
	}
	c.said[text] = true
	return true
}

// Joining configures how gateways join, and what they receive.
type Joining struct {
	CA  *credential.Authorities
	Pin func() string // fingerprint of the CA or certificate that authenticates the API; "": none

	Control string // https://host:port for gateways; "": the address that the operator used
	Bus     string // host:port of the bus; if the host is unspecified, that of Control is used
	Secret  string // with which ephemeral gateways join; "": there is none
	Refused string // why gateways cannot join; "": they can

	// HasExternalBus means that gateways share an account on NATS servers that do not check their credentials.
	HasExternalBus bool

	EmergencyTrust []string
	PseudonymKey   string                      // secret that gateways share for pseudonyms
	Disconnect     func(gateway string)        // closes the connections of a gateway
	Trust          func() []string             // public keys of orders; nil: the signer's
	Files          func() map[string]time.Time // listeners with certificates from files, and when those expire; nil: none
}

// How a gateway authenticates.
const (
	credentialOwn     = "own"
	credentialLocal   = "local"  // in the process of a control plane
	credentialShared  = "shared" // by the token that gateways share
	CredentialRevoked = "revoked"
)

// CredentialOf returns how a gateway authenticates, and when its own credential expires.
func (c *Core) CredentialOf(s *state.State, gateway string) (string, time.Time) {
	cr := s.Join.Credentials[gateway]
	switch {
	case cr.Active():
		return credentialOwn, cr.ExpiresAt
	case cr != nil:
		return CredentialRevoked, time.Time{}
	case c.IsLocalGateway(gateway):
		return credentialLocal, time.Time{}
	}
	return credentialShared, time.Time{}
}

// RecallCredential returns how a gateway that has not connected yet last authenticated.
func (c *Core) RecallCredential(s *state.State, gateway string) string {
	how, _ := c.CredentialOf(s, gateway)
	if how == credentialShared && slices.Contains(c.Cfg.BuiltIn, gateway) {
		return credentialLocal
	}
	return how
}

// IsLocalGateway reports whether a gateway runs in the process of a control plane.
func (c *Core) IsLocalGateway(name string) bool {
	return c.Cfg.Local != "" && name == c.Cfg.Local || c.Cfg.Beside != nil && c.Cfg.Beside(name)
}

// Speaks reports whether the sender of a bus message may speak for a gateway; on is the
// subject without the sender's name. If not, it raises an alarm and the caller drops the
// message.
func (c *Core) Speaks(m bus.Msg, on, gateway string) bool {
	return c.TrustsSender(order.Speaker(m.Subject, on), gateway)
}

// TrustsSender reports whether a sender may speak for a gateway. from is the sender's
// authenticated name, which the bus checks; "" is any sender with the shared token.
func (c *Core) TrustsSender(from, gateway string) bool {
	var how string
	c.View(func(s *state.State) {
		how, _ = c.CredentialOf(s, gateway)
	})
	if from == gateway && (how == credentialOwn || how == credentialLocal) || from == "" && how == credentialShared {
		return true
	}
	who := "a sender with the shared token"
	if from != "" {
		who = "gateway " + strconv.Quote(api.Short(from))
	}
	if text := who + " as " + api.Short(gateway); c.Complaints.First(text) {
		c.Alarm("the control plane ignored a message whose sender used another gateway's name or a revoked credential", "who", who, "as", api.Short(gateway), "credential", how)
	} else {
		c.Metrics.alarms.Inc()
	}
	return false
}

// How much of one gateway may wait on one subject. More is dropped, like any lost message:
// gateways repeat what matters.
const (
	MaxWaiting      = 256
	MaxWaitingBytes = 32 << 20
)

// Queues passes on messages from gateways. Each gateway has its own queue, handled in
// order, so a gateway that floods a subject, or whose messages take long, delays only
// itself.
type Queues struct {
	F    func(bus.Msg)
	Full func(speaker string)

	mu sync.Mutex
	of map[string]*queue // gateways with waiting messages, or one being handled
}

type queue struct {
	wait  []bus.Msg
	bytes int
}

// Take handles a message of a subscription. It does not block.
func (l *Queues) Take(m bus.Msg) {
	who := m.Subject[strings.LastIndexByte(m.Subject, '.')+1:]
	l.mu.Lock()
	defer l.mu.Unlock()
	at := l.of[who]
	switch {
	case at == nil:
		at = &queue{}
		if l.of == nil {
			l.of = map[string]*queue{}
		}
		l.of[who] = at
		go l.run(who, at)
	case len(at.wait) >= MaxWaiting || len(at.wait) > 0 && at.bytes+len(m.Data) > MaxWaitingBytes:
		l.Full(who)
		return
	}
	at.wait, at.bytes = append(at.wait, m), at.bytes+len(m.Data)
}

// run handles the messages of one queue, and returns when it is empty.
func (l *Queues) run(who string, at *queue) {
	for {
		l.mu.Lock()
		if len(at.wait) == 0 {
			delete(l.of, who)
			l.mu.Unlock()
			return
		}
		m := at.wait[0]
		at.wait, at.bytes = at.wait[1:], at.bytes-len(m.Data)
		l.mu.Unlock()
		l.F(m)
	}
}

// PerGateway wraps a handler so that each gateway's messages wait only for one another.
func (c *Core) PerGateway(subject string, f func(bus.Msg)) func(bus.Msg) {
	l := &Queues{F: f, Full: func(who string) {
		if text := subject + " of " + api.Short(who) + " is flooded"; c.Complaints.First(text) {
			c.Alarm("a gateway is sending more messages than the control plane can handle, so the excess is dropped; other gateways are not affected", "gateway", api.Short(who), "subject", subject)
		} else {
			c.Metrics.alarms.Inc()
		}
	}}
	return l.Take
}
