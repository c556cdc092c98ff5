package reconcile

import (
	"context"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func (c *Service) recoveredRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListRecovered, c.listRecovered),
		core.HandleBody(ops.AdoptRecovered, c.adoptRecovered),
		core.HandleBody(ops.DropRecovered, c.dropRecovered),
		core.HandleBody(ops.DismissRestore, c.dismissRestore),
	}
}

func (c *Service) listRecovered(cl *core.Call) (api.RecoveredList, error) {
	var v api.RecoveredList
	c.View(func(s *state.State) {
		v = api.RecoveredList{Recovered: []*api.Recovered{}, Kept: []api.KeptAtGateway{}}
		for _, i := range s.Unseen() {
			item := *i
			item.Approval = askedToDrop(s, i)
			item.Beside = beside(s, i)
			item.AdoptOnly = i.AdoptOnly || i.Kind == state.RecoveredList && (i.Was.Digest.IsZero() || s.Lists[i.Name].Body.Action != "recovered") // as putBack refuses it
			if i.Kind == state.RecoveredCorrection {                                                                                               // as it is now: its share may have changed
				cor := &s.Correction(i.ID).Correction
				item.Says = s.Describe(cor)
				if cor.StartsAt.After(c.Cfg.Now()) {
					item.StartsAt = cor.StartsAt
				}
			}
			v.Recovered = append(v.Recovered, &item)
		}
		v.Undone = stillUndone(s)
		if why := c.revocations.failure.Load(); why != nil {
			v.RevocationsError = *why
		}
		v.RestoredAt = s.Restored.Reserved
		v.Restored = s.Restored.Why
		for _, p := range c.registry.Points {
			if len(p.Forgotten) > 0 {
				v.Kept = append(v.Kept, api.KeptAtGateway{Gateway: p.Gateway, Corrections: p.Forgotten})
			}
		}
		if !v.RestoredAt.IsZero() {
			v.Heard, v.Awaited = c.heard(s)
			c.describeAccess(s, &v)
			v.Newer = s.Restored.Newer || len(v.Kept) > 0
			v.NothingNewer = v.Heard == HeardAll && !v.Newer
			v.Dismissed = s.Restored.Dismissed && describeOpenWork(&v) == ""
			v.Dismissible = !v.Dismissed && checkDismissible(&v) == nil
		}
	})
	slices.SortFunc(v.Kept, func(a, b api.KeptAtGateway) int { return strings.Compare(a.Gateway, b.Gateway) })
	return v, nil
}

// askedToDrop returns the id of the open request for approval with which a drop would conflict.
func askedToDrop(s *state.State, i *api.Recovered) string {
	do := map[string]string{state.RecoveredCorrection: "lift", state.RecoveredRevocation: "reinstate", state.RecoveredList: "list"}[i.Kind]
	for _, id := range s.Open[state.OpenApproval].IDs() {
		if p := s.Approval(id); p.Do == do && p.Concerns(i.ID) {
			return id
		}
	}
	return ""
}

// beside returns the id of the backup's form of a recovered correction, if that is in force.
func beside(s *state.State, i *api.Recovered) string {
	id, ok := strings.CutSuffix(i.ID, order.Suffixed("", i.Revision, correction.MaxValueBytes))
	r := s.Correction(id)
	if !ok || i.Kind != state.RecoveredCorrection || r == nil || r.EndRecorded() {
		return ""
	}
	if r.History[0].At.After(s.Restored.Since(i.Kind, i.ID, i.At)) { // another correction, which got the same id after the restore
		return ""
	}
	return id
}

func (c *Service) adoptRecovered(cl *core.Call, b api.Lift) (api.Recovered, error) {
	if err := api.ReasonGiven(b.Reason); err != nil {
		return api.Recovered{}, err
	}
	var item api.Recovered
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		i, err := s.Recovered(cl.R.PathValue("id"))
		if err != nil {
			return nil, err
		}
		item = *i
		item.Beside = beside(s, i)
		body := entry.KeptOnBody{ID: i.ID, Reason: b.Reason}
		switch i.Kind {
		case state.RecoveredCorrection:
			if err := cl.Op.MayCall(ops.CreateCorrection.Spec); err != nil {
				return nil, err
			}
			body.Ratification, err = c.Rule(s, cl.Op, &s.Correction(i.ID).Correction, nil, now)
			if err != nil {
				return nil, err
			}
		case state.RecoveredRevocation:
			err = cl.Op.MayCall(ops.RevokeKey.Spec)
		case state.RecoveredList:
			err = cl.Op.MayCall(ops.PutList.Spec)
		case state.RecoveredApp:
			err = cl.Op.MayCall(ops.RegisterApp.Spec)
		}
		return []core.Draft{{Kind: entry.TypeKeptOn, Body: body}}, err
	})
	if err != nil {
		return api.Recovered{}, err
	}
	return item, nil
}

func (c *Service) dropRecovered(cl *core.Call, b api.Lift) (api.Recovered, error) {
	if err := api.ReasonGiven(b.Reason); err != nil {
		return api.Recovered{}, err
	}
	glass, err := cl.BreakGlass()
	if err != nil {
		return api.Recovered{}, err
	}
	i, err := core.ReadPair(c.Core, func(s *state.State) (*api.Recovered, error) {
		item, err := s.Recovered(cl.R.PathValue("id"))
		if err != nil {
			return nil, err
		}
		return new(*item), nil
	})
	if err != nil {
		return api.Recovered{}, err
	}
	switch i.Kind {
	case state.RecoveredCorrection:
		err = c.correct.Lift(cl.R.Context(), cl.Op, i.ID, b.Reason, glass)
	case state.RecoveredRevocation:
		err = c.reinstate(cl.R.Context(), cl.Op, i, b.Reason, glass)
	case state.RecoveredList:
		err = c.putBack(cl.R.Context(), cl.Op, i, b.Reason, glass)
	case state.RecoveredApp:
		p := api.BadField("id", "The change "+i.ID+" ("+i.Says+") was recovered after a backup restore, but changes to applications cannot be dropped.")
		p.Hint = "Register the application again (andon callers apps create) or delete it (andon callers apps delete). To keep the change instead, run: " + words.Command("backups", "adopt", i.ID)
		err = p
	}
	if err != nil {
		return api.Recovered{}, err
	}
	return *i, nil
}

// reinstate makes a key valid again that was revoked after the backup was taken.
func (c *Service) reinstate(ctx context.Context, op *state.Operator, i *api.Recovered, reason string, glass bool) error {
	if err := op.MayCall(ops.CreateKey.Spec); err != nil {
		return err
	}
	return c.Act(ctx, op, func(s *state.State) (core.Wanted, error) {
		block := correction.Correction{Kind: correction.Access, Scope: correction.Scope{Keys: []string{i.ID}}}
		return core.Wanted{Question: core.Question(s, authority.Loosen, &block, nil), Do: "reinstate", Subject: i.ID,
			Says: "make the revoked API key " + i.ID + " valid again", What: entry.ReinstatedBody{ID: i.ID, Reason: reason}, Reason: reason, Glass: glass}, nil
	})
}

func (c *Service) doReinstate(s *state.State, _ *state.Operator, b entry.ReinstatedBody, _ time.Time) ([]core.Draft, error) {
	if _, err := s.Recovered(b.ID); err != nil {
		return nil, err
	}
	return []core.Draft{{Kind: entry.TypeReinstated, Body: b}}, namedlist.CheckOrderSize(s, state.EncodedSize(s.Keys[b.ID].Key))
}

// putBack restores a list's content from the backup.
func (c *Service) putBack(ctx context.Context, op *state.Operator, i *api.Recovered, reason string, glass bool) error {
	if err := op.MayCall(ops.PutList.Spec); err != nil {
		return err
	}
	if i.Was.Digest.IsZero() {
		p := api.NewProblem("list_in_use", "The list "+i.Name+" was created after the backup, so there is no earlier version to return to.")
		p.Hint = "Drop the corrections that use the list, and then delete it: andon callers lists delete " + i.Name
		return p
	}
	return c.Act(ctx, op, func(s *state.State) (core.Wanted, error) {
		l := s.Lists[i.Name]
		if l == nil {
			return core.Wanted{}, namedlist.NoList(i.Name)
		}
		if l.Body.Action != "recovered" {
			p := api.NewProblem("list_changed", "The list "+i.Name+" cannot be returned to its version in the backup, because that would also undo an edit made after the restore.")
			p.Hint = "Remove the unwanted entries or load the list again, and then keep the result: andon backups adopt " + i.ID
			return core.Wanted{}, p
		}
		what := namedlist.ListWhat{Was: l.Digest, Put: entry.ListBody{List: i.Was, Action: "loaded", Reason: reason}}
		rs := namedlist.ListLoosens(s, i.Name, "loaded")
		what.Names = slicesx.Map(rs, func(r *state.Record) string { return r.ID })
		w := core.Wanted{Question: authority.Question{Act: authority.Tighten, Kind: string(correction.Access)}, Do: "list", Subject: i.ID,
			Says: "restore the list " + i.Name + " to its version in the backup", What: what, Reason: reason, Glass: glass, Tightens: len(rs) == 0}
		if len(rs) > 0 {
			w.Questions = namedlist.Loosening(s, rs)
		}
		return w, nil
	})
}
