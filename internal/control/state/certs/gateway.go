package certs

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/credential"
	"andon/ledger"
)

// Gateways has the join tokens and credentials of gateways.
type Gateways struct {
	Tokens                    map[string]*JoinToken // by id
	Hashes                    map[string]*JoinToken // by hash
	TokenList                 []*JoinToken          // in the order of creation
	TokenNumbers, CredNumbers incident.Numbering
	Credentials               map[string]*Credential // the latest by gateway
	CredList                  []*Credential          // in the order of issue, without ephemeral ones
}

// JoinToken lets one gateway get a credential.
type JoinToken struct {
	entry.JoinBody
	Created time.Time
	By      string
	Used    string // the credential
	Revoked time.Time
}

// Credential is a gateway's certificate, with its history.
type Credential struct {
	entry.IssuedBody
	Hosts   []string
	Control string
	Issued  time.Time
	Renewed time.Time
	Revoked time.Time
	By      string
	Reason  string
}

// AddToken adds a join token.
func (g *Gateways) AddToken(e ledger.Entry, b entry.JoinBody) (func(), error) {
	if raw, err := hex.DecodeString(b.Hash); err != nil || len(raw) != 32 || !credential.NameValid(b.Gateway) && b.Gateway != credential.AnyGateway || g.Tokens[b.ID] != nil || g.Hashes[b.Hash] != nil {
		return nil, fmt.Errorf("join token %q is invalid or already exists: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		t := &JoinToken{JoinBody: b, Created: e.At.UTC(), By: e.Actor}
		if g.Tokens == nil {
			g.Tokens, g.Hashes = map[string]*JoinToken{}, map[string]*JoinToken{}
		}
		g.Tokens[b.ID], g.Hashes[b.Hash] = t, t
		g.TokenList = append(g.TokenList, t)
	}, nil
}

// RevokeToken revokes a join token that was not used.
func (g *Gateways) RevokeToken(e ledger.Entry, b entry.RevokedBody) (func(), error) {
	t := g.Tokens[b.ID]
	if t == nil || t.Used != "" || !t.Revoked.IsZero() {
		return nil, fmt.Errorf("join token %q is unknown, used or revoked: %w", b.ID, api.ErrInconsistent)
	}
	return func() { t.Revoked = e.At.UTC() }, nil
}

// Issue exchanges a join token for a credential.
func (g *Gateways) Issue(e ledger.Entry, b entry.IssuedBody) (func(), error) {
	t := g.Tokens[b.Token]
	if t == nil || t.Used != "" || !t.Revoked.IsZero() || !g.canIssue(t, b) || g.Credentials[b.Gateway].Active() {
		return nil, fmt.Errorf("gateway credential %q is a duplicate or has no valid join token: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		cr := &Credential{IssuedBody: b, Hosts: t.Hosts, Control: t.Control, Issued: e.At.UTC(), Renewed: e.At.UTC()}
		if g.Credentials == nil {
			g.Credentials = map[string]*Credential{}
		}
		g.Credentials[b.Gateway] = cr
		if !t.Reusable() {
			t.Used, g.CredList = b.ID, append(g.CredList, cr)
		}
	}, nil
}

// canIssue reports whether a token yields a credential with this name and ID.
func (g *Gateways) canIssue(t *JoinToken, b entry.IssuedBody) bool {
	if t.Reusable() {
		return b.ID == credential.EphemeralID(b.Gateway, b.Key)
	}
	return t.Gateway == b.Gateway && b.ID == "cr-"+strconv.Itoa(g.CredNumbers.Number(len(g.CredList)+1))
}

// Reusable reports whether the token stands for a join secret. It is never Open: it works for as long as the secret is
// configured and not revoked.
func (t *JoinToken) Reusable() bool { return t.Gateway == credential.AnyGateway }

// Ephemeral reports whether a credential exists and came from a join secret.
func (cr *Credential) Ephemeral() bool { return cr != nil && credential.IsEphemeral(cr.ID) }

// Renew extends a credential.
func (g *Gateways) Renew(e ledger.Entry, b entry.IssuedBody) (func(), error) {
	cr := g.Credentials[b.Gateway]
	if !cr.Active() || cr.ID != b.ID || cr.Key != b.Key {
		return nil, fmt.Errorf("gateway credential %q is not active: %w", b.ID, api.ErrInconsistent)
	}
	return func() { cr.ExpiresAt, cr.Renewed = b.ExpiresAt, e.At.UTC() }, nil
}

// Revoke revokes a credential.
func (g *Gateways) Revoke(e ledger.Entry, b entry.CredRevokedBody) (func(), error) {
	cr := g.Credentials[b.Gateway]
	if !cr.Active() || cr.ID != b.ID {
		return nil, fmt.Errorf("gateway credential %q is not active: %w", b.ID, api.ErrInconsistent)
	}
	return func() { cr.Revoked, cr.By, cr.Reason = e.At.UTC(), e.Actor, b.Reason }, nil
}

// Active reports whether a credential exists and was not revoked.
func (cr *Credential) Active() bool { return cr != nil && cr.Revoked.IsZero() }

// Open returns why a join token can no longer be used; nil if it can.
func (t *JoinToken) Open(now time.Time) error {
	switch {
	case t.Reusable() && t.Revoked.IsZero():
		return api.NewProblem("join_token_expired", "This join secret ("+t.ID+") was replaced. Use the control plane's current control.join_secret.")
	case !t.Revoked.IsZero():
		return api.NewProblem("join_token_revoked", "Join token "+t.ID+" was revoked. Ask an administrator for a new token: andon gateways join-tokens create --gateway "+t.Gateway)
	case t.Used != "":
		return api.NewProblem("join_token_used", "Join token "+t.ID+" was already used, and works only once. Create a new token: andon gateways join-tokens create --gateway "+t.Gateway)
	case !now.Before(t.ExpiresAt):
		return api.NewProblem("join_token_expired", "Join token "+t.ID+" expired at "+t.ExpiresAt.Format(time.RFC3339)+". Ask an administrator for a new token: andon gateways join-tokens create --gateway "+t.Gateway)
	}
	return nil
}

// Move records that a gateway has a certificate of another CA.
func (g *Gateways) Move(e ledger.Entry, b entry.CAMoved) (func(), error) {
	cr := g.Credentials[b.Gateway]
	if !cr.Active() || cr.ID != b.ID || b.Authority == "" {
		return nil, fmt.Errorf("gateway credential %q is not active: %w", b.ID, api.ErrInconsistent)
	}
	return func() { cr.Authority = b.Authority }, nil
}
