package trust

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/credential"
	"andon/ledger"
)

const (
	doesAnnounceCA  = "ca-announce"                             // see Module.Actions
	doesWithdrawCA  = "ca-withdraw"                             // likewise
	maxCATime       = correction.Duration(365 * 24 * time.Hour) // between announcing and withdrawing
	defaultIssues   = correction.Duration(24 * time.Hour)       // after the announcement
	defaultWithdraw = correction.Duration(30 * 24 * time.Hour)  // after the announcement
	credentialEnds  = 14 * 24 * time.Hour                       // before its expiry there is an alarm; a gateway renews it a month earlier
)

// authorityEnds are the times before a CA's expiry when an alarm is raised.
var authorityEnds = []time.Duration{180 * 24 * time.Hour, 30 * 24 * time.Hour, 7 * 24 * time.Hour}

// depending returns the gateways with a certificate of a CA, and the open join tokens that
// depend on it.
func depending(s *state.State, on string, now time.Time) (gateways, tokens []string) {
	n := s.CA.Next
	if n == nil {
		return nil, nil
	}
	for _, name := range slices.Sorted(maps.Keys(s.Join.Credentials)) {
		cr := s.Join.Credentials[name]
		if cr.Active() && now.Before(cr.ExpiresAt) && (cr.Authority == n.Authority) == (on == n.Authority) {
			gateways = append(gateways, name)
		}
	}
	for _, t := range s.Join.TokenList {
		if on == n.Former && t.Open(now) == nil {
			tokens = append(tokens, t.ID)
		}
	}
	return gateways, tokens
}

// caClock withdraws a replaced CA once its time has come and nothing depends on it any
// more, and raises alarms for what expires soon. It also records a new join secret.
func (c *Service) caClock(s *state.State, early time.Time) []core.Draft {
	j := c.Cfg.Joining
	if j == nil {
		return nil
	}
	out := c.recordSecret(s)
	if n := s.CA.Next; n != nil && j.CA.Next() != nil {
		// If the clock jumps, certificates only seem to expire. So only gateways that have
		// a certificate of the new CA, or were revoked, no longer depend on the old one.
		gateways, _ := depending(s, n.Former, time.Time{})
		_, tokens := depending(s, n.Former, early)
		b := entry.CAWithdrawn{Authority: n.Former, Remains: n.Authority}
		switch over := early.After(j.CA.Certificate().NotAfter); {
		case over:
			b.Reason, b.CutOff = "the certificate authority has expired", gateways
			out = append(out, core.Draft{Kind: entry.TypeCAWithdrawn, Body: b})
		case n.WithdrawAfter.IsZero() || early.Before(n.WithdrawAfter):
		case len(gateways)+len(tokens) == 0:
			b.Reason = "no gateway or join token uses the certificate authority anymore"
			out = append(out, core.Draft{Kind: entry.TypeCAWithdrawn, Body: b})
		case !n.Overdue:
			out = append(out, core.Draft{Kind: entry.TypeCAOverdue, Body: entry.CAOverdue{Authority: n.Former, Gateways: gateways[:min(len(gateways), entry.MaxCANames)], Tokens: tokens[:min(len(tokens), entry.MaxCANames)]}})
		}
	}
	tell := func(about, name string, ends time.Time, ahead ...time.Duration) {
		for i := len(ahead) - 1; i >= 0; i-- { // only the nearest one
			b := entry.CAEnding{About: about, Name: name, Ends: ends.UTC(), Ahead: ahead[i].String()}
			if early.Before(ends.Add(-ahead[i])) {
				continue
			}
			if !s.CA.Told[b.Key()] {
				out = append(out, core.Draft{Kind: entry.TypeCAEnding, Body: b})
			}
			return
		}
	}
	if s.CA.Next == nil {
		tell("authority", credential.Fingerprint(j.CA.Certificate()), j.CA.Certificate().NotAfter, authorityEnds...)
	}
	for name, cr := range s.Join.Credentials {
		if cr.Active() && early.Before(cr.ExpiresAt) {
			tell("credential", name, cr.ExpiresAt, credentialEnds)
		}
	}
	if j.Files != nil {
		for listener, ends := range j.Files() {
			tell("certificate", listener, ends, authorityEnds[1:]...)
		}
	}
	slices.SortStableFunc(out, func(a, b core.Draft) int {
		x, _ := a.Body.(entry.CAEnding)
		y, _ := b.Body.(entry.CAEnding)
		return strings.Compare(x.Key(), y.Key())
	})
	return out[:min(len(out), 100)]
}

// TrustCAs makes the CAs that the ledger names the trusted ones.
func (c *Service) TrustCAs(s *state.State) {
	j := c.Cfg.Joining
	if j == nil {
		return
	}
	next := ""
	if s.CA.Next != nil {
		next = s.CA.Next.Authority
	}
	if err := j.CA.Trust(s.CA.Current, next); err != nil {
		c.Alarm("the certificate authorities in the data folder differ from those in the audit log; Andon is using the ones in the data folder", "error", err)
	}
}

// ApplyCAChange applies an entry that changes the trusted CAs at once.
func (c *Service) ApplyCAChange(s *state.State, e ledger.Entry) {
	if e.Type != entry.TypeCAAnnounced && e.Type != entry.TypeCAWithdrawn {
		return
	}
	c.TrustCAs(s)
	c.Log.Warn("the trusted certificate authorities have changed", "entry", e.Type, "by", e.Actor)
	b, err := api.Read[entry.CAWithdrawn](e.Body)
	if j := c.Cfg.Joining; err == nil && e.Type == entry.TypeCAWithdrawn && j != nil && j.Disconnect != nil {
		c.Background("disconnecting gateways", func() { // in the background: the bus asks this control plane who may stay connected, which needs mu
			for _, g := range b.CutOff {
				j.Disconnect(g)
			}
		})
	}
}

// announceWhat is the payload of a CA rotation that needs approval.
type announceWhat struct {
	Authority string              `json:"authority"` // fingerprint
	Issues    correction.Duration `json:"issues_in,omitzero"`
	Withdraw  correction.Duration `json:"withdraw_in,omitzero"` // 0: only by command
	Reason    string              `json:"reason"`
}

func (c *Service) doAnnounceCA(s *state.State, _ *state.Operator, b announceWhat, now time.Time) ([]core.Draft, error) {
	j := c.Cfg.Joining
	if s.CA.Next != nil {
		p := api.NewProblem("ca_rotating", "A rotation of the certificate authority has been in progress since "+s.CA.Next.At.Format(time.DateOnly)+", so you cannot start another.")
		p.Hint = "Withdraw the old authority to complete the rotation, or the new one to cancel it. For instructions, run: andon gateways ca withdraw --help"
		return nil, p
	}
	next := j.CA.Prepared()
	if next == nil || credential.Fingerprint(next.Certificate()) != b.Authority {
		return nil, api.NewProblem("ca_rotating", "The new certificate authority is no longer in the data folder. Start the rotation again: andon gateways ca rotate")
	}
	a := entry.CAAnnounced{Authority: b.Authority, Former: credential.Fingerprint(j.CA.Certificate()), Certificate: string(next.PEM()), IssuesFrom: now.Add(time.Duration(b.Issues)), Reason: b.Reason}
	if b.Withdraw > 0 {
		a.WithdrawAfter = now.Add(time.Duration(b.Withdraw))
	}
	return []core.Draft{{Kind: entry.TypeCAAnnounced, Body: a}}, nil
}

// withdrawCAWhat is the payload of a CA withdrawal that needs approval.
type withdrawCAWhat struct {
	Authority string `json:"authority"`
	CutOff    bool   `json:"cut_off,omitempty"` // even if gateways depend on it
	Reason    string `json:"reason"`
}

func (c *Service) doWithdrawCA(s *state.State, _ *state.Operator, b withdrawCAWhat, now time.Time) ([]core.Draft, error) {
	n := s.CA.Next
	if n == nil {
		p := api.NewProblem("ca_last", "You cannot withdraw the only certificate authority, because gateways need it to connect. Create a replacement first.")
		p.Hint = "andon gateways ca rotate"
		return nil, p
	}
	w := entry.CAWithdrawn{Authority: b.Authority, Remains: n.Remains(b.Authority), Reason: b.Reason}
	if w.Remains == "" {
		return nil, api.NewProblem("not_found", "There is no certificate authority "+api.Short(b.Authority)+". Use the fingerprint "+n.Former+" or "+n.Authority+".")
	}
	gateways, tokens := depending(s, b.Authority, now)
	if len(gateways)+len(tokens) > 0 && !b.CutOff {
		p := api.NewProblem("ca_in_use", fmt.Sprintf("Certificate authority %s is still used by these gateways or join tokens (%d in total), which would lose access: %s.", entry.ShortPrint(b.Authority), len(gateways)+len(tokens), entry.FewNames(append(gateways, tokens...))))
		p.Hint = "Wait for the gateways to renew their certificates, revoke those that are gone, or add --cut-off to make them join again. To check progress: andon gateways ca show"
		return nil, p
	}
	w.CutOff = gateways
	drafts := []core.Draft{{Kind: entry.TypeCAWithdrawn, Body: w}}
	for _, id := range tokens { // they could not be used any more
		drafts = append(drafts, core.Draft{Kind: entry.TypeJoinRevoked, Body: entry.RevokedBody{ID: id, Reason: "its certificate authority was withdrawn"}})
	}
	return drafts, nil
}
