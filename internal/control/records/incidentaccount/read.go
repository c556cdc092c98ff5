// Package incidentaccount reads the one account of an incident from the state. Package account words it.
//
// The caller of each function holds the core's lock, and has checked that the reader may see the incident. Results
// can be used without the lock. Documents are passed on, so an account has no details of signals and evals with a
// need-to-know list of their own, even for a reader on that list.
package incidentaccount

import (
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/recovery/measures"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/account"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/slicesx"
	"andon/signaltype"
	"andon/trigger"
)

// outsider is a reader who is on no need-to-know list.
var outsider = incident.Reader{ID: "anyone"}

// Read returns the account of an incident and of those that were merged with it. It is empty if there is no such
// incident. op is nil if Andon itself reads.
func Read(s *state.State, fleet *fleet.Service, registry *registry.Service, op *state.Operator, incidentID string) account.Account {
	root := s.Book().Root(incidentID)
	if root == nil {
		return account.Account{Now: fleet.EarliestNow()}
	}
	return ReadFrom(s, fleet, registry, op, root)
}

// ReadFrom is Read for an incident and those that were merged into it. If it was merged into another one itself, the
// corrections of that one are left out.
func ReadFrom(s *state.State, fleet *fleet.Service, registry *registry.Service, op *state.Operator, root *incident.Incident) account.Account {
	a := account.Account{Now: fleet.EarliestNow()}
	parts := listParts(s, op, root)
	a.Models = ListModels(s, op, root, a.Now)
	a.Finding = findFinding(s, op, parts)
	firstSignal, _ := root.Time("first_signal_at")
	contained, _ := root.Time("contained_at")
	if root.Status.Contained() {
		a.Containment = account.MeasureContainment(firstSignal.Value, root.OpenedAt, contained.Value)
	}
	for _, relapse := range root.Relapses {
		a.Relapses = append(a.Relapses, account.Relapse{MarkedAt: relapse.MarkedAt, ServedAt: relapse.ServedAt})
	}
	for _, times := range measures.IncidentFacts(s, root, a.Now).Restrictions {
		a.Measures = append(a.Measures, readMeasure(s, fleet, times))
	}
	for _, part := range parts {
		for _, link := range part.Corrections {
			r := s.Correction(link.ID)
			if r != nil && r.KeptBy != "" && r.With == "" && s.Book().IncidentOf(r.ID) == part.ID {
				a.Kept = append(a.Kept, readMeasure(s, fleet, measures.RestrictionFacts(s, r, a.Now)))
			}
		}
	}
	a.Tests = readTests(s, op, root.ID)
	a.Serving = listServing(s, registry, op, root, &a)
	a.Exposed = ConcealVersions(s, fleet.ListExposedIn(s, op, root.ID))
	return a
}

// ReadAlone returns the account of a correction that belongs to no incident.
func ReadAlone(s *state.State, fleet *fleet.Service, r *state.Record) account.Account {
	a := account.Account{Now: fleet.EarliestNow(), Models: slicesx.Union(r.Scope.Models)}
	a.Measures = []account.Measure{readMeasure(s, fleet, measures.RestrictionFacts(s, r, a.Now))}
	return a
}

// listParts returns an incident and those that were merged into it, as far as an operator may see them.
func listParts(s *state.State, op *state.Operator, root *incident.Incident) []*incident.Incident {
	return slicesx.Filter(s.Book().Family(root.ID), func(part *incident.Incident) bool { return !s.HiddenFrom(op, part.ID) })
}

// ListModels returns the models that an incident or its corrections name.
func ListModels(s *state.State, op *state.Operator, root *incident.Incident, now time.Time) (models []string) {
	for _, part := range listParts(s, op, root) {
		models = append(models, part.Subject.Models...)
	}
	for _, r := range measures.IncidentFacts(s, root, now).Restrictions {
		models = append(models, s.Correction(r.ID).Scope.Models...)
	}
	return slicesx.Union(models)
}

// findFinding returns the first failed evaluation among the signals of some incidents, or else their first signal.
func findFinding(s *state.State, op *state.Operator, parts []*incident.Incident) *account.Finding {
	book := s.Book()
	var signals []*incident.Signal
	for _, part := range parts {
		for _, id := range part.Cases {
			signals = append(signals, slicesx.Map(book.Case(id).Signals, book.Signal)...)
		}
	}
	slices.SortStableFunc(signals, func(a, b *incident.Signal) int { return a.ObservedAt.Compare(b.ObservedAt) })
	mayTell := func(x *incident.Signal) bool {
		return x.Marking.Allows(outsider) && book.Case(x.Case).Marking.Allows(outsider) && (op == nil || book.SeesSignal(s.ReaderOf(op), x))
	}
	for _, x := range signals {
		if x.Type == signaltype.EvaluationFailed && x.Title != "" && mayTell(x) {
			return &account.Finding{At: x.ObservedAt, Type: x.Type, Result: x.Title}
		}
	}
	if len(signals) == 0 || signals[0].Type == trigger.SignalFired || !mayTell(signals[0]) {
		return nil
	}
	return &account.Finding{At: signals[0].ObservedAt, Type: signals[0].Type}
}

// readMeasure returns the measure that has these times.
func readMeasure(s *state.State, fleet *fleet.Service, times *measure.Restriction) account.Measure {
	r := s.Correction(times.ID)
	phase := r.Status(s.Last).Phase
	var dependentOrgs []string
	for _, id := range r.Held {
		dependentOrgs = append(dependentOrgs, s.Correction(id).Scope.Orgs...)
	}
	return account.Measure{
		Correction:    *s.WithoutStages(r),
		Times:         times,
		Levels:        core.ListLevels(s, r),
		Assessed:      fleet.AssessHistory(s, r),
		IsBeingLifted: phase == api.PhasePartlyRestored || phase == api.PhaseSuspended,
		DependentOrgs: dependentOrgs,
	}
}

// listServing asks the evaluator which models serve the requests for the models that were withheld or tested. It leaves out
// a model if that could reveal a correction which the operator may not see, or one of another need-to-know incident.
func listServing(s *state.State, registry *registry.Service, op *state.Operator, root *incident.Incident, a *account.Account) (all []account.Serving) {
	models := slicesx.Filter(a.Models, func(model string) bool {
		return slices.ContainsFunc(a.Measures, func(m account.Measure) bool { return m.Withholds(model) })
	})
	models = slicesx.Union(models, slicesx.Map(a.Tests, func(t account.Test) string { return t.Model }))
	if len(models) == 0 {
		return nil
	}
	catalog := registry.ModelNamesLocked().Catalog
	snapshot := preview.Snapshot(catalog, s, a.Now).ByOrg()("")
	forecast := snapshot.Forecast(catalog.Requests(correction.Scope{Models: models}), nil)
	for _, name := range models {
		isHidden := func(c effect.Active) bool {
			if !slices.Contains(c.Scope.Models, name) {
				return false
			}
			in := s.Book().Root(s.Book().IncidentOf(c.ID))
			return s.HiddenFrom(op, c.ID) || in != nil && in.ID != root.ID && in.NeedToKnow()
		}
		if catalog[name] == nil || slices.ContainsFunc(snapshot.Active, isHidden) {
			continue
		}
		if by, isServed := forecast.FindUsual(*catalog[name]); isServed {
			all = append(all, account.Serving{Model: name, By: by.Name, Version: by.Version})
		}
	}
	return all
}
