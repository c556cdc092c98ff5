package changes

import (
	"context"
	"fmt"
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/ledger"
	"andon/order"
)

// Find returns the change with an ID, or the latest change of a model's prompts or version. It first asks the gateways
// for further API keys with the same edit. The caller holds no lock.
func (c *Service) Find(ctx context.Context, op *state.Operator, idOrModel string) (change.Trace, error) {
	id, err := c.resolveID(idOrModel)
	if err != nil {
		return change.Trace{}, err
	}
	t, ok := c.readTrace(id)
	if !ok {
		return c.readEntry(ctx, op, id)
	}
	if err := c.refresh(ctx, []change.Trace{t}); err != nil {
		c.Log.Warn("cannot look for further API keys with a changed prompt", "change", id, "error", err)
	}
	if refreshed, ok := c.readTrace(id); ok {
		t = refreshed
	}
	t.GoneBack = c.HasGoneBack(t.ID)
	return t, nil
}

func (c *Service) resolveID(idOrModel string) (string, error) {
	if _, isID := change.ParseID(idOrModel); isID {
		return idOrModel, nil
	}
	names := c.registry.ModelNames()
	model := names.ModelMeant(idOrModel)
	return core.ReadPair(c.Core, func(s *state.State) (string, error) {
		if t := s.Changes.FindLatest(model); t != nil {
			return t.ID, nil
		}
		if names.Catalog[model] == nil {
			if slices.Contains(kinds.Find(idOrModel), kinds.TriageCase) {
				const format = "There is no change %q, because that is the ID of a case. To see the case's change, run: %s"
				return "", api.NewProblem("not_found", fmt.Sprintf(format, idOrModel, words.Command("cases", "show", idOrModel)))
			}
			return "", reportMissing("There is no change or model %q.", idOrModel)
		}
		return "", reportMissing("Andon has noticed no change to the version or the system prompts of %s.", model)
	})
}

func reportMissing(format, name string) error {
	return api.NewProblem("not_found", fmt.Sprintf(format, api.Short(name))+" To list the changes, run: "+words.Command("changes"))
}

func (c *Service) readTrace(id string) (change.Trace, bool) {
	return core.ReadPair(c.Core, func(s *state.State) (change.Trace, bool) {
		if t := s.Changes.Find(id); t != nil {
			return *t, true
		}
		return change.Trace{}, false
	})
}

// readEntry returns a change that only the ledger has.
func (c *Service) readEntry(ctx context.Context, op *state.Operator, id string) (t change.Trace, err error) {
	seq, _ := change.ParseID(id)
	var entry ledger.Entry
	if seq < c.Cfg.Log.Size() {
		err = c.Cfg.Log.Read(ctx, seq, seq+1, func(e ledger.Entry) error {
			entry = e
			return nil
		})
	}
	if err != nil {
		return t, err
	}
	found := false
	if isChange(entry) {
		c.View(func(s *state.State) { t.RecentChange, found = describeEntry(s, op, entry, nil) })
	}
	if !found {
		return change.Trace{}, reportMissing("There is no change %q.", id)
	}
	if t.Model != "" {
		t.Models = []string{t.Model}
	}
	return t, nil
}

// CountAffected counts who got a changed prompt or version. The caller holds no lock.
func (c *Service) CountAffected(ctx context.Context, t change.Trace) (api.ChangeReach, error) {
	return c.traffic.CountAffected(ctx, t.ID)
}

func (c *Service) getChange(cl *core.Call) (api.ChangeDetail, error) {
	t, err := c.Find(cl.R.Context(), cl.Op, cl.R.PathValue("id"))
	if err != nil {
		return api.ChangeDetail{}, err
	}
	v := api.ChangeDetail{Models: t.Models, From: t.Version.From, To: t.Version.To, CannotRollBack: t.ExplainNoRollback()}
	v.HasLines = t.HasLines() && cl.Op.MayCall(ops.ReadChangedLines.Spec) == nil
	v.Keys, v.Orgs = order.SplitSenders(t.ListKeys()...)
	c.View(func(s *state.State) {
		v.RecentChange = c.viewTrace(&t, c.mapRollbacks(s, cl.Op))
		if v.To == "" || len(t.Models) != 1 || v.CannotRollBack != "" {
			return
		}
		if pin := s.FindPinOfAll(cl.Op, t.Models[0], c.EarliestNow()); pin != nil && s.ServesFix(pin) {
			v.CannotRollBack = "Pin " + pin.ID + " already gives callers the tested version " + pin.Params.Pin + ", and a rollback would replace it."
		}
		stopsEarlier := func(r *state.Record) bool {
			return effect.WithdrawsModels(&r.Correction) && r.StopsModel(t.Models[0]) && slices.Contains(r.Scope.Versions, v.From) && !s.HiddenFrom(cl.Op, r.ID)
		}
		if v.From != "" && (slices.ContainsFunc(c.Unended(s), stopsEarlier) || s.FindFault(t.Models[0], v.From, nil) != nil) {
			v.CannotRollBack = "The earlier version " + v.From + " is stopped or is not cleared for use."
		}
	})
	if !t.IsTraceable() {
		return v, nil
	}
	affected, err := c.CountAffected(cl.R.Context(), t)
	if err != nil {
		return api.ChangeDetail{}, err
	}
	v.Affected = &affected
	err = c.traffic.AddOutcomes(cl.R.Context(), &t, &v)
	return v, err
}

// mapRollbacks returns the active rollbacks that an operator may see, by change.
func (c *Service) mapRollbacks(s *state.State, op *state.Operator) map[string][]*state.Record {
	rollbacks := map[string][]*state.Record{}
	for _, r := range c.Unended(s) {
		if r.RollsBack != "" && r.Status(c.EarliestNow()).EnforcedOrSuspended() && (op == nil || !s.HiddenFrom(op, r.ID)) {
			rollbacks[r.RollsBack] = append(rollbacks[r.RollsBack], r)
		}
	}
	return rollbacks
}

func (c *Service) viewTrace(t *change.Trace, rollbacks map[string][]*state.Record) api.RecentChange {
	v := t.RecentChange
	left := slices.DeleteFunc(t.ListKeys(), func(sender string) bool { return sender == "" }) // No rollback can cover those.
	for _, r := range rollbacks[t.ID] {
		covered := change.ListSenders(&r.Scope)
		left = slices.DeleteFunc(left, func(sender string) bool { return len(covered) == 0 || slices.Contains(covered, sender) })
		v.Rollback = r.ID
		v.KeysLeft = len(left)
	}
	v.GoneBack = c.HasGoneBack(t.ID)
	v.Rise = c.describeRise(t.ID)
	return v
}
