package casework

import (
	"cmp"
	"math"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/operators"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/ops"
)

// queue shows triage cases to one reader. The caller holds mu while it is used.
type queue struct {
	s      *state.State
	counts *triage.Counts
	op     *state.Operator
	reader incident.Reader
	now    time.Time
}

func (c *Service) queueRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.MeasureSignals, c.measureSignals),
		core.Handle(ops.ListCases, c.listCases),
	}
}

func (c *Service) queueFor(s *state.State, op *state.Operator) *queue {
	return &queue{s, c.Inbox.Counts, op, s.ReaderOf(op), c.RecordTime(s)}
}

// listCases lists triage cases.
func (c *Service) listCases(cl *core.Call) (api.TriageCaseList, error) {
	params := cl.Query()
	status := params.Get("status")
	exercise := params.Get("exercise")
	onlyOverdue := params.Get("overdue") == "true"
	list := api.TriageCaseList{ByStatus: map[string]int{}, Cases: []api.TriageCase{}}
	err := core.Read(c.Core, func(s *state.State) error {
		q := c.queueFor(s, cl.Op)
		b := s.Book()
		owner := operators.IDOf(s, params.Get("owner"))
		p, err := params.Page(b.CountCases(), func(i int) string { return b.CaseAt(i).ID })
		if err != nil {
			return err
		}
		var found []*incident.Case
		for i := range c.casePlaces(s, status == "open" || status == incident.CaseNew || status == incident.CaseTriaged) {
			c.YieldReadLock()
			k := b.CaseAt(i)
			fits := (status == "" || status == "open" || k.Status == status) &&
				(!params.Has("owner") || k.Owner == owner) &&
				(exercise == "" || k.Exercise == (exercise == "true")) &&
				b.SeesCase(q.reader, k) &&
				(!onlyOverdue || q.overdue(k))
			if !fits {
				continue
			}
			list.Total++
			list.ByStatus[k.Status]++
			if i < p.Below {
				found = append(found, k)
			}
		}
		if params.Get("order") == "urgent" {
			q.sortByUrgency(found)
		} else if len(found) > p.Limit {
			list.After = found[p.Limit-1].ID
		}
		for _, k := range found[:min(len(found), p.Limit)] {
			v := q.view(k, false)
			v.Outage = c.Failovers.ViewOutageOfCase(s, cl.Op, k.ID)
			list.Cases = append(list.Cases, v)
		}
		return nil
	})
	for i := range list.Cases {
		if k := &list.Cases[i]; k.IsOpen() {
			c.recommendAction(cl.R.Context(), cl.Op, k, true)
		}
	}
	return list, err
}

func (q *queue) detection(k *incident.Case) (triage.Detection, bool) {
	return q.s.Detection(k, q.now)
}

func (q *queue) overdue(k *incident.Case) bool {
	d, _ := q.detection(k)
	return d.Breached
}

// sortByUrgency sorts cases: first those that wait for an operator, then assessed ones, exercises,
// and what is done; among those by severity, then by deadline. Equal ones keep their order.
func (q *queue) sortByUrgency(cases []*incident.Case) {
	type ranked struct {
		k     *incident.Case
		group int
		due   int64
	}
	all := make([]ranked, len(cases))
	for i, k := range cases {
		r := ranked{k: k, due: math.MaxInt64}
		switch {
		case k.Status != incident.CaseNew && k.Status != incident.CaseTriaged:
			r.group = 3
		case k.Exercise:
			r.group = 2
		case k.Status == incident.CaseTriaged && len(k.Worse) == 0:
			r.group = 1
		default:
			if d, ok := q.detection(k); ok {
				r.due = d.Due.Unix()
			}
		}
		all[i] = r
	}
	slices.SortStableFunc(all, func(a, b ranked) int {
		return cmp.Or(a.group-b.group, cmp.Compare(triage.Level(a.k.Severity), triage.Level(b.k.Severity)), cmp.Compare(a.due, b.due))
	})
	for i := range all {
		cases[i] = all[i].k
	}
}

const shownSignals = 100

// view returns a triage case; whole includes its signals.
func (q *queue) view(k *incident.Case, whole bool) api.TriageCase {
	b, a := q.s.Book(), q.counts.Activity(q.s.Book(), k)
	v := api.TriageCase{ID: k.ID, Title: b.Headline(k), Status: k.Status, Severity: k.Severity, Owner: k.Owner, TLP: k.Marking.Label(), Exercise: k.Exercise, Incident: k.Incident, Closing: k.Closing,
		OpenedAt: k.OpenedAt, OpenedBy: k.OpenedBy, ChangedAt: k.ChangedAt, ClosedAt: k.ClosedAt, Worse: len(k.Worse) > 0,
		Count: int(a.Signals), Repeats: int(a.Repeats), Logged: a.Logged, FirstAt: a.First, LastAt: a.Last, Quiet: a.Quiet(q.now), LookedAt: k.LookedAt}
	v.Problem = viewProblem(q.s, q.op, k.ID)
	if k.Marking != nil {
		v.Need = k.Marking.Need
	}
	if bundle := q.s.Bundles.FindByCase(k.ID); bundle != nil {
		v.Bundle, v.BundleRevoked = bundle.ID, bundle.Revoked
	}
	if k.Key != (incident.Key{}) {
		v.Key = &api.CaseKey{Group: k.Key.Group, Type: k.Key.Type, Source: k.Key.Source, Models: k.Key.Models(), Overflow: k.Key.Overflow}
	}
	if b.SeesCase(q.reader, b.Case(k.Of)) {
		v.Of = k.Of
	}
	if b.SeesCase(q.reader, b.Case(k.Follows)) {
		v.Follows = k.Follows
	}
	if d, ok := q.detection(k); ok {
		v.Detection = &api.Detection{Threat: d.Threat, Within: d.Within, Due: d.Due, TookMS: d.Took.Milliseconds(), Breached: d.Breached}
	}
	if m := q.s.Triage().Muting(q.counts, k, q.now); m != nil {
		v.Mute = m.ID
	}
	var first *incident.Signal
	for _, id := range slices.Backward(k.Signals) {
		x := b.Signal(id)
		if !b.SeesSignal(q.reader, x) {
			v.Count, v.Repeats = v.Count-int(x.Weight), v.Repeats-(q.counts.Current(x).Count-1)
			continue
		}
		first, v.LastSignal = x, cmp.Or(v.LastSignal, id)
		if whole && len(v.Signals) < shownSignals {
			v.Signals = append(v.Signals, viewSignal(q.s, q.reader, q.counts.Current(x)))
		}
	}
	if first != nil && v.Key != nil {
		v.Key.BuiltIn = defaultcase.IsCopy(first.By, first.Dedup) || defaultcase.IsBypass(first.By, first.Type)
	}
	if first != nil && !k.Exercise {
		v.Precision = &api.SourcePrecision{Source: first.Source, Type: first.Type, Rating: q.s.Triage().Precision(triage.Kind{Source: first.Source, Type: first.Type})}
	}
	return v
}

// measureSignals returns how often signals of each source were right.
func (c *Service) measureSignals(cl *core.Call) (api.SignalOutcomes, error) {
	var list api.SignalOutcomes
	var logged map[triage.Kind]triage.Tally
	var others map[triage.Kind]incident.Rating
	c.View(func(s *state.State) {
		b := s.Book()
		r := s.ReaderOf(cl.Op)
		list.Outcomes = b.Outcomes(func(k *incident.Case) bool {
			c.YieldReadLock()
			return b.SeesCase(r, k)
		})
		list.Tasks = DetectorTasks(s)
		logged = map[triage.Kind]triage.Tally{}
		for _, id := range c.Inbox.Counts.Cases() {
			// The log counts by case, so only cases of one source and type say whose signals they are.
			if kinds := s.Triage().Kinds(id); len(kinds) == 1 && b.SeesCase(r, b.Case(id)) {
				sum := logged[kinds[0]]
				t := c.Inbox.Counts.Of(id)
				logged[kinds[0]] = triage.Tally{Signals: sum.Signals + t.Signals, Repeats: sum.Repeats + t.Repeats}
			}
		}
		others = s.Triage().Precisions()
	})
	for i := range list.Outcomes {
		o := &list.Outcomes[i]
		kind := triage.Kind{Source: o.Source, Type: o.Type}
		o.Signals += int(logged[kind].Signals)
		o.Repeats += int(logged[kind].Repeats)
		delete(others, kind)
	}
	for kind, rating := range others { // detectors of gateways, which are judged by the cases of triggers
		precision := float64(rating.Right) / float64(rating.Judged)
		list.Outcomes = append(list.Outcomes, incident.Outcome{Source: kind.Source, Type: kind.Type, Cases: rating.Judged, Rating: rating, Precision: &precision})
	}
	slices.SortFunc(list.Outcomes, func(a, b incident.Outcome) int {
		return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Type, b.Type))
	})
	return list, nil
}

// DetectorTasks returns the open tasks about sources that are mostly wrong.
func DetectorTasks(s *state.State) []api.DetectorTask {
	out := []api.DetectorTask{}
	for _, t := range s.Triage().Tasks() {
		out = append(out, api.DetectorTask{Source: t.Of.Source, Type: t.Of.Type, Rating: t.Rating, Team: t.Team, At: t.At})
	}
	return out
}
