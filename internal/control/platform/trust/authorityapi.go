package trust

import (
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/control/state/certs"
	"andon/internal/lib/credential"
	"andon/internal/ops"
)

// States of a CA.
const (
	CACurrent    = "current"   // the control plane's listeners use its certificates
	CAAnnouncing = "announced" // trusted, but issues nothing yet
	CAIssuing    = "issuing"   // issues gateways' certificates
	CAGone       = "withdrawn"
)

func (c *Service) authorityRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ShowCA, c.showCA),
		core.Handle(ops.RotateCA, c.rotateCA),
		core.Handle(ops.WithdrawCA, c.withdrawCA),
		core.Handle(ops.ListJoinAuthorities, c.listJoinAuthorities),
	}
}

// ownCA returns what is needed for the installation's own CA.
func (c *Service) ownCA() (*core.Joining, error) {
	if c.Cfg.Joining == nil {
		return nil, api.NewProblem("join_unavailable", "This control plane runs without its own certificate authority, so there is none to manage.")
	}
	return c.Cfg.Joining, nil
}

func (c *Service) showCA(cl *core.Call) (api.CAList, error) {
	j, err := c.ownCA()
	if err != nil {
		return api.CAList{}, err
	}
	return c.viewCA(j), nil
}

func (c *Service) viewCA(j *core.Joining) api.CAList {
	now := c.Cfg.Now()
	return core.Read(c.Core, func(s *state.State) api.CAList {
		list := api.CAList{Believed: string(j.CA.PEM())}
		for _, p := range s.CA.Past {
			list.Authorities = append(list.Authorities, api.CA{Fingerprint: p.Authority, State: CAGone, WithdrawnAt: p.At, By: p.By, Reason: p.Reason})
		}
		own := j.CA.Certificate()
		current := api.CA{Fingerprint: credential.Fingerprint(own), State: CACurrent, EndsAt: own.NotAfter.UTC()}
		n := s.CA.Next
		if n == nil {
			list.Authorities = append(list.Authorities, current)
		} else {
			next := api.CA{Fingerprint: n.Authority, State: CAAnnouncing, AnnouncedAt: n.At, IssuesFrom: n.IssuesFrom, By: n.By, Reason: n.Reason}
			if ca := j.CA.Next(); ca != nil {
				next.EndsAt = ca.Certificate().NotAfter.UTC()
			}
			if !now.Before(n.IssuesFrom) {
				next.State = CAIssuing
			}
			current.WithdrawAfter = n.WithdrawAfter
			current.Gateways, current.Tokens = depending(s, n.Former, now)
			next.Gateways, _ = depending(s, n.Authority, now)
			list.Authorities = append(list.Authorities, current, next)
		}
		if j.Files != nil {
			files := j.Files()
			for _, name := range slices.Sorted(maps.Keys(files)) {
				list.Listeners = append(list.Listeners, api.CAListener{Listener: name, EndsAt: files[name].UTC()})
			}
		}
		return list
	})
}

// rotateCA announces a new CA. Its key is created and stored before approval is
// requested.
func (c *Service) rotateCA(cl *core.Call) (api.CAList, error) {
	if err := cl.NotByToken("replace the certificate authority"); err != nil {
		return api.CAList{}, err
	}
	b, err := core.Decode[api.NewCA](cl)
	if err != nil {
		return api.CAList{}, err
	}
	if err := api.ReasonGiven(b.Reason); err != nil {
		return api.CAList{}, err
	}
	what := announceWhat{Issues: defaultIssues, Withdraw: defaultWithdraw, Reason: b.Reason}
	if b.IssuesIn != nil {
		what.Issues = *b.IssuesIn
	}
	if b.WithdrawIn != nil {
		what.Withdraw = *b.WithdrawIn
	}
	if what.Issues < 0 || what.Issues > defaultWithdraw {
		return api.CAList{}, api.BadField("issues_in", "The delay of "+what.Issues.String()+" before the new certificate authority issues certificates is out of range.", "0s to 30d")
	}
	if what.Withdraw != 0 && what.Withdraw < what.Issues || what.Withdraw > maxCATime {
		return api.CAList{}, api.BadField("withdraw_in", "The delay of "+what.Withdraw.String()+" before the old certificate authority is withdrawn is out of range.", "0s to withdraw it manually", "from issues_in up to 365d")
	}
	j, err := c.ownCA()
	if err != nil {
		return api.CAList{}, err
	}
	if err := cl.StepUp("replace the certificate authority"); err != nil {
		return api.CAList{}, err
	}
	err = c.Act(cl.R.Context(), cl.Op, func(s *state.State) (core.Wanted, error) {
		if s.CA.Next == nil { // otherwise the action returns the error
			next, err := j.CA.Prepare()
			if err != nil {
				c.Log.Error("cannot create the next certificate authority", "error", err)
				return core.Wanted{}, api.NewProblem("unavailable", "The new certificate authority could not be written to the data folder, so nothing was changed. Check the disk, and try again.")
			}
			what.Authority = credential.Fingerprint(next.Certificate())
		}
		return core.Wanted{
			Question: authority.Question{Act: authority.Rekey},
			Do:       doesAnnounceCA,
			Subject:  "ca",
			Says:     "switch to certificate authority " + entry.ShortPrint(what.Authority) + ", replacing " + entry.ShortPrint(credential.Fingerprint(j.CA.Certificate())),
			What:     what,
			Reason:   b.Reason,
		}, nil
	})
	if err != nil {
		return api.CAList{}, err
	}
	return c.viewCA(j), nil
}

// withdrawCA withdraws one of the two trusted CAs.
func (c *Service) withdrawCA(cl *core.Call) (api.CAList, error) {
	if err := cl.NotByToken("withdraw a certificate authority"); err != nil {
		return api.CAList{}, err
	}
	b, err := core.Decode[api.CAWithdrawal](cl)
	if err != nil {
		return api.CAList{}, err
	}
	if err := api.ReasonGiven(b.Reason); err != nil {
		return api.CAList{}, err
	}
	j, err := c.ownCA()
	if err != nil {
		return api.CAList{}, err
	}
	if err := cl.StepUp(core.ActWithdrawCA); err != nil {
		return api.CAList{}, err
	}
	what := withdrawCAWhat{Authority: cl.R.PathValue("fingerprint"), CutOff: b.CutOff, Reason: b.Reason}
	err = c.Act(cl.R.Context(), cl.Op, func(s *state.State) (core.Wanted, error) {
		if n := s.CA.Next; n != nil && len(what.Authority) >= 8 { // accept the short form that is displayed
			for _, full := range []string{n.Former, n.Authority} {
				if full[:min(len(full), len(what.Authority))] == what.Authority {
					what.Authority = full
				}
			}
		}
		return core.Wanted{
			Question: authority.Question{Act: authority.Rekey},
			Do:       doesWithdrawCA,
			Subject:  "ca",
			Says:     "withdraw certificate authority " + entry.ShortPrint(what.Authority),
			What:     what,
			Reason:   b.Reason,
		}, nil
	})
	if err != nil {
		return api.CAList{}, err
	}
	return c.viewCA(j), nil
}

// listJoinAuthorities tells a gateway which CAs to trust. The gateway authenticates with its
// certificate, which also shows whether it already has one from the next CA.
func (c *Service) listJoinAuthorities(cl *core.Call) (api.JoinAuthorities, error) {
	j, err := c.joining()
	if err != nil {
		return api.JoinAuthorities{}, err
	}
	name, cert, err := c.gatewayCalls(cl)
	if err != nil {
		return api.JoinAuthorities{}, err
	}
	_, by, err := j.CA.Holder(cert)
	if err != nil {
		return api.JoinAuthorities{}, api.NewProblem("credential_refused", err.Error())
	}
	moved := func(s *state.State) *certs.Credential {
		n := s.CA.Next
		cr := s.Join.Credentials[name]
		if n == nil || !cr.Active() || (cr.Authority == n.Authority) == (by == n.Authority) {
			return nil
		}
		return cr
	}
	var news bool
	var v api.JoinAuthorities
	c.View(func(s *state.State) {
		news = moved(s) != nil
		issuer := j.Issuer(s, c.Cfg.Now(), func(string) bool { return true })
		v = api.JoinAuthorities{Authorities: string(j.CA.PEM()), Issuer: credential.Fingerprint(issuer.Certificate())}
	})
	for _, n := range c.Cfg.Nodes() {
		if n.Bus != "" {
			v.Buses = append(v.Buses, n.Bus)
		}
	}
	if news {
		_, err := c.Execute(cl.R.Context(), core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
			cr := moved(s)
			if cr == nil {
				return nil, nil
			}
			return []core.Draft{{Kind: entry.TypeCAMoved, Body: entry.CAMoved{ID: cr.ID, Gateway: name, Authority: by}}}, nil
		})
		if err != nil {
			return api.JoinAuthorities{}, err
		}
	}
	return v, nil
}
