package notices

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// A stop of a model names no customers, so only the gateways' records show whom it affects.

// addWithdrawalNotice prepares the notices about an incident's stopped models. It waits for the drafts to customers
// that have a contact, and adds a step for those that have none. The caller holds no lock.
func (c *Service) addWithdrawalNotice(cl *core.Call, v *api.Incident) {
	stops := core.Read(c.Core, func(s *state.State) []*thread.Restriction { return c.listWithdrawals(s, v.ID) })
	if len(stops) == 0 {
		return
	}
	dir, err := c.directory()
	if err != nil {
		c.complain("cannot read the contacts, so incidents do not suggest telling customers", err)
		return
	}
	ctx, cancel := context.WithTimeout(cl.R.Context(), maxDraftWait)
	defer cancel()
	for _, stop := range stops {
		// The callers of a version may show only as their responses are withheld, so the first answer is not enough.
		isGrowing := len(stop.Scope.Versions) > 0 && !v.Status.Contained()
		if x := c.records.want(stop); c.records.needsAnswer(x, isGrowing) {
			_ = c.ask(ctx, x) // After a failure, runRecords asks again and logs the cause.
		}
	}
	if len(dir.contacts)+len(dir.customers) > 0 {
		c.awaitRound(ctx)
	}
	if len(dir.contacts) == 0 { // A plan with contacts has already decided who is told.
		c.addWithoutAddress(cl, v, dir, thread.IDs(stops))
	}
}

// needsAnswer reports whether a reader should wait for the gateways' answer about a correction, because there is none
// yet, or because its audience is growing and the last answer is old. A reader never repeats a question that has failed.
func (all *records) needsAnswer(x *record, isGrowing bool) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return !x.hasFailed && (x.orgs == nil || isGrowing && time.Since(x.answeredAt) >= askAgainAfter)
}

// listWithdrawals returns the stops of an incident that keep callers from a model now.
func (c *Service) listWithdrawals(s *state.State, incidentID string) (stops []*thread.Restriction) {
	corrections, _ := members(s, incidentID)
	for _, id := range corrections {
		r := s.Correction(id)
		if restricts(r, false) && !r.EndRecorded() && effect.WithdrawsModels(&r.Correction) && c.fleet.IsApplied(s, r) {
			stops = append(stops, restriction(s, r, false))
		}
	}
	return stops
}

// isPinOfStoppedModel reports whether a correction pinned a model to a tested fix, while one of some other corrections
// stopped the whole model. Its customers get access back with that fix, so the pin is no restriction to tell them about.
func isPinOfStoppedModel(s *state.State, id string, others []string) bool {
	pin := s.Correction(id)
	if pin == nil || pin.Params.Pin == "" || len(pin.Scope.Models) != 1 {
		return false
	}
	model := pin.Scope.Models[0]
	isPass := func(v *evaluation.VersionResult) bool { return v.Version == pin.Params.Pin && !v.HasFailed() }
	return slices.ContainsFunc(s.ListVersionResults(model), isPass) && slices.ContainsFunc(others, func(other string) bool {
		stop := s.Correction(other)
		if stop == nil || !effect.WithdrawsModels(&stop.Correction) || !stop.StopsModel(model) || len(stop.Scope.Versions) > 0 {
			return false
		}
		endedBefore := stop.EndRecorded() && stop.History[len(stop.History)-1].Entry < pin.History[0].Entry
		return stop.Position() < pin.Position() && !endedBefore
	})
}

// addWithoutAddress adds the customers whom some stops affect, and who have had no notice because they have no contact.
// Its step writes to the one with the most traffic.
func (c *Service) addWithoutAddress(cl *core.Call, v *api.Incident, dir *directory, stops []string) {
	skipped := core.Read(c.Core, func(s *state.State) []string { return listDecidedOrgs(s, v.ID) })
	skipped = append(skipped, order.DrillOrg)
	skipped = append(skipped, slicesx.Map(v.Untold, func(u api.UntoldCustomer) string { return u.Org })...)
	untold := c.records.untold(dir, stops, skipped)
	if untold == nil {
		return
	}
	for _, org := range untold.Names[:min(len(untold.Names), maxUntold-len(v.Untold))] {
		v.Untold = append(v.Untold, api.UntoldCustomer{Org: org})
	}
	if cl.Op.MayCall(ops.SendNotice.Spec) != nil {
		return
	}
	org := untold.Names[0]
	missing := "an email address"
	if c.sender.Load().Mail == nil {
		missing += ", and a mail server in control.notices.smtp"
	}
	v.OtherSteps = append(v.OtherSteps, api.Step{
		Says:   describeUntold(untold) + ". To tell " + org + ", Andon needs " + missing,
		Action: words.SendNotice.New().Flag("to", notice.AnyAddress).Flag("org", org).Flag("incident", v.ID),
	})
}

// describeUntold says which customers have not been told of a stop.
func describeUntold(untold *api.UntoldOrgs) string {
	if untold.Count == 1 {
		return "the stop affects the customer " + untold.Names[0] + ", which has not been told"
	}
	names := slices.Clone(untold.Names[:min(len(untold.Names), maxUntold)])
	if others := untold.Count - len(names); others > 0 {
		names = append(names, words.Number(int64(others))+" more")
	}
	return "the stop affects the customers " + words.And(names) + ", which have not been told"
}
