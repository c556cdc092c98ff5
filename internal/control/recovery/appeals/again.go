package appeals

import (
	"context"
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/appeal"
	"andon/internal/ops"
)

const (
	maxChecked = 3 * namedlist.MaxAsked // callers of overturned appeals that a new correction is checked for, the latest first
	maxWarned  = 5                      // of them that get a warning of their own
	checkTime  = 2 * time.Second        // for gateways to give their names
)

// RestrictedAgain warns of the callers of overturned appeals whom a new correction names, or has on
// a list. id is "" for a preview. The caller must not hold mu.
func (c *Service) RestrictedAgain(ctx context.Context, op *state.Operator, cor *correction.Correction, id string) (out []api.Warning) {
	sc := &cor.Scope
	if len(sc.Users)+len(sc.Lists)+len(sc.Keys)+len(sc.Orgs) == 0 || cor.Action() == correction.ActionAllowOnly || cor.Mode == correction.Shadow || op.MayCall(ops.GetAppeal.Spec) != nil {
		return nil
	}
	appeals, asked := c.overturnedIn(sc)
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()
	listed := map[listEntry]listing{}
	for l, values := range asked {
		for some := range slices.Chunk(values, namedlist.MaxAsked) {
			found, _ := c.lists.Members(ctx, l, some) // on error there is none
			for i, m := range found {
				listed[listEntry{l.Name, some[i]}] = listing{member: m, off: !m.Listed && !m.Spelled}
			}
		}
	}
	return core.Read(c.Core, func(s *state.State) (out []api.Warning) {
		k, r, more := c.known(), s.Correction(id), 0
		if k.listing = func(e listEntry) listing { return listed[e] }; r == nil {
			r = &state.Record{Correction: *cor}
		}
		for _, a := range appeals {
			who := &appellant{a.Call(), k, s, "appeal " + a.ID + " was successful", c.EarliestNow()}
			switch {
			case !who.isIn(r) || who.sparedBy(r.Except):
			case len(out) == maxWarned:
				more++
			default:
				out = append(out, api.Warning{Code: "appeal_overturned", Field: "scope",
					Detail: "This correction restricts a caller who won appeal " + a.ID + " against an earlier restriction" + who.wayOut(r, id != "")})
			}
		}
		if more > 0 {
			out = append(out, api.Warning{Code: "appeal_overturned", Field: "scope", Detail: fmt.Sprintf("This correction also restricts the callers of other successful appeals (%d more). To list them: andon callers appeals list --status overturned", more)})
		}
		return out
	})
}

// overturnedIn returns the overturned appeals whose callers the orgs and keys of a scope match, and
// what its lists have to be asked about them. Only the latest decision about a caller counts.
func (c *Service) overturnedIn(sc *correction.Scope) (out []*appeal.Appeal, asked map[*state.ListRecord][]string) {
	return core.ReadPair(c.Core, func(s *state.State) (out []*appeal.Appeal, asked map[*state.ListRecord][]string) {
		asked = map[*state.ListRecord][]string{}
		seen := map[[3]string]bool{}
		for _, a := range slices.Backward(s.Appeals.All()) {
			call := a.Call()
			if call == nil || a.Status() == appeal.Waiting || seen[[3]string{call.Org, call.Key, call.User}] {
				continue
			}
			seen[[3]string{call.Org, call.Key, call.User}] = true
			if a.Status() != appeal.Overturned || !has(sc.Orgs, call.Org) || !has(sc.Keys, call.Key) {
				continue
			}
			// An appeal about one user or key says nothing about the whole org.
			if wholeOrgs(sc) && !slices.ContainsFunc(judged(s, a), func(r *state.Record) bool { return wholeOrgs(&r.Scope) }) {
				continue
			}
			for _, name := range sc.Lists {
				if l := s.Lists[name]; valueOn(l, call) != "" {
					asked[l] = append(asked[l], valueOn(l, call))
				}
			}
			if out = append(out, a); len(out) == maxChecked {
				break
			}
		}
		return out, asked
	})
}

// wholeOrgs reports whether a scope names orgs, and no callers within them.
func wholeOrgs(sc *correction.Scope) bool {
	return len(sc.Orgs) > 0 && len(sc.Users)+len(sc.Lists)+len(sc.Keys) == 0
}

// wayOut says how a new correction can spare the caller, as the end of a sentence.
func (a *appellant) wayOut(r *state.Record, applied bool) (text string) {
	some, enough := a.removals(r, r.Scope.Lists)
	switch {
	case !enough && !applied:
		return ". Leave the caller out, unless you have a new reason."
	case !enough:
		x := a.change(r)
		return ". Unless you have a new reason, " + x.Says + ": " + x.Action.Command()
	}
	for _, x := range some {
		text += "; to remove the caller from the list " + x.List + ": " + x.Action.Command()
	}
	return text
}
