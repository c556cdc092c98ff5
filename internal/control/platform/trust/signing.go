package trust

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/control/state/signing"
	"andon/internal/ops"
	"andon/order"
)

func (c *Service) ledgerRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.GetLedger, c.getLedger),
	}
}

func (c *Service) getLedger(cl *core.Call) (api.Ledger, error) {
	v := api.Ledger{Entries: c.Cfg.Log.Size(), Key: c.Cfg.LedgerKey, Orders: c.OrderKey().String()}
	v.Origin, _, _ = strings.Cut(v.Key, "+")
	return v, nil
}

// SuccessionsOf returns the successions to be sent to gateways. It leaves out those up to a
// revoked key, since its thief could have sent another one.
func SuccessionsOf(s *signing.Keys) order.Successions {
	out := order.Successions{Successions: [][]byte{}}
	for i := len(s.Links) - 1; i >= 0 && len(out.Successions) < order.MaxSuccessions; i-- {
		if _, stolen := s.Revoked[s.Links[i].From.ID()]; stolen {
			break
		}
		out.Successions = append(out.Successions, s.Links[i].Signed)
	}
	slices.Reverse(out.Successions)
	return out
}

// RecordRekeying writes that the ledger has another key, if the ledger does not know yet.
// It returns an error for a key that the ledger does not lead to, since verifiers could not
// follow it.
func (c *Service) RecordRekeying() error {
	b := c.Cfg.Rekeyed
	_, err := c.Execute(context.Background(), core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		last := s.Signing.LedgerKey()
		switch {
		case b != nil && b.To != last && last != "" && b.From != last:
			return nil, fmt.Errorf("the audit log is signed with key %s, but control.former_ledger_key names %s; set it to the key that signs the log", last, b.From)
		case b != nil && b.To != last:
			return []core.Draft{{Kind: entry.TypeRekeyed, Body: *b}}, nil
		case b == nil && last != "" && c.Cfg.LedgerKey != "" && c.Cfg.LedgerKey != last:
			return nil, fmt.Errorf("the audit log is signed with key %s, but control.ledger_key names %s; to rotate the key, set control.former_ledger_key to the old key", last, c.Cfg.LedgerKey)
		}
		return nil, nil
	})
	return err
}

// draftRotate drafts the choice of a new key, if s allows it.
func (c *Service) draftRotate(s *state.State, b entry.ChosenBody) ([]core.Draft, error) {
	if err := api.ReasonGiven(b.Reason); err != nil {
		return nil, err
	}
	if err := api.CheckLine("to", b.Source, maxSource); err != nil || b.Source == "" {
		return nil, api.BadField("to", "Give the location of the new signing key as file:NAME, agent:SHA256:… or pkcs11:token=…;object=….")
	}
	switch {
	case b.Key == c.signingKey().public:
		return nil, api.NewProblem("key_in_use", "Key "+b.Key.ID()+" is already the policy signing key. Choose a different key.")
	case s.Signing.Known(b.Key):
		return nil, api.NewProblem("key_withdrawn", "Signing key "+b.Key.ID()+" was replaced earlier and cannot be used again. Create a new key.")
	case len(s.Signing.Links) >= order.MaxSuccessions-1:
		return nil, api.NewProblem("key_withdrawn", fmt.Sprintf("The signing key cannot be rotated again. It has been rotated %d times, which is the most that gateways support.", len(s.Signing.Links)))
	}
	return []core.Draft{{Kind: entry.TypeKeyChosen, Body: b}}, nil
}

// doRekey carries out an approved choice of a key.
func (c *Service) doRekey(s *state.State, _ *state.Operator, b entry.ChosenBody, _ time.Time) ([]core.Draft, error) {
	return c.draftRotate(s, b)
}

const maxSource = 1024

// signerProblem converts an error of a key outside of this process to an API problem.
func signerProblem(what string, err error) error {
	if p, ok := errors.AsType[*api.Problem](err); ok {
		return p
	}
	return api.NewProblem("signer_unavailable", what+": "+strings.ReplaceAll(err.Error(), "\n", "; "))
}
