package thread

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/slicesx"
)

// A customer does not care how many stops and allowlists cover a model, only what happens to its requests. This file
// decides what that is, and whether it has changed since the customer's last message.

// selectsRequests reports whether a restriction picks single callers or requests within an organization.
func (r *Restriction) selectsRequests() bool {
	return r.Action() != correction.ActionAllowOnly && (r.Partial() || len(r.Scope.Keys)+len(r.Params.Linked) > 0)
}

// DecidesAccess reports whether a restriction is a stop or an allowlist of whole models. Customers read about all of
// these together. A scheduled restriction is not among them, because it is announced before it changes anything.
func (r *Restriction) DecidesAccess() bool {
	coversWholeModels := len(r.Scope.Models) > 0 && len(r.Scope.Versions) == 0 && !r.selectsRequests()
	return coversWholeModels && r.withholdsAccess() && r.Action() != correction.ActionBlock && !r.StartsAt.After(r.AppliedAt)
}

// exempts reports whether a stop or an allowlist lets all requests of a party through, for example because of its tier.
func (s *Situation) exempts(r *Restriction, p *Party) bool {
	return s.Forecaster != nil && r.DecidesAccess() &&
		!slices.ContainsFunc(p.Orgs, func(org string) bool { return !s.Forecaster.Exempts(&r.Correction, org) })
}

// listCustomerOrgs returns the organizations of the readers, or nil unless all of them are known customers.
func listCustomerOrgs(readers []Party) (orgs []string) {
	for _, p := range readers {
		if !IsCaller(p.Audience) || len(p.Orgs) == 0 {
			return nil
		}
		orgs = append(orgs, p.Orgs...)
	}
	return orgs
}

// listAccess returns the readers' access to each model of a narrowed restriction. It returns nil if the restriction
// needs its own sentences, for example because no gateway has a model of that name.
func (s *Situation) listAccess(r *Restriction) (all []notice.Access) {
	if s.Forecaster == nil || len(r.customers) == 0 || !r.DecidesAccess() {
		return nil
	}
	for _, model := range r.Scope.Models {
		if s.Forecaster.models[model] == nil {
			return nil
		}
		all = append(all, s.Forecaster.findAccess(r.customers, model))
	}
	return all
}

// collectAccess returns the readers' access to the models of some restrictions, once for each model.
func collectAccess(about []*Restriction) (all []notice.Access) {
	for _, r := range about {
		for _, access := range r.access {
			if findModel(all, access.Model) == nil {
				all = append(all, access)
			}
		}
	}
	return all
}

// findModel returns the entry for a model, or nil.
func findModel(all []notice.Access, model string) *notice.Access {
	return slicesx.FindPointer(all, func(a *notice.Access) bool { return a.Model == model })
}

// listShownAccess returns what a message has said about its readers' access. n may be nil.
func listShownAccess(n *notice.Notice) []notice.Access {
	if n == nil || n.Shown == nil {
		return nil
	}
	return n.Shown.Access
}

// listChangedAccess returns the readers' present access to those models of an earlier message for which it has changed.
func (s *Situation) listChangedAccess(before *notice.Notice, about []*Restriction) (changed []notice.Access) {
	if s.Forecaster == nil || len(about) == 0 || len(about[0].customers) == 0 {
		return nil
	}
	for _, earlier := range listShownAccess(before) {
		if s.Forecaster.models[earlier.Model] == nil {
			continue
		}
		now := s.Forecaster.findAccess(about[0].customers, earlier.Model)
		if !now.HasSameOutcome(earlier) {
			changed = append(changed, now)
		}
	}
	return changed
}

// hasNothingElseToSay reports whether an update would name no further model, and repeat the rest of an earlier message.
func hasNothingElseToSay(before *notice.Notice, audience string, about []*Restriction) bool {
	if before == nil || before.Shown == nil || before.Shown.Rest == "" {
		return false
	}
	if audience == notice.Staff {
		return before.Shown.Rest == digestForStaff(about)
	}
	isNew := func(a notice.Access) bool { return findModel(before.Shown.Access, a.Model) == nil }
	return !slices.ContainsFunc(collectAccess(about), isNew) && before.Shown.Rest == digestRest(about)
}

// digestRest identifies what customers notice of active restrictions apart from their access to whole models: the
// other restrictions, and the end.
func digestRest(about []*Restriction) string {
	access := collectAccess(about)
	isServed := func(model string) bool {
		a := findModel(access, model)
		return a == nil || a.Served
	}
	var rest []*Restriction
	for _, r := range about {
		isAboutVersions := r.Params.Pin != "" || len(r.Scope.Versions) > 0
		isUnnoticed := isAboutVersions && len(r.Scope.Models) > 0 && !slices.ContainsFunc(r.Scope.Models, isServed)
		if r.access == nil && !isUnnoticed {
			rest = append(rest, r.withoutOthersStages())
		}
	}
	h := sha256.New()
	fmt.Fprintln(h, Clock(commonEnd(about)))
	for _, x := range items(notice.Customers, rest) {
		var fallbacks []string
		for _, r := range x.of {
			fallbacks = slicesx.Union(fallbacks, r.Instead)
		}
		fmt.Fprintln(h, describeActiveItem(notice.Customers, x, rest), fallbacks)
	}
	return hex.EncodeToString(h.Sum(nil)[:12])
}

// withoutOthersStages returns a restriction without the progress of a restoration that changes nothing for the readers.
func (r *Restriction) withoutOthersStages() *Restriction {
	own := *r
	if len(r.orgs) > 0 && r.back() == correction.BackToNone {
		own.Returned = nil
		own.Withdrawn = false
	} else if r.back() >= correction.BackCapped {
		own.Withdrawn = false
	}
	return &own
}

// isOfUnusedModels reports whether a stop or an allowlist covers only models that a customer has neither requested nor
// read about.
func (h *Heard) isOfUnusedModels(r *Restriction, p Party) bool {
	if !r.DecidesAccess() || r.names() || r.Seen == nil || len(p.Models) > 0 || len(p.Orgs) == 0 {
		return false
	}
	return !slices.Contains(h.Corrections, r.ID) && !slicesx.Overlap(r.Scope.Models, h.named) && !slices.ContainsFunc(p.Orgs, r.Seen)
}

// hasAppliedUntold reports whether an ended restriction kept a customer from a model of its latest message, and so needed
// no message of its own. The last message includes its times and its announcements.
func (s *Situation) hasAppliedUntold(r *Restriction, p Party, latest *notice.Notice) bool {
	isShown := func(model string) bool { return findModel(listShownAccess(latest), model) != nil }
	if !r.Ended || r.Foreign || !r.DecidesAccess() || !slices.ContainsFunc(r.Scope.Models, isShown) {
		return false
	}
	return r.Changed.After(latest.WrittenAt) && slices.ContainsFunc(p.Orgs, r.Reaches) && !s.exempts(r, &p)
}

// areSuspended reports whether stages have given the readers of narrowed restrictions all their access back.
func areSuspended(all []*Restriction) bool {
	isLimited := func(a notice.Access) bool { return !a.IsFull() || a.Capped }
	return !slices.ContainsFunc(all, func(r *Restriction) bool {
		return len(r.Returned) == 0 || r.access == nil || slices.ContainsFunc(r.access, isLimited)
	})
}

// mayResume reports whether a last message is written while one of its restrictions is only suspended.
func mayResume(about []*Restriction) bool {
	return slices.ContainsFunc(about, func(r *Restriction) bool { return r.mayResume })
}
