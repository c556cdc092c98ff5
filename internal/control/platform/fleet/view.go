package fleet

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/recordgap"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
)

// view returns a correction as the API shows it. The caller holds mu for writing, since
// computing the effect may complete its measurement.
func (c *Service) view(s *state.State, r *state.Record, effect func(*state.Record) (api.Effect, *float64)) api.Correction {
	now := c.EarliestNow()
	v := c.outline(s, r)
	v.State = r.StateAt(now)
	v.CurrentStatus = r.Status(now)
	v.Revision = r.Revision
	v.History = history(s, r)
	if v.CurrentStatus.Ended() { // Its stages have ended with it.
		v.Returned = nil
	}
	v.Exercise = s.InExercise(v.Incident)
	v.Effect, v.TimeToEffect = effect(r)
	v.Linked, v.Held, v.Displaced = viewLinks(r.Learned), r.Held, c.above.CountDisplaced(r.ID)
	v.Ratification = c.RatificationOf(s, r, c.EarliestNow())
	v.DecideBy, v.DecideIn = decideBy(s, r)
	if with := Leads(s, r); with != r {
		v.With = with.ID
	}
	if restoration := s.Restorations.Of(r.ID); restoration != nil {
		v.Restoration = restoration.ID
	}
	v.RevocableKeys = listRevocableKeys(s, r, now)
	v.Criteria = r.Criteria
	if !r.Status(now).Ended() {
		v.HeldByCriteria = s.IsHeldByCriteria(r)
		v.PostponedExpiry = r.PostponedExpiry
	}
	v.NeedsCriteria = s.LacksCriteria(r, now)
	if v.Staged = NeedsStages(s, r, now); v.CurrentStatus.Lifted {
		v.LiftedAt = r.Changed
	}
	v.Hits = c.viewHits(s, r)
	if r.Mode == correction.Shadow && !r.EndRecorded() {
		v.Counted = new(c.countShadowed(r))
	}
	if v.Hits != nil && r.Params.Filter.ReviewsSessions() {
		v.SessionReviews = &v.Hits.Reviews
	}
	if !v.CurrentStatus.Ended() {
		v.Warnings = slices.Concat(c.UnsparedUsers(s, &r.Correction), WarnOfRevokedAdvice(s, r), c.above.Responses.ListAdvice(s, r))
		v.Unenforced = v.Effect.Limited > 0 && c.IsUnenforceable(s, &r.Correction)
	}
	v.Recovered = !r.EndRecorded() && slices.ContainsFunc(s.Restored.Open, func(i *api.Recovered) bool { return i.ID == r.ID })
	return v
}

// history returns the changes of a correction, with api.Change.Did where the action leaves open whether
// it restricts more or less afterwards, and with the requester of each change that needed approval.
func history(s *state.State, r *state.Record) []api.Change {
	out := slices.Clone(r.History)
	for i := range out {
		h := &out[i]
		h.RequestedBy = s.FindRequester(h.Entry)
		switch h.Action {
		case "extended":
			if why, earlier := entry.ShorteningIn(h); earlier {
				h.Did, h.Reason = entry.DidShorten, why
			}
		case "staged":
			h.Did = stagedBy(s, r.ID, h.Entry)
		}
	}
	return out
}

// stagedBy says what an entry of a restoration did to one of its corrections.
func stagedBy(s *state.State, id string, seq uint64) string {
	for _, r := range slices.Backward(s.Restorations.AllOf(id)) {
		at, found := slices.BinarySearchFunc(r.History, seq, func(h recovery.Change, seq uint64) int { return cmp.Compare(h.Entry, seq) })
		if !found {
			continue
		}
		switch r.History[at].Type {
		case recovery.TypeOpened:
			return "stage opened"
		case recovery.TypePassed:
			return "stage passed"
		case recovery.TypeClosed, recovery.TypeBreached, recovery.TypeTightened, recovery.TypeAborted:
			return "tightened"
		}
	}
	return ""
}

func (c *Service) ShowCorrection(op *state.Operator, id string) (api.Correction, error) {
	return core.UpdatePair(c.Core, func(s *state.State) (api.Correction, error) { return c.viewInDetail(s, op, id) })
}

// viewInDetail does the work of ShowCorrection. Call it inside Update, because it may complete a measurement.
func (c *Service) viewInDetail(s *state.State, op *state.Operator, id string) (api.Correction, error) {
	r := s.Correction(id)
	if r == nil {
		return api.Correction{}, api.NewProblem("not_found", "There is no correction "+strconv.Quote(api.Short(id))+".")
	}
	v := c.ViewFor(s, op, r)
	if !v.CurrentStatus.Ended() {
		v.Unreached = c.findUnreached(s, r)
		v.OtherTraffic = c.DescribeOtherTraffic(s, &r.Correction)
	}
	v.StatusVaries = !v.CurrentStatus.Ended() && c.HasOtherStatus(s, &r.Correction)
	v.PausedSessions = c.listPausedSessions(s, op, r)
	v.First = c.firstEffect(s, r)
	for _, id := range r.Held {
		addCut(v.First, c.firstEffect(s, s.Correction(id)))
	}
	if v.Verified != nil && len(v.Verified.Points) >= listedPoints || len(v.Effect.Points) == 0 {
		v.Verified = c.above.Probes.Verified(s, r, v.Incident, math.MaxInt)
	}
	if s.HiddenFrom(op, id) { // Warnings and the verdict may be new.
		concealView(&v)
		v.Unreached = nil
	}
	if until := core.UndoAlone(s, op, r); c.EarliestNow().Before(until) {
		v.UndoAlone = until
	} else if a, err := core.Require(s, op, core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare())); r.EndRecorded() {
		return v, nil
	} else if err != nil {
		v.LiftedBy, v.LiftTakes = authority.SetOf(a.Roles...).Names(), a.Approvals
	} else {
		v.LiftTakes = a.Approvals
	}
	return v, nil
}

// firstEffect returns how a correction took effect when it was applied; nil if it was changed before
// that was measured. The caller holds mu for writing.
func (c *Service) firstEffect(s *state.State, r *state.Record) *api.FirstEffect {
	switch {
	case r == nil:
	case r.AsApplied(), r.First != nil && r.First.Revision == r.Revision:
		e, took := c.Effect(s, r, c.Cfg.Now())
		return &api.FirstEffect{Revision: r.Revision, TimeToEffect: took, Points: e.Points}
	case r.First != nil:
		return &api.FirstEffect{Revision: r.First.Revision, TimeToEffect: r.First.TimeToEffect, Points: append([]api.PointEffect{}, r.First.Points...)}
	}
	return nil
}

// addCut adds the requests that the stop of a dependent system has cut to those of the stop that it
// was made with.
func addCut(to, held *api.FirstEffect) {
	if to == nil || held == nil || held.Revision == to.Revision {
		return
	}
	for _, h := range held.Points {
		if at := slices.IndexFunc(to.Points, func(p api.PointEffect) bool { return p.Name == h.Name }); at >= 0 {
			to.Points[at].Cut += h.Cut
		}
	}
}

// ShowChanged returns a correction that op has just changed, with the warnings about that change.
func (c *Service) ShowChanged(op *state.Operator, id string, warnings ...api.Warning) (api.Correction, error) {
	v, err := c.ShowCorrection(op, id)
	if err != nil {
		return api.Correction{}, err
	}
	v.Warnings = append(v.Warnings, warnings...)
	c.ConcealWarnings(op, &v)
	return v, nil
}

// measuring is how long after a correction was applied its share of traffic may still arrive. If it
// has not by then, the ratification stays as it is.
const measuring = 15 * time.Second

func (c *Service) viewRatification(s *state.State, of *state.Record, now time.Time) *api.Ratification {
	r := of.Ratification
	if r == nil {
		return nil
	}
	v := &api.Ratification{State: "pending", Rules: r.Rules, Approvals: r.Approvals, Approvers: r.Approvers, By: append([]string{}, r.By...), Until: r.Until, Then: r.Then, Share: r.Share, Notes: r.Notes}
	if r.Then == authority.Lapse && r.Pending() && !of.EndRecorded() && !Lapses(s, of) {
		v.Then = authority.Stay
	}
	switch {
	case !r.Pending():
		v.State = "ratified"
	case r.Overdue:
		v.State = "overdue"
	case r.Share == nil && !of.EndRecorded() && now.Sub(of.Since()) < measuring:
		least := core.Ask(s, core.Question(s, authority.Tighten, &of.Correction, new(0.0)))
		if least.Approvals < r.Approvals {
			gaps := c.registry.ListStoredLosses(s, c.registry.FindKeptPeriodLocked())
			v.ShareGap = recordgap.Summarize(slicesx.Filter(gaps, func(gap api.MissingRecord) bool { return gap.Kind.IsLoss() }))
			v.Provisional = v.ShareGap == ""
		}
	}
	return v
}

// ViewFor is view for an operator: it conceals what belongs to an incident that the operator may not see.
// The caller holds mu for writing.
func (c *Service) ViewFor(s *state.State, op *state.Operator, r *state.Record) api.Correction {
	return c.ViewWith(s, op, r, func(r *state.Record) (api.Effect, *float64) { return c.Effect(s, r, c.Cfg.Now()) })
}

// ViewOutline returns only what describes a correction, without its status, effect and verdict, which take long to
// compute. Use it to select corrections.
func (c *Service) ViewOutline(s *state.State, op *state.Operator, r *state.Record) api.Correction {
	v := c.outline(s, r)
	if s.HiddenFrom(op, r.ID) {
		concealView(&v)
	}
	return v
}

func (c *Service) outline(s *state.State, r *state.Record) api.Correction {
	v := api.Correction{Correction: r.WithoutJudges(), CreatedBy: r.CreatedBy, ListSize: s.MeasureList(&r.Correction)}
	if v.Opening != nil { // The amounts can be many, and only some operators may see who has used how much.
		v.Opening = &correction.Opening{Month: v.Opening.Month, Incomplete: v.Opening.Incomplete}
	}
	v.KeptBy = r.KeptBy
	v.Context = s.FindContext(&r.Correction)
	v.Incident = cmp.Or(s.Book().IncidentOf(r.ID), r.Incident) // It may have moved to another.
	return v
}

// ViewWith is ViewFor with another way to find out where a correction is enforced, such as Tally.
func (c *Service) ViewWith(s *state.State, op *state.Operator, r *state.Record, effect func(*state.Record) (api.Effect, *float64)) api.Correction {
	v := c.view(s, r, effect)
	if lead := Leads(s, r); v.Ratification != nil && lead.Ratification.Pending() && !v.CurrentStatus.Ended() {
		act := lead.Signoff()
		operators, whyNot := s.Eligible(act)
		insiders, _ := s.Eligible(s.RequireSight(act, lead.ID))
		missing := lead.Ratification.Approvals - len(lead.Ratification.By)
		if len(insiders.Ready) >= missing && !s.HiddenFrom(op, lead.ID) {
			operators = insiders // Others cannot open the incident, so they are named only if they are needed.
		}
		v.Ratification.CanAnswer, _ = operators.Names()
		v.Ratification.YourWord = act.Explain(whyNot(op))
	}
	v.Verified = c.above.Probes.Verified(s, r, v.Incident, min(listedPoints, listedPoints*len(v.Effect.Points)))
	v.Assessment = c.assessWith(s, r, v.Verified)
	c.addOutcomes(&v, r)
	if s.HiddenFrom(op, r.ID) {
		concealView(&v)
	}
	return v
}

// Knows reports whether an operator may see the incident with an id.
func Knows(s *state.State, op *state.Operator, id string) bool {
	in := s.Book().Incident(id)
	return in == nil || s.Book().Sees(s.ReaderOf(op), in)
}

func viewLinks(l *state.Links) *api.Links {
	if l == nil {
		return nil
	}
	return &api.Links{Links: slices.Clone(l.Known), Refused: slices.Clone(l.Refused), Unlinked: slices.Clone(l.Unlinked)}
}

// A stop that affects dependent systems on the hold-down list is applied as several
// corrections: one for each of them, with its fallback, and the stop itself. For operators
// it is one action: a change of the stop also changes the corrections applied with it. Each
// of these can still be lifted alone.

// Leads returns the stop with which a correction was applied, if both are still in force;
// otherwise the correction itself.
func Leads(s *state.State, r *state.Record) *state.Record {
	if with := s.Correction(r.With); with != nil && !with.EndRecorded() && !r.EndRecorded() {
		return with
	}
	return r
}

// RatificationOf returns the ratification that a correction needs or has got; nil if there is none.
func (c *Service) RatificationOf(s *state.State, r *state.Record, now time.Time) *api.Ratification {
	if s.InCustody(r.ID, "ratified") != nil { // the custody case has approvals of its own
		return nil
	}
	return c.viewRatification(s, Leads(s, r), now)
}
