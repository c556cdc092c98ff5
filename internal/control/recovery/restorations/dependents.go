package restorations

import (
	"cmp"
	"fmt"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
	"andon/plan"
	"andon/recovery/stage"
)

// restrictsSystem reports whether a correction restricts a dependent system as a whole, rather than a few of its callers.
func restrictsSystem(p *plan.Plan, cor *correction.Correction, system *plan.Dependant) bool {
	scope := &cor.Scope
	if len(scope.Users)+len(scope.Keys)+len(scope.Lists)+len(scope.Sessions)+len(scope.IPs) > 0 {
		return false
	}
	orgs := scope.Orgs
	if cor.Action() == correction.ActionAllowOnly { // Its scope names those whom it does not restrict.
		orgs = nil
	}
	return slices.Contains(p.DependantsOf(scope.Models, orgs), system) && len(listRestrictedOrgs(cor, system)) > 0
}

// listRestrictedOrgs returns the organizations of a dependent system that a correction neither omits nor exempts.
func listRestrictedOrgs(cor *correction.Correction, system *plan.Dependant) []string {
	return slicesx.Filter(system.Orgs, func(org string) bool {
		if effect.ExemptsOrg(cor, org) {
			return false
		}
		isAllowlist := cor.Action() == correction.ActionAllowOnly
		return len(cor.Scope.Orgs) == 0 || slices.Contains(cor.Scope.Orgs, org) != isAllowlist
	})
}

// deferSafetyCritical makes the plan's safety-critical systems return last, in the filled stages from an index on. It
// replaces any organizations that a request or a plan has excepted.
func deferSafetyCritical(s *state.State, records []*state.Record, stages *stage.Stages, from int) {
	var critical []string
	p := core.Planned(s)
	for _, system := range p.DependantsOf(nil, nil) {
		for _, r := range records {
			if system.Criticality == "safety" && restrictsSystem(p, &r.Correction, system) {
				critical = append(critical, listRestrictedOrgs(&r.Correction, system)...)
			}
		}
	}
	restrictsOthers := func(r *state.Record) bool {
		isOther := func(org string) bool { return !slices.Contains(critical, org) }
		return len(r.Scope.Orgs) == 0 || slices.ContainsFunc(r.Scope.Orgs, isOther)
	}
	if !slices.ContainsFunc(records, restrictsOthers) { // Nobody could go first.
		critical = nil
	}
	stages.ReturnLast(from, slicesx.SortUnique(critical))
}

// listDependentReturns says when each dependent system that a restoration affects gets its access back.
func listDependentReturns(s *state.State, r *recovery.Record) (all []api.DependentReturn) {
	p := core.Planned(s)
	never := len(r.Stages.Steps) + 1
	for _, system := range p.DependantsOf(nil, nil) {
		first, whole := never, 0
		for _, id := range r.Corrections {
			cor := &s.Correction(id).Correction
			if restrictsSystem(p, cor, system) {
				orgs := listRestrictedOrgs(cor, system)
				first = min(first, findReturnStage(r, cor, orgs, correction.BackToSome))
				whole = max(whole, findReturnStage(r, cor, orgs, correction.BackCapped))
			}
		}
		if whole > 0 {
			all = append(all, api.DependentReturn{Name: system.Name, Criticality: system.Criticality,
				FirstStage: first % never, Stage: whole % never, Says: describeReturn(first, whole, never)})
		}
	}
	slices.SortStableFunc(all, func(a, b api.DependentReturn) int {
		return cmp.Or(cmp.Compare(cmp.Or(a.Stage, never), cmp.Or(b.Stage, never)), cmp.Compare(cmp.Or(a.FirstStage, never), cmp.Or(b.FirstStage, never)))
	})
	return all
}

// findReturnStage returns the number of the first stage that gives some organizations at least this much of their
// access back. If none does, that is one more than the number of stages.
func findReturnStage(r *recovery.Record, cor *correction.Correction, orgs []string, least correction.Back) int {
	staged := *cor
	staged.Returned = nil
	for i := range r.Stages.Steps {
		staged.Returned = append(staged.Returned, r.Stages.Steps[i].Clause(cor.ID, r.Seed))
		if staged.BackTo(orgs...) >= least {
			return i + 1
		}
	}
	return len(r.Stages.Steps) + 1
}

func describeReturn(first, whole, never int) string {
	when := fmt.Sprint("in stage ", whole)
	if whole == never {
		when = "after the last stage"
	}
	if first == whole {
		return "returns " + when
	}
	return fmt.Sprintf("may return in part from stage %d, and returns fully %s", first, when)
}
