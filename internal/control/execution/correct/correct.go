package correct

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// ExpiryMargin is how long an expired correction stays in the order. Each gateway ends it
// by its own clock; if it were dropped too early, it would end early at gateways whose
// clocks are behind.
const ExpiryMargin = 5 * time.Second

// expired ends corrections that have expired.
func (c *Service) expired(s *state.State, early time.Time) (out []core.Draft) {
	for _, id := range s.Open[state.OpenEnd].Due(early.Add(-ExpiryMargin)) {
		out = append(out, core.Draft{Kind: entry.TypeExpired, Body: entry.ChangedBody{ID: id}})
	}
	return out
}

// Made is the result of a command that applies a correction.
type Made struct {
	ID       string
	Replayed bool         // the idempotency key was used for the same request before
	Already  *api.Warning // another operator has just made it; nothing was added
}

// Create applies a correction.
func (c *Service) Create(ctx context.Context, op *state.Operator, cor correction.Correction, how Created) (made Made, err error) {
	if err := op.MayCall(ops.CreateCorrection.Spec); err != nil {
		return made, err
	}
	if err := c.preview.Validate(&cor); err != nil {
		return made, err
	}
	if !how.unhad {
		named := cor
		if _, err := c.registry.NameModels(&named); err != nil {
			return made, err
		}
		if err := c.preview.CheckVersion(&named); err != nil {
			return made, err
		}
	}
	cor.Opening = c.findOpening(ctx, cor, how.insteadOf)
	how.Share = c.ShareFirst(ctx, op, &cor, how.Glass)
	idem, approval := how.idem, ""
	_, err = c.Execute(ctx, op.ID, func(s *state.State, now time.Time) (drafts []core.Draft, err error) {
		made, approval = Made{}, ""
		if idem != nil {
			if a := s.FindAnswer(op.ID, idem.Key); a != nil {
				if a.Request != idem.Request {
					return nil, api.NewProblem("idempotency_conflict", fmt.Sprintf("This idempotency key was already used for a different request, which created correction %s. Use a new key.", a.Correction))
				}
				made = Made{ID: a.Correction, Replayed: true}
				return nil, nil
			}
		}
		if how.insteadOf != "" {
			made.ID, drafts, approval, err = c.draftReplacement(s, op, cor, how, now)
			return drafts, err
		}
		if r := c.doneAlready(s, op, cor, how, now); r != nil {
			w := alreadyWarning(s, r, now)
			made = Made{ID: r.ID, Already: &w}
			return nil, nil
		}
		made.ID, drafts, approval, err = c.DraftOrAsk(s, op, cor, how, now)
		if err == nil && how.origin != nil {
			origin, err := how.origin(s, made.ID)
			return append(drafts, origin), err
		}
		return drafts, err
	})
	if err == nil && approval != "" {
		return Made{}, &core.PendingError{ID: approval}
	}
	if err == nil && !made.Replayed && made.Already == nil {
		c.MeasureShare(made.ID)
	}
	return made, err
}

// Created has options for a new correction.
type Created struct {
	insteadOf string // the limit that it replaces

	origin Origin
	idem   *entry.Idempotency
	Before int      // corrections that the command has already drafted
	Share  *float64 // of traffic that it affects, if measured
	Glass  bool     // use break-glass if rules or limits refuse it
	unheld bool     // dependent systems on the hold-down list get no fallback first
	unhad  bool     // a pin may name a version that no gateway has

	IsRollback bool // package rollback has made and tested it

	Undoes []string // the pins that it may undo, because the command gets the approvals of their lift

	isContainment bool // it is part of a playbook's temporary containment

	direct        bool // the command can be repeated with acceptOlder, so an operator can be asked
	acceptOlder   bool // endpoints may enforce a much stricter substitute
	fingerprinted bool // completeLike has run
}

// DraftCreate drafts the validated correction of a playbook's step as part of a command. acceptsSubstitute says whether
// gateways may enforce a much stricter substitute.
func (c *Service) DraftCreate(s *state.State, op *state.Operator, cor correction.Correction, acceptsSubstitute bool, now time.Time) (id string, drafts []core.Draft, err error) {
	return c.DraftRuled(s, op, cor, Created{direct: true, acceptOlder: acceptsSubstitute}, now)
}

// DraftContainment is DraftCreate for a temporary containment. before is how many corrections the command has already drafted.
func (c *Service) DraftContainment(s *state.State, op *state.Operator, cor correction.Correction, acceptsSubstitute bool, before int, now time.Time) (id string, drafts []core.Draft, err error) {
	return c.DraftRuled(s, op, cor, Created{direct: true, acceptOlder: acceptsSubstitute, Before: before, isContainment: true}, now)
}

// checkSubstitutes returns an error if a gateway would enforce a substitute that nobody has accepted. A decision or a
// legal order cannot be asked again, but its operator has seen the warnings about endpoints.
func (c *Service) checkSubstitutes(cor *correction.Correction, how Created) error {
	if how.acceptOlder || !how.direct && !how.IsRollback {
		return nil
	}
	return core.Read(c.Core, func(s *state.State) error { return c.fleet.CheckSubstitutes(s, cor) })
}

func (c *Service) DraftRuled(s *state.State, op *state.Operator, cor correction.Correction, how Created, now time.Time) (id string, drafts []core.Draft, err error) {
	if (cor.RollsBack != "" || cor.Params.Observed && !c.preview.PinsKnownSnapshot(&cor)) && !how.IsRollback {
		return "", nil, api.BadField("rolls_back", "Only a rollback can set rolls_back and params.observed. Remove them, or see: andon rollback --help")
	}
	next, err := c.preview.Check(cor, now)
	if err == nil {
		next.Incident = cmp.Or(next.Incident, c.findIncidentOfEarlierFailover(s, op, &next), findIncidentOfFix(s, op, next))
		err = CheckIncident(s, op, &next)
	}
	if err == nil {
		err = c.continueCount(s, &next, how.insteadOf, now)
	}
	if err == nil && !how.fingerprinted {
		err = c.checkFingerprint(next.Params.Filter)
	}
	if err == nil {
		err = refuseFailedPin(s, &next)
	}
	if err == nil && !how.unhad { // Playbooks, decisions and legal orders do not pass through Create.
		err = c.preview.CheckVersion(&next)
	}
	if err != nil {
		return "", nil, err
	}
	id = callers.CorrectionID(s, how.Before)
	// Use the early clock: a drain counts from this time, and must not wait for a clock
	// that jumped ahead, here or in the ledger.
	next.ID, next.AppliedAt = id, c.EarliestNow()
	if err := namedlist.CheckOrderSize(s, state.EncodedSize(&next)); err != nil {
		return "", nil, err
	}
	asked := next // rules, limits and terms apply to what was requested
	first, overridden := []correction.Correction(nil), []string(nil)
	if how.unheld {
		for _, h := range preview.HoldDown(s, &next) {
			overridden = append(overridden, h.Name)
		}
	} else if rest, held := callers.SplitForFallbackFirst(s, next); c.callers.HeldFit(held, now) {
		next, first = rest, held
	}
	ru, err := c.Rule(s, op, &asked, how.Share, now)
	var glass []core.Draft
	if err != nil && how.Glass {
		q := core.Question(s, authority.Tighten, &asked, how.Share)
		a := core.Ask(s, q)
		ru = core.Ruled(a, how.Share, now)
		glass, err = core.BreakGlass(s, op, &core.Wanted{Question: q, Do: "create", Subject: id, Says: s.Title(&asked), Reason: next.Reason}, a, now)
	}
	if err == nil {
		err = c.checkSubstitutes(&next, how)
	}
	if err != nil {
		return "", nil, err
	}
	drafts = glass
	for i, one := range first {
		one.ID = callers.CorrectionID(s, how.Before+1+i)
		drafts = append(drafts, core.Draft{Kind: entry.TypeCreated, Body: entry.CreatedBody{Correction: one, With: id}})
	}
	if next.UsesPseudonyms() {
		next.PseudonymKey = cmp.Or(next.PseudonymKey, c.registry.PseudonymKey())
	}
	if err := c.checkUndoing(s, op, &next, how.Undoes); err != nil {
		return "", nil, err
	}
	replaces := c.listReplacedPins(s, op, &next, how.Undoes, now)
	if how.insteadOf != "" {
		replaces = []string{how.insteadOf}
	}
	made := entry.CreatedBody{Replaces: replaces, Correction: next, Idempotency: how.idem, Ratification: ru, Overridden: overridden}
	if err := c.replaceFailovers(s, op, &asked, &made); err != nil {
		return "", nil, err
	}
	for i := range first {
		made.Held = append(made.Held, callers.CorrectionID(s, how.Before+1+i))
	}
	drafts = append(drafts, core.Draft{Kind: entry.TypeCreated, Body: made})
	if !how.isContainment && !next.IsFailover() {
		bindExpiries(s, &next, drafts)
	}
	if b := preview.LearnLinks(s, &state.Record{Correction: next}); b != nil {
		drafts = append(drafts, core.Draft{Kind: entry.TypeLinked, Body: *b})
	}
	return id, drafts, nil
}

// Lift lifts a correction. If that needs approvals, the error is a *core.PendingError.
func (c *Service) Lift(ctx context.Context, op *state.Operator, id, reason string, glass bool) error {
	return c.liftOne(ctx, op, LiftWhat{ID: id, Reason: reason}, glass)
}

func (c *Service) liftOne(ctx context.Context, op *state.Operator, what LiftWhat, glass bool) error {
	id, reason := what.ID, what.Reason
	if err := op.MayCall(ops.LiftCorrection.Spec); err != nil {
		return err
	}
	if err := api.ReasonGiven(reason); err != nil {
		return err
	}
	return c.Act(ctx, op, func(s *state.State) (core.Wanted, error) {
		if liftedWith(s, s.Correction(id)) {
			return core.Wanted{Do: "lift", Subject: id, What: LiftWhat{ID: id, Reason: reason}}, nil
		}
		r, err := callers.ActiveCorrection(s, id, c.EarliestNow())
		if err != nil {
			return core.Wanted{}, err
		}
		if with := fleet.Leads(s, r); with != r && !glass { // a lift of both may already wait for approval
			if err := waitsToLift(s, with); err != nil {
				return core.Wanted{}, err
			}
		}
		w := core.Wanted{Question: core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare()), Do: "lift", Subject: id,
			Says: "lift " + id + withWords(s, r, c.EarliestNow()) + " (" + titled(s, &r.Correction) + ")" + UnmetWords(s, id) + what.describeReleases(), What: what, Reason: reason, Glass: glass, Alone: c.MayUndoAlone(s, op, r)}
		return announceOverride(s, w), nil
	})
}

// DraftLift drafts the lift of a correction as part of a command. It returns an error if
// the lift needs approvals.
func (c *Service) DraftLift(s *state.State, op *state.Operator, id, reason string) ([]core.Draft, error) {
	r, err := callers.ActiveCorrection(s, id, c.EarliestNow())
	if err != nil {
		return nil, err
	}
	a, err := core.Require(s, op, core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare()))
	if err != nil {
		return nil, err
	}
	if err := core.RequireCriteria(s, id, c.EarliestNow()); err != nil {
		return nil, err
	}
	if err := core.RequireMetCriteria(s, id, c.EarliestNow(), ""); err != nil {
		return nil, err
	}
	if a.Approvals > 0 {
		p := api.NewProblem("approval_needed", fmt.Sprintf("Lifting correction %s needs approval from %s (rule %s).", id, words.Plural(int64(a.Approvals), "other operator"), strings.Join(a.Rules, ", ")))
		p.Hint = "To request approval, run: andon lift " + id
		return nil, p
	}
	return c.DraftEnd(s, id, reason)
}

// DraftEnd drafts the lift of a correction without checking approvals. announce is what notices say has changed.
func (c *Service) DraftEnd(s *state.State, id, reason string, announce ...string) ([]core.Draft, error) {
	if liftedWith(s, s.Correction(id)) {
		return nil, nil
	}
	r, err := callers.ActiveCorrection(s, id, c.EarliestNow())
	if err != nil {
		return nil, err
	}
	if err := s.InCustody(id, "lifted"); err != nil {
		return nil, err
	}
	lift := entry.ChangedBody{ID: id, Reason: liftReason(s, id, reason), Announce: announce}
	lift.Unmet = FindUnmet(s, recordedGate, []string{id}, "")
	return draftLift(s, r, lift, c.EarliestNow()), nil
}

// changed validates the changed correction and drafts its entry.
func (c *Service) changed(s *state.State, kind string, r *state.Record, b entry.ChangedBody, now time.Time) ([]core.Draft, error) {
	now = c.StartSpanAt(now)
	next := r.Correction
	next.ExpiresAt = cmp.Or(b.ExpiresAt, next.ExpiresAt)
	next.ReviewBy = cmp.Or(b.ReviewBy, next.ReviewBy)
	next.NoReminder = next.NoReminder && next.ReviewBy.IsZero()
	next.Share = cmp.Or(b.Share, next.Share)
	if b.ReviewBy.IsZero() && !next.ReviewBy.IsZero() && !next.ReviewBy.After(now) {
		next.ReviewBy = time.Time{} // overdue and unchanged: not an error here
	}
	if err := next.Validate(now); err != nil {
		return nil, err
	}
	return append(alsoChanged(s, kind, r, b, now), core.Draft{Kind: kind, Body: b}), nil
}

// Ratify records that an operator has reviewed a correction and supports it, and when the
// next review is due. If ratification is required but this one would not count, it is an
// error, so that it is not mistaken for one that does.
func (c *Service) Ratify(ctx context.Context, op *state.Operator, id string, x api.Ratify) error {
	if err := op.MayCall(ops.RatifyCorrection.Spec); err != nil {
		return err
	}
	if err := api.ReasonFits(x.Reason); err != nil {
		return err
	}
	_, err := c.Execute(ctx, op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		r, err := callers.ActiveCorrection(s, id, c.EarliestNow())
		if err != nil {
			return nil, err
		}
		if err := s.InCustody(id, "ratified"); err != nil {
			return nil, err
		}
		if err := op.OwnHand(); err != nil {
			return nil, err
		}
		if with := fleet.Leads(s, r); with != r { // both are ratified together
			if slices.Contains(with.RuledBy(), op.ID) {
				return nil, nil
			}
			r, id = with, with.ID
		}
		if r.Params.Instruct != nil && s.HiddenFrom(op, id) {
			return nil, api.NewProblem("forbidden", "You cannot confirm this instruction, because its text belongs to a restricted incident. Ask an operator who can read it.")
		}
		if err := mayRatify(s, op, r); err != nil {
			return nil, err
		}
		now = c.StartSpanAt(now)
		b := entry.ChangedBody{ID: id, Reason: x.Reason, ReviewBy: core.UTC(x.ReviewBy)}
		if b.ReviewBy.IsZero() && !r.IsStanding() && (r.ExpiresAt.IsZero() || r.ExpiresAt.After(now.Add(state.DefaultReview))) {
			b.ReviewBy = now.Add(state.DefaultReview)
		}
		b.Reminder = classifyReminder(&b, !x.ReviewBy.IsZero())
		return c.changed(s, entry.TypeRatified, r, b, now)
	})
	return err
}

// MadeWith returns the corrections that were applied with a stop and are still in force.
func MadeWith(s *state.State, r *state.Record, now time.Time) []*state.Record {
	var out []*state.Record
	for _, id := range r.Held {
		if one := s.Correction(id); one != nil && !one.Status(now).Ended() {
			out = append(out, one)
		}
	}
	return out
}

// withWords names the corrections applied with a stop, for a message: " with c-2, c-3".
func withWords(s *state.State, r *state.Record, now time.Time) string {
	ids := slicesx.Map(MadeWith(s, r, now), func(one *state.Record) string { return one.ID })
	if len(ids) == 0 {
		return ""
	}
	return " with " + strings.Join(ids, ", ")
}

// alsoChanged drafts the same change for corrections that were applied with a stop. They
// keep a later expiry.
func alsoChanged(s *state.State, kind string, r *state.Record, b entry.ChangedBody, now time.Time) []core.Draft {
	var out []core.Draft
	for _, one := range MadeWith(s, r, now) {
		x := b
		x.ID, x.With, x.Ratification = one.ID, r.ID, nil
		if expires := one.PlannedExpiry(); expires.IsZero() || !expires.Before(x.ExpiresAt) {
			x.ExpiresAt = time.Time{}
		}
		out = append(out, core.Draft{Kind: kind, Body: x})
	}
	return out
}

// liftedWith reports whether a correction was already lifted with its stop, so that nothing
// is left to do.
func liftedWith(s *state.State, r *state.Record) bool {
	return r != nil && r.LiftRecorded() && r.LiftedWith
}

// DraftLifted drafts the lift of a correction and those applied with it. Its own entry
// comes last: once gateways enforce that one, all are lifted.
func DraftLifted(s *state.State, r *state.Record, reason string, now time.Time) []core.Draft {
	return draftLift(s, r, entry.ChangedBody{ID: r.ID, Reason: reason}, now)
}

// DraftLapsed is DraftLifted for a correction that was not ratified in time.
func DraftLapsed(s *state.State, r *state.Record, reason string, now time.Time) []core.Draft {
	return draftLift(s, r, entry.ChangedBody{ID: r.ID, Reason: reason, Unratified: true}, now)
}

func draftLift(s *state.State, r *state.Record, b entry.ChangedBody, now time.Time) []core.Draft {
	return append(alsoChanged(s, entry.TypeLifted, r, b, now), core.Draft{Kind: entry.TypeLifted, Body: b})
}

// waitsToLift returns a *core.PendingError if the lift of a correction waits for approval;
// nil if not.
func waitsToLift(s *state.State, r *state.Record) error {
	for _, id := range s.Open[state.OpenApproval].IDs() {
		if p := s.Approval(id); p.Do == "lift" && p.Concerns(r.ID) {
			return &core.PendingError{ID: id}
		}
	}
	return nil
}

// NotYetLifted removes lifts that a command has already drafted, and those of corrections that it replaces.
func NotYetLifted(drafts, more []core.Draft) []core.Draft {
	return slices.DeleteFunc(more, func(d core.Draft) bool {
		b, ok := d.Body.(entry.ChangedBody)
		return ok && d.Kind == entry.TypeLifted && slices.ContainsFunc(drafts, func(o core.Draft) bool {
			if created, ok := o.Body.(entry.CreatedBody); ok {
				return slices.Contains(created.Replaces, b.ID)
			}
			x, ok := o.Body.(entry.ChangedBody)
			return ok && o.Kind == entry.TypeLifted && x.ID == b.ID
		})
	})
}

// asAsked returns a stop as it was requested, including dependent systems that got stops of
// their own.
func asAsked(s *state.State, r *state.Record) correction.Correction {
	cor := r.Correction
	if len(r.Held) == 0 || cor.Except == nil {
		return cor
	}
	except := *cor.Except
	except.Orgs = slices.DeleteFunc(slices.Clone(except.Orgs), func(org string) bool {
		return slices.ContainsFunc(r.Held, func(id string) bool {
			one := s.Correction(id)
			return one != nil && !one.EndRecorded() && slices.Contains(one.Scope.Orgs, org)
		})
	})
	if cor.Except = &except; len(except.Orgs) == 0 {
		cor.Except = nil // such a stop only excepts orgs
	}
	return cor
}
