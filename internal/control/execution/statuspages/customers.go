package statuspages

import (
	"errors"
	"iter"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/domain/execution/statuspage"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/plan"
)

// customersKept is how long a customer's page stays after its last message.
const customersKept = 90 * 24 * time.Hour

var errStopping = errors.New("the control plane is stopping")

func expired(ns []*notice.Notice, now time.Time) bool {
	return statusOf(ns) == statuspage.Resolved && now.Sub(newest(ns).ReleasedAt) > customersKept
}

// customers returns the page of each org that got a message. It holds the lock for one page at a time.
func (c *Service) customers(threads []*history, key statuspage.Key, base string, now time.Time) iter.Seq2[*statuspage.Customer, error] {
	return func(yield func(*statuspage.Customer, error) bool) {
		withholds, withholdsVersion := c.preview.Withholds(), c.preview.WithholdsVersion()
		instead := map[string][]api.Instead{} // by correction; many pages share one
		for _, t := range threads {
			for org, ns := range t.byOrg() {
				if c.Lifetime.Err() != nil {
					yield(nil, errStopping)
					return
				}
				if newest(ns).Thread == "" || expired(ns, now) {
					continue
				}
				page := &statuspage.Customer{Token: key.Customer(t.id, org), Org: org}
				page.Incident = incidentOf(ns, key.Incident(t.id), org, address(base, statuspage.CustomerPath(page.Token)))
				narrow := c.narrowFor(ns)
				for i, cor := range c.addRestrictions(page, ns, narrow) {
					if _, known := instead[cor.ID]; !known {
						instead[cor.ID] = c.preview.Instead(&cor)
					}
					offered := &thread.Restriction{Correction: cor}
					offered.SetFallbacks(instead[cor.ID])
					if x := &page.Restrictions[i]; x.State != "ended" && !x.Suspended {
						x.Instead = strings.Join(slices.DeleteFunc(narrow(offered).Instead, func(model string) bool { return withholds(&cor, org, model) }), ", ")
						if withholdsVersion(&cor, org) {
							x.What += " " + thread.VersionWithheld
						}
					}
				}
				if !yield(page, nil) {
					return
				}
			}
		}
	}
}

// narrowFor returns a function that leaves out the models which a customer's messages have left out. The caller must
// not hold mu.
func (c *Service) narrowFor(ns []*notice.Notice) func(*thread.Restriction) *thread.Restriction {
	var named []string
	for _, n := range ns {
		named = slicesx.AppendUnique(named, n.Models...)
	}
	situation := thread.Situation{Plan: core.Read(c.Core, core.Planned)}
	return func(r *thread.Restriction) *thread.Restriction {
		return situation.NarrowToNamed(r, notice.Customers, named)
	}
}

// addRestrictions adds the org's restrictions to its page, and returns their corrections in the same order.
func (c *Service) addRestrictions(page *statuspage.Customer, ns []*notice.Notice, narrow func(*thread.Restriction) *thread.Restriction) []correction.Correction {
	return core.Read(c.Core, func(s *state.State) (added []correction.Correction) {
		now := c.EarliestNow()
		terms := core.Planned(s).TermsOf(page.Org)
		if terms != nil {
			page.Terms, page.TermsSource = terms.Name, terms.Source
		}
		for _, id := range slicesx.AppendUnique(spokenOf(s, ns), listUnannounced(s, ns)...) {
			r := s.Correction(id)
			if r == nil || r.Mode == correction.Shadow || r.Quiet {
				continue
			}
			if !c.fleet.IsApplied(s, r) && !toldOf(ns, id) {
				continue
			}
			applied := core.Periods(s, r)(page.Org)
			reaches := effect.AffectsOrg(&r.Correction, page.Org, s.OrgOfKey)
			if !reaches && (len(applied.Periods) == 0 || len(r.Params.Linked) > 0 && !toldOf(ns, id)) {
				continue
			}
			told := narrow(core.NewRestriction(s, r))
			told.CountFor(page.Org)
			if told.HidesAllModels() && !toldOf(ns, id) {
				continue
			}
			whole := *r
			whole.Correction = preview.WithDependants(s, r, now)
			whole.Scope.Models = told.Scope.Models
			whole.Scope.Versions = told.Scope.Versions
			whole.Covers = nil // Other customers may use those names.
			x := restriction(&whole, page.Org, terms, now)
			if !reaches && !effect.CanFollowToOrg(&r.Correction, page.Org) { // the org was excepted
				x.State, x.Restored, x.Suspended, x.Instead = "ended", "", false, ""
			}
			told.Ended = x.State == "ended"
			x.What = thread.Headline(told)
			if x.State != "ended" && fleet.EndMoves(s, r) {
				x.Until = time.Time{}
			}
			if len(applied.Periods) > 0 {
				x.From = applied.Whole().From
			}
			if x.State == "ended" && applied.Ended() {
				x.Until = applied.Whole().Until
			}
			if applied.AtMost || len(applied.Periods) != 1 && x.State == "ended" || len(applied.Periods) > 1 {
				x.Times = words.Capital(thread.Times(applied))
			}
			page.Restrictions = append(page.Restrictions, x)
			added = append(added, r.Correction)
		}
		return added
	})
}

// toldOf reports whether a message names a correction that is known to affect all its recipients. One that
// an operator sent to several orgs names what affects any of them.
func toldOf(ns []*notice.Notice, id string) bool {
	return slices.ContainsFunc(ns, func(n *notice.Notice) bool {
		return slices.Contains(n.Corrections, id) && (n.Situation != "" || len(n.Orgs) == 1)
	})
}

// spokenOf returns the corrections that messages name. A message in an operator's own words names
// none. It stands for those that its incident had then, unless they select callers by something that
// does not show whose they are.
func spokenOf(s *state.State, ns []*notice.Notice) (ids []string) {
	add := func(id string) {
		ids = slicesx.AppendUnique(ids, id)
	}
	for _, n := range ns {
		for _, id := range n.Corrections {
			add(id)
		}
		in := s.Book().Incident(n.Incident)
		if in == nil || len(n.Corrections) > 0 {
			continue
		}
		for _, linked := range in.Corrections {
			r := s.Correction(linked.ID)
			if r != nil && r.History[0].Entry < n.Order && (len(r.Scope.Orgs)+len(r.Scope.Keys) > 0 || !r.Scope.NamesCallers()) {
				add(r.ID)
			}
		}
	}
	return ids
}

// listUnannounced returns the active stops and allowlists that needed no message, because they cover a model which the
// customer knows to be restricted. Without them, the page could show only ended restrictions of a stopped model.
func listUnannounced(s *state.State, ns []*notice.Notice) (ids []string) {
	in := s.Book().Root(newest(ns).Incident)
	if in == nil || newest(ns).Kind == notice.Last {
		return nil
	}
	unexplained := map[string]bool{}
	for _, n := range ns {
		if n.Shown == nil {
			continue
		}
		for _, access := range n.Shown.Access {
			unexplained[access.Model] = !access.IsFull() && !slices.ContainsFunc(n.Corrections, func(id string) bool {
				r := s.Correction(id)
				return r != nil && !r.EndRecorded() && slices.Contains(r.WidenScope().Models, access.Model)
			})
		}
	}
	for _, linked := range in.Corrections {
		r := s.Correction(linked.ID)
		if r == nil || r.EndRecorded() || !slices.ContainsFunc(r.WidenScope().Models, func(model string) bool { return unexplained[model] }) {
			continue
		}
		if core.NewRestriction(s, r).DecidesAccess() {
			ids = slices.Concat(ids, []string{r.ID}, r.Held)
		}
	}
	return ids
}

// restriction says no more about a correction than a refusal does. It leaves What to the caller.
func restriction(r *state.Record, org string, terms *plan.Terms, now time.Time) statuspage.Restriction {
	status := r.Status(now, org)
	x := statuspage.Restriction{ID: r.ID, Scope: r.ScopeForOrg(), Reason: r.PublicReason,
		From: r.AppliedAt, ReviewBy: r.FindPromisedReview(), Until: status.EndsAt, State: r.StateAt(now)}
	x.From = timex.Later(x.From, r.StartsAt)
	if r.Except != nil || r.Share > 0 && r.Share < 1 {
		x.Scope += ", with exceptions"
	}
	if r.Fallback != correction.NoFallback {
		x.Instead = r.Fallback
	}
	switch status.Phase {
	case api.PhasePartlyRestored:
		x.Restored = thread.Restored("This restriction", r.BackTo(org))
	case api.PhaseSuspended:
		x.Restored, x.Suspended, x.Instead = thread.Restored("This restriction", correction.BackToAll), true, ""
	case api.PhaseEnded:
		x.State = "ended"
	}
	if terms != nil {
		x.Terms = termsSay(terms.Says(r.Kind, r.Params.Level))
	}
	return x
}

func termsSay(c plan.TermClause) string {
	text := "Your terms permit this restriction"
	switch c.Word {
	case plan.Permitted:
	case plan.WithNotice:
		if text += " with notice"; c.Notice > 0 {
			text += " of " + words.Span(time.Duration(c.Notice))
		}
	default:
		text = "Your terms do not provide for this restriction"
	}
	if c.Section != "" {
		text += " (" + c.Section + ")"
	}
	return text
}
