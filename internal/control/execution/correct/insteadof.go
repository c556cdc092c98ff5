package correct

import (
	"cmp"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/callers"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/ops"
)

// replaceWhat is a request to replace a limit by a looser one.
type replaceWhat struct {
	ID          string                `json:"id"`
	Correction  correction.Correction `json:"correction"`
	Share       *float64              `json:"share,omitzero"`
	Idempotency *entry.Idempotency    `json:"idempotency,omitzero"`
}

// draftReplacement drafts a limit that takes the place of how.insteadOf. If that needs the
// approvals of a lift, it drafts the request for them, and returns that request's ID as approval.
func (c *Service) draftReplacement(s *state.State, op *state.Operator, cor correction.Correction, how Created, now time.Time) (id string, drafts []core.Draft, approval string, err error) {
	old, err := callers.ActiveCorrection(s, how.insteadOf, c.EarliestNow())
	if err == nil && s.HiddenFrom(op, old.ID) {
		err = api.BadField("instead_of", "You may not see all of correction "+old.ID+", so you cannot replace it. Ask the operator who applied it.")
	}
	if err != nil {
		return "", nil, "", err
	}
	if err := core.RequireMetCriteria(s, old.ID, c.EarliestNow(), ""); err != nil { // The new limit would not have the criteria.
		return "", nil, "", err
	}
	if cor.Incident == "" && CheckIncident(s, op, new(old.Correction)) == nil {
		cor.Incident = old.Incident
	}
	if id, drafts, err = c.DraftRuled(s, op, cor, how, now); err != nil {
		return "", nil, "", err
	}
	made := drafts[len(drafts)-1].Body.(entry.CreatedBody)
	if !c.loosensLimit(old, &made, now) {
		return id, drafts, "", nil
	}
	if err := op.MayCall(ops.LiftCorrection.Spec); err != nil {
		return "", nil, "", err
	}
	says := "replace " + old.ID + " (" + s.Title(&old.Correction) + ") with: " + s.Title(&made.Correction)
	if !cor.ExpiresAt.IsZero() {
		says += ", until " + cor.ExpiresAt.UTC().Format(time.RFC3339)
	}
	drafts, approval, err = c.DraftAct(s, op, core.Wanted{Question: core.Question(s, authority.Loosen, &old.Correction, old.TrafficShare()),
		Do: "replace_limit", Subject: old.ID, Says: says, What: replaceWhat{old.ID, cor, how.Share, how.idem}, Reason: cor.Reason, Glass: how.Glass}, now)
	return id, drafts, approval, err
}

func (c *Service) doReplace(s *state.State, op *state.Operator, b replaceWhat, now time.Time) ([]core.Draft, error) {
	_, drafts, err := c.DraftRuled(s, op, b.Correction, Created{insteadOf: b.ID, Share: b.Share, idem: b.Idempotency}, now)
	return drafts, err
}

// loosensLimit reports whether a replacement may ever allow what the old limit would refuse.
func (c *Service) loosensLimit(old *state.Record, made *entry.CreatedBody, now time.Time) bool {
	next := made.Correction
	next.ExpiresAt = cmp.Or(next.ExpiresAt, made.PostponedExpiry)
	raised := next.Params.Maximum() > old.Params.Maximum()
	next.Params = old.Params
	lapses := made.Ratification != nil && made.Ratification.Then == authority.Lapse
	return raised || lapses || old.Incident != "" && next.Incident != old.Incident ||
		!effect.DoesAlready(c.registry.Catalog(), next, old.Correction, now)
}

// continueCount lets a new limit continue the count of the one that it replaces. insteadOf may be empty.
func (c *Service) continueCount(s *state.State, next *correction.Correction, insteadOf string, now time.Time) error {
	if insteadOf == "" {
		return nil
	}
	old, err := callers.ActiveCorrection(s, insteadOf, c.EarliestNow())
	if err != nil {
		return err
	}
	callersOf := func(c *correction.Correction) correction.Correction {
		return correction.Correction{Kind: c.Kind, Scope: c.Scope}
	}
	switch {
	case old.Kind != correction.Rate || next.Kind != correction.Rate:
		return api.BadField("instead_of", "Only a limit can replace another limit. Apply the new correction, and then lift "+old.ID+".")
	case next.StartsAt.After(now):
		return api.BadField("instead_of", "A limit that replaces another must start at once. Remove its start time.")
	case !old.Params.CountsLike(&next.Params), !effect.DoesAlready(c.registry.Catalog(), callersOf(&old.Correction), callersOf(next), now):
		return api.BadField("instead_of", "To continue its count, the new limit needs the same metric, scope, per and window as "+old.ID+". "+
			"Otherwise, apply the new limit, and then lift "+old.ID+".")
	}
	next.Counter = cmp.Or(old.Counter, old.ID)
	next.Opening = old.Opening
	return nil
}
