package retention

import (
	"context"
	"errors"
	"strconv"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/execution/runs"
	"andon/internal/control/state"
	"andon/internal/lib/timex"
	"andon/internal/ops"
	"andon/ledger"
)

func (c *Service) erasureRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ErasePersonal, c.erasePersonal),
	}
}

// Erasing drafts entries that erase values. Call EraseNow once they are durable; after a
// crash in between, the next start does it. Values that are already erased are skipped.
func Erasing(s *state.State, reason string, commitments ...string) []core.Draft {
	var out []core.Draft
	var names []string
	for i, n := range commitments {
		if _, gone := s.Witness.Erased[n]; !gone {
			names = append(names, n)
		}
		if len(names) == state.MaxErasures || i == len(commitments)-1 && len(names) > 0 {
			out = append(out, core.Draft{Kind: ledger.TypeErased, Body: ledger.Erased{Commitments: names, Reason: reason}})
			names = nil
		}
	}
	return out
}

// eraseWait bounds how long a request waits until the values are deleted from disk.
const eraseWait = 5 * time.Second

// EraseNow deletes values from disk that an entry has erased. If that is not possible now,
// because another transaction still reads an older state of the database, it continues in
// the background.
func (c *Service) EraseNow(ctx context.Context, commitments ...string) (done bool) {
	ctx, cancel := context.WithTimeout(ctx, eraseWait)
	defer cancel()
	err := c.Cfg.Log.Erase(ctx, commitments...)
	if err == nil {
		return true
	}
	c.Log.Warn("cannot delete erased personal data from the disk yet; retrying in the background", "values", len(commitments), "error", err)
	if c.Lifetime.Err() == nil { // otherwise the next start does it
		c.Service("erasures", func(ctx context.Context) { c.finishErasures(ctx, commitments) })
	}
	return false
}

// finishInterrupted deletes values that entries have erased but that may still be on disk
// after a crash.
func (c *Service) finishInterrupted(ctx context.Context) {
	erased := core.Read(c.Core, func(s *state.State) []string {
		return allErased(s)
	})
	c.finishErasures(ctx, erased)
}

// finishErasures tries to delete values until it succeeds or the control plane stops.
func (c *Service) finishErasures(ctx context.Context, commitments []string) {
	if len(commitments) == 0 {
		return
	}
	for {
		err := c.Cfg.Log.Erase(ctx, commitments...)
		if err == nil || errors.Is(err, ledger.ErrClosed) || ctx.Err() != nil {
			return
		}
		c.Log.Error("erased personal data is still on the disk; retrying the deletion", "values", len(commitments), "error", err)
		if timex.Sleep(ctx, runs.RecordRest) != nil {
			return
		}
	}
}

// allErased returns all values that entries have erased, to be checked after a start.
func allErased(s *state.State) []string {
	out := make([]string, 0, len(s.Witness.Erased))
	for n := range s.Witness.Erased {
		out = append(out, n)
	}
	return out
}

// erasePersonal erases a personal value permanently. The entries that refer to it do not
// change.
func (c *Service) erasePersonal(cl *core.Call) (api.Erasure, error) {
	if err := cl.StepUp("erase personal data"); err != nil {
		return api.Erasure{}, err
	}
	b, err := core.Decode[api.Lift](cl)
	if err != nil {
		return api.Erasure{}, err
	}
	if err := api.ReasonGiven(b.Reason); err != nil {
		return api.Erasure{}, err
	}
	name := cl.R.PathValue("commitment")
	_, err = c.Cfg.Log.Personal(cl.R.Context(), name)
	if errors.Is(err, ledger.ErrNotFound) {
		return api.Erasure{}, api.NewProblem("not_found",
			"The audit log has no personal data with the hash "+strconv.Quote(api.Short(name))+". Copy the hash (64 lowercase hexadecimal digits) from the entry that refers to the data, or from the signal.")
	}
	if err != nil && !errors.Is(err, ledger.ErrErased) {
		return api.Erasure{}, err
	}
	err = c.Act(cl.R.Context(), cl.Op, func(*state.State) (core.Wanted, error) {
		return core.Wanted{
			Question: authority.Question{Act: authority.Unmask},
			Do:       "erase",
			Subject:  name,
			Says:     "erase the personal data with the hash " + name[:16] + "…",
			What:     eraseWhat{name, b.Reason},
			Reason:   b.Reason,
		}, nil
	})
	if err != nil {
		return api.Erasure{}, err
	}
	v := api.Erasure{Commitment: name, Gone: c.EraseNow(cl.R.Context(), name)}
	c.View(func(s *state.State) {
		v.Entry = s.Witness.Erased[name]
	})
	return v, nil
}

// eraseWhat is the payload of an erasure that needs approval.
type eraseWhat struct {
	Commitment string `json:"commitment"`
	Reason     string `json:"reason"`
}

func (c *Service) doErase(s *state.State, _ *state.Operator, b eraseWhat, _ time.Time) ([]core.Draft, error) {
	drafts := Erasing(s, b.Reason, b.Commitment)
	if len(drafts) == 0 { // It is already erased.
		return nil, nil
	}
	if err := state.RefuseUnderHold(findHoldOnValue(s, b.Commitment), "this personal data"); err != nil {
		return nil, err
	}
	return drafts, nil
}

// EraseAgreed deletes the value of an approved erasure.
func (c *Service) EraseAgreed(ctx context.Context, act string) {
	var p *state.PendingAct
	var carried bool
	c.View(func(s *state.State) {
		p = s.Approval(act)
		carried = p != nil && p.Do == "erase" && p.State == ActCarried
	})
	if !carried {
		return
	}
	if b, err := api.Read[eraseWhat](p.What); err == nil {
		c.EraseNow(ctx, b.Commitment)
	}
}
