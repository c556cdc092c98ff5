package trust

import (
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/control/state/signing"
	"andon/internal/ops"
)

// States of a signing key.
const (
	keyCurrent   = "current"   // signs orders
	keyChosen    = "chosen"    // the next one; the keys have not signed the succession yet
	keyWithdrawn = "withdrawn" // replaced: gateways that know its successor refuse it
	keyRevoked   = "revoked"   // may be in the hands of others: no succession starts from it
)

func (c *Service) signingKeyRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListSigningKeys, c.listSigningKeys),
		core.HandleBody(ops.RotateSigningKey, c.rotateSigningKey),
		core.HandleBody(ops.RevokeSigningKey, c.revokeSigningKey),
	}
}

func (c *Service) listSigningKeys(cl *core.Call) (api.SigningKeyList, error) {
	return c.signingKeys(), nil
}

func (c *Service) signingKeys() api.SigningKeyList {
	return core.Read(c.Core, func(st *state.State) api.SigningKeyList {
		i, s := c.signingKey(), &st.Signing
		var out api.SigningKeyList
		current := api.SigningKey{ID: i.public.ID(), Public: i.public.String(), State: keyCurrent, Source: i.source, SessionUntil: i.until.UTC()}
		if i.until.IsZero() {
			current.SessionUntil = time.Time{}
		}
		for n, l := range s.Links {
			v := api.SigningKey{ID: l.From.ID(), Public: l.From.String(), State: keyWithdrawn, Until: l.At, Successor: l.To.ID(), Revision: l.Revision}
			if n > 0 {
				before := &s.Links[n-1]
				v.Source, v.Since, v.By, v.Reason, v.Entry = before.Source, before.At, before.By, before.Reason, before.Entry
			}
			if t, stolen := s.Revoked[v.ID]; stolen {
				v.State, v.RevokedAt, v.RevokedBy, v.RevokedReason = keyRevoked, t.At, t.By, t.Reason
			}
			out.Keys = append(out.Keys, v)
			current.Since, current.By, current.Reason, current.Entry = l.At, l.By, l.Reason, l.Entry
		}
		trouble := ""
		c.signers.mu.Lock()
		trouble = c.signers.trouble
		c.signers.mu.Unlock()
		out.Keys = append(out.Keys, current)
		last := &out.Keys[len(out.Keys)-1]
		if w := s.Chosen; w != nil {
			out.Keys = append(out.Keys, api.SigningKey{ID: w.Key.ID(), Public: w.Key.String(), State: keyChosen, Source: w.Source, Since: w.At, By: w.By, Reason: w.Reason})
			last = &out.Keys[len(out.Keys)-1]
		}
		last.Trouble = trouble
		for name, p := range c.registry.Points {
			switch {
			case slices.Contains(p.Trusts, i.public.ID()):
				out.Following = append(out.Following, name)
			default:
				out.Behind = append(out.Behind, name)
			}
		}
		slices.Sort(out.Following)
		slices.Sort(out.Behind)
		if len(out.Behind) > 0 && len(s.Links) > 0 {
			out.Note = "Gateways switch to the current signing key when they reconnect. If every key that a gateway trusts was revoked, set its gateway.trust to " + strconv.Quote(i.public.String())
			if !st.Restored.Reserved.IsZero() {
				out.Note += ". A gateway cannot switch if it trusts a key that is newer than the restored backup. For details: andon status"
			}
		}
		return out
	})
}

// rotateSigningKey replaces the key that signs orders. The new key is opened and tested before
// approval is requested.
func (c *Service) rotateSigningKey(cl *core.Call, b api.Rotation) (api.SigningKeyList, error) {
	if err := api.ReasonGiven(b.Reason); err != nil {
		return api.SigningKeyList{}, err
	}
	if err := api.CheckLine("to", b.To, maxSource); err != nil {
		return api.SigningKeyList{}, err
	}
	if b.To == "" {
		return api.SigningKeyList{}, api.BadField("to", "The location of the new signing key is required.", "file:NAME", "agent:SHA256:…", "pkcs11:token=…;object=…")
	}
	if err := cl.StepUp("rotate a signing key"); err != nil {
		return api.SigningKeyList{}, err
	}
	if c.Cfg.OpenSigner == nil {
		return api.SigningKeyList{}, api.NewProblem("signer_unavailable", "This control plane is not set up to load other signing keys, so it cannot rotate its key.")
	}
	if _, err := c.RootSigner(); err != nil {
		return api.SigningKeyList{}, err
	}
	root, err := c.Cfg.OpenSigner(b.To, true)
	if err != nil {
		p := api.NewProblem("signer_refused", err.Error())
		p.Field = "to"
		return api.SigningKeyList{}, p
	}
	next, err := c.activate(root, b.To)
	if err != nil {
		return api.SigningKeyList{}, signerProblem("The new signing key cannot be used", err)
	}
	c.Update(func(*state.State) {
		c.signers.next = next
	})
	what := entry.ChosenBody{Key: next.public, Source: b.To, Reason: b.Reason}
	err = c.Act(cl.R.Context(), cl.Op, func(s *state.State) (core.Wanted, error) {
		return core.Wanted{
			Question: authority.Question{Act: authority.Rekey},
			Do:       "rekey",
			Subject:  "signing-key",
			Says:     "rotate the policy signing key to " + next.public.ID() + " (" + b.To + ")",
			What:     what,
			Reason:   b.Reason,
		}, nil
	})
	if err != nil {
		return api.SigningKeyList{}, err
	}
	if err := c.continueRotation(cl.R.Context()); err != nil {
		c.wakeSigner()
		return api.SigningKeyList{}, signerProblem("The rotation has not completed, so Andon keeps the previous signing key and retries automatically. The cause was", err)
	}
	return c.signingKeys(), nil
}

// revokeSigningKey revokes a replaced key because others may have it.
func (c *Service) revokeSigningKey(cl *core.Call, b api.Lift) (api.SigningKeyList, error) {
	if err := api.ReasonGiven(b.Reason); err != nil {
		return api.SigningKeyList{}, err
	}
	id := cl.R.PathValue("id")
	if err := cl.StepUp("revoke a signing key"); err != nil {
		return api.SigningKeyList{}, err
	}
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		if id == c.signingKey().public.ID() {
			p := api.NewProblem("key_in_use", "Key "+id+" is the current policy signing key. Rotate to a new key before you revoke it. "+
				"Connected gateways switch immediately. Any gateway that still trusts only the revoked key will need the new key in gateway.trust.")
			p.Hint = "andon gateways signing-keys rotate --to file:NAME"
			return nil, p
		}
		if !slices.ContainsFunc(s.Signing.Links, func(l signing.Link) bool { return l.From.ID() == id }) {
			return nil, api.NewProblem("not_found", "There is no signing key "+strconv.Quote(api.Short(id))+". To see all signing keys: andon gateways signing-keys list")
		}
		if _, already := s.Signing.Revoked[id]; already {
			return nil, nil
		}
		return []core.Draft{{Kind: entry.TypeKeyRevoked, Body: entry.DistrustedBody{Key: id, Reason: b.Reason}}}, nil
	})
	if err != nil {
		return api.SigningKeyList{}, err
	}
	list := c.signingKeys()
	list.Note = "Gateways that trust only signing key " + id + " or older keys no longer get policy updates. Set their gateway.trust to " + strconv.Quote(c.OrderKey().String())
	return list, nil
}
