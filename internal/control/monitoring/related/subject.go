package related

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/monitoring/subjects"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/order"
	"andon/plan"
	"andon/signaltype"
)

// subject is what a question is about, in the terms of gateways.
type subject struct {
	asks      []order.TraitsAsk // the first that finds a caller counts
	traits    []order.Trait     // known without them
	requests  []string          // that it names, even if the search starts from its callers
	reported  []string          // those of them that public reports name
	block     string            // the correction, if it blocks callers: these are left out of the answer
	blockedAt time.Time
	ended     bool // it is a correction that is not in force
	partial   bool // and it does not name its callers
	found     int  // callers that gateways know
}

const likeWhat = "a request (r-…), a signal (g-… or s-…), a case (t-…), an incident (i-…), a correction (c-…), an API key (k-…) or a user's pseudonym (~…)"

func unknown(what, id string) error {
	return api.NewProblem("not_found", incident.DescribeMissing(what, id))
}

// resolve returns what an id stands for, as far as an operator may see it.
func (c *Service) resolve(ctx context.Context, op *state.Operator, id string) (subject, error) {
	var n named
	kind, _, _ := strings.Cut(id, "-")
	switch {
	case id == "":
		return subject{}, nil
	case correction.IsPseudonym(id):
		n.add(&incident.Subject{Users: []string{id}}, "", "")
	case kind == "r":
		n.requests = []string{id}
	case kind == "k":
		n.add(&incident.Subject{Keys: []string{id}}, "", "")
	case kind == "c":
		return core.ReadPair(c.Core, func(s *state.State) (subject, error) {
			r := s.Correction(id)
			if r == nil {
				return subject{}, unknown("correction", id)
			}
			if r.Status(c.EarliestNow()).Active() {
				return ofCorrection(r), nil
			}
			return ofEnded(r), nil
		})
	case kind == "g":
		r, err := c.signals.Get(id)
		if err != nil {
			return subject{}, err
		}
		if r == nil || !c.sees(op)(r) {
			return subject{}, unknown("signal", id)
		}
		n.addObservation(r.Type, &r.Subject, r.Source, r.Request)
		n.addExamples(r.Type, r.Data)
	case kind == "s", kind == "t", kind == "i":
		if err := c.addRecord(ctx, op, id, &n); err != nil {
			return subject{}, err
		}
	default:
		return subject{}, api.BadField("like", "Cannot search for callers related to "+strconv.Quote(api.Short(id))+". Pass the ID of "+likeWhat+".")
	}
	about := n.subject(kind == "t" || kind == "i")
	if len(about.asks)+len(about.traits) == 0 {
		return about, c.addNextStep(ctx, api.BadField("like", "Cannot search for related callers, because "+id+" names no request, user, API key, organization or filter to compare them with."), op, id)
	}
	return about, nil
}

// addRecord adds whom a signal, a case or an incident names, including the requests in its public reports.
func (c *Service) addRecord(ctx context.Context, op *state.Operator, id string, n *named) error {
	more, err := c.inLedger(op, id, n)
	if err != nil {
		return err
	}
	for _, signal := range n.campaigns[:min(len(n.campaigns), mostFilters)] {
		original, err := c.signals.Get(signal)
		if err != nil {
			return err
		}
		if original != nil && c.sees(op)(original) {
			n.addExamples(original.Type, original.Data)
		}
	}
	requests, err := subjects.ReadReportedRequests(ctx, c.Core, op, id)
	if err != nil {
		return err
	}
	for _, request := range requests {
		put(&n.requests, request)
	}
	n.reported = requests
	for _, f := range more {
		if err := c.inLog(ctx, op, f, n); err != nil {
			return err
		}
	}
	return c.addPromptSubjects(ctx, op, id, n)
}

// addPromptSubjects makes the search start from a case's or an incident's prompt, if it is about one. The callers that
// it also names may only share an API key with the senders.
func (c *Service) addPromptSubjects(ctx context.Context, op *state.Operator, id string, n *named) error {
	all, err := subjects.Reader{Core: c.Core, Signals: c.signals}.List(ctx, id)
	if err != nil {
		return err
	}
	c.View(func(s *state.State) {
		if !subjects.AreVisible(s, op, id) {
			return
		}
		for _, about := range all {
			for _, request := range slices.Concat(about.Requests, about.Reported) {
				put(&n.requests, request)
				n.isPrompt = true
			}
		}
	})
	return nil
}

// ofCorrection returns the calls that a filter has matched, or the callers that another correction
// reaches.
func ofCorrection(r *state.Record) subject {
	if r.Params.Filter != nil {
		return subject{traits: []order.Trait{{Kind: order.TraitFilter, Value: r.ID}}}
	}
	about := subject{asks: []order.TraitsAsk{{Correction: r.ID}}}
	if blocksCallers(&r.Correction) {
		about.block, about.blockedAt, about.asks[0].Before = r.ID, r.Created(), r.Created()
	}
	return about
}

// ofEnded is ofCorrection for one that is not in force. Gateways then know only those of its callers who
// were not served since, so its scope is asked first, if that names them.
func ofEnded(r *state.Record) subject {
	about := ofCorrection(r)
	if len(about.asks) == 0 {
		return about
	}
	n := named{blockedAt: about.blockedAt}
	if r.Action() != correction.ActionAllowOnly && !selects(&r.Scope) {
		n.add(&incident.Subject{Orgs: r.Scope.Orgs, Users: r.Scope.Users, Keys: r.Scope.Keys}, "", "")
	}
	byName := n.subject(true).asks
	about.asks, about.ended, about.partial = append(byName, about.asks...), true, len(byName) == 0
	return about
}

// addAffected adds the callers whose recorded calls a correction has affected to a subject that is
// partial, and reports whether there are more.
func (c *Service) addAffected(ctx context.Context, q *question, about *subject) (more bool, err error) {
	callers, more, err := c.traffic.Callers(ctx, order.RequestsAsk{Correction: q.like, Since: q.since})
	for _, k := range callers {
		if k.Key != "" || k.User != "" { // else it would stand for all callers of the org
			put(&about.asks[0].Callers, order.CallerRef{Org: k.Org, Key: k.Key, User: order.Pseudonym(k.User)})
		}
	}
	return more, err
}

// named collects whom signals and incidents name.
type named struct {
	requests  []string
	reported  []string // the requests of public reports
	callers   []order.CallerRef
	orgs      []order.CallerRef
	filters   []order.Trait
	reaching  []string // corrections that choose their callers by a list or a condition
	campaigns []string // signals of the log that list more requests than their copies in the ledger

	isPrompt  bool      // The requests are examples of the subject's prompt.
	blockedAt time.Time // when the latest block of callers was made
}

func put[T comparable](list *[]T, v T) {
	if len(*list) < order.MaxLikeSubjects && !slices.Contains(*list, v) {
		*list = append(*list, v)
	}
}

func (n *named) add(s *incident.Subject, source, request string) {
	if request != "" {
		put(&n.requests, request)
	}
	if id, ok := strings.CutPrefix(source, "filter:"); ok {
		put(&n.filters, order.Trait{Kind: order.TraitFilter, Value: id})
	}
	for _, user := range s.Users {
		put(&n.callers, order.CallerRef{Org: only(s.Orgs), User: user})
	}
	if len(s.Users) == 0 { // else the key is that of their application
		for _, key := range s.Keys {
			put(&n.callers, order.CallerRef{Key: key})
		}
	}
	for _, org := range s.Orgs {
		put(&n.orgs, order.CallerRef{Org: org})
	}
}

// addObservation adds whom a signal names. If a built-in check names a request, the key's other users are not meant.
func (n *named) addObservation(kind string, s *incident.Subject, source, request string) {
	if request != "" && len(s.Users) == 0 && defaultcase.Covers(kind, source) {
		s = new(incident.Subject)
	}
	n.add(s, source, request)
}

// addExamples adds the requests that a campaign's signal lists, so that a search finds their users however common the
// campaign's text has become.
func (n *named) addExamples(kind string, data []byte) {
	for _, request := range defaultcase.ListExamples(kind, data) {
		put(&n.requests, request)
	}
}

// subject returns the narrowest of what was named, and the wider in case gateways no longer know
// it. Unless a case or an incident is about a prompt, it is about callers rather than about single requests.
func (n *named) subject(several bool) subject {
	about := subject{traits: n.filters, requests: n.requests, reported: n.reported}
	if len(n.requests) > 0 && (n.isPrompt || !several || len(n.callers) == 0) {
		about.asks = append(about.asks, order.TraitsAsk{Requests: n.requests})
	}
	if len(n.callers) > 0 {
		about.asks = append(about.asks, order.TraitsAsk{Callers: n.callers})
	}
	for _, id := range slices.Backward(n.reaching[max(0, len(n.reaching)-mostFilters):]) {
		about.asks = append(about.asks, order.TraitsAsk{Correction: id})
	}
	if len(about.asks) == 0 && len(n.orgs) > 0 {
		about.asks = append(about.asks, order.TraitsAsk{Callers: n.orgs})
	}
	for i := range about.asks {
		about.asks[i].Before = n.blockedAt
	}
	return about
}

// lookBack is how long before an incident was opened the signals of gateways may belong to it.
const lookBack = time.Hour

// inLedger adds whom a signal, case or incident of the ledger names, and returns which signals of
// the log belong to it.
func (c *Service) inLedger(op *state.Operator, id string, n *named) ([]signallog.Filter, error) {
	return core.ReadPair(c.Core, func(s *state.State) ([]signallog.Filter, error) {
		l := lookup{book: s.Book(), correction: s.Correction, reader: s.ReaderOf(op), named: n}
		l.listTriggers = func(in *incident.Incident) []*plan.Trigger { return listFiredTriggers(s, in) }
		what, add := "incident", l.addIncident
		switch id[0] {
		case 's':
			what, add = "signal", l.addSignal
		case 't':
			what, add = "case", l.addCase
		}
		if !add(id) {
			return nil, unknown(what, id)
		}
		return l.filters[:min(len(l.filters), mostFilters)], nil
	})
}

// lookup collects whom the ledger names, as far as a reader may see it. Its methods that return a
// bool report whether the id exists and the reader may see it.
type lookup struct {
	book       *incident.Book
	correction func(id string) *state.Record
	reader     incident.Reader

	listTriggers func(*incident.Incident) []*plan.Trigger // that have fired for it

	named   *named
	filters []signallog.Filter // the signals of the log that belong to what was added
}

func (l *lookup) addSignal(id string) bool {
	s := l.book.Signal(id)
	if s == nil || !l.book.SeesSignal(l.reader, s) {
		return false
	}
	l.named.addObservation(s.Type, &s.Subject, s.Source, s.Request)
	if s.Type == signaltype.TrafficDeclined && defaultcase.IsCopy(s.By, s.Dedup) {
		put(&l.named.campaigns, s.Dedup)
	}
	return true
}

func (l *lookup) addCase(id string) bool {
	k := l.book.Case(id)
	if k == nil || !l.book.SeesCase(l.reader, k) {
		return false
	}
	for _, signal := range slices.Backward(k.Signals) {
		l.addSignal(signal)
	}
	l.filters = append(l.filters, signallog.Filter{Case: k.ID, Since: k.OpenedAt})
	return true
}

// addIncident adds all incidents of an incident's family, with their cases and corrections.
func (l *lookup) addIncident(id string) bool {
	root := l.book.Root(id)
	if root == nil || !l.book.Sees(l.reader, root) || !l.book.Sees(l.reader, l.book.Incident(id)) {
		return false
	}
	for _, in := range l.book.Family(root.ID) {
		if !l.book.Sees(l.reader, in) {
			continue
		}
		l.named.add(&in.Subject, "", "")
		for _, k := range in.Cases {
			l.addCase(k)
		}
		for _, link := range in.Corrections {
			l.addCorrection(link.ID)
		}
	}
	if len(l.named.callers) == 0 {
		l.addCountedSignals(root)
	}
	return true
}

// addCountedSignals adds the signals that the triggers of an incident have counted. A trigger that counts by model
// names no caller itself.
func (l *lookup) addCountedSignals(in *incident.Incident) {
	for _, counted := range l.listTriggers(in) {
		if counted.Signal != signaltype.FilterMatched && counted.Signal != signaltype.ProviderRefused {
			continue
		}
		for _, model := range in.Subject.Models {
			l.filters = append(l.filters, signallog.Filter{
				Types:  []string{counted.Signal},
				Source: counted.Where["source"],
				Model:  model,
				Org:    only(in.Subject.Orgs),
				Since:  in.OpenedAt.Add(-lookBack),
				Until:  in.ClosedAt,
			})
		}
	}
}

// listFiredTriggers returns the triggers of the active plan that have fired for an incident.
func listFiredTriggers(s *state.State, in *incident.Incident) (triggers []*plan.Trigger) {
	for _, fired := range s.Triggers.All() {
		if s.Book().Root(fired.Incident) != in {
			continue
		}
		if t := s.Plan.Current.Trigger(fired.Trigger); t != nil {
			triggers = slicesx.AppendUnique(triggers, t)
		}
	}
	return triggers
}

// addCorrection adds a correction's filter, or else the callers that it restricts.
func (l *lookup) addCorrection(id string) {
	r := l.correction(id)
	if r != nil && blocksCallers(&r.Correction) && r.Created().After(l.named.blockedAt) {
		l.named.blockedAt = r.Created()
	}
	switch {
	case r == nil:
	case r.Params.Filter != nil:
		l.named.add(&incident.Subject{}, "filter:"+r.ID, "")
	case r.Action() == correction.ActionAllowOnly:
	case len(r.Scope.Users)+len(r.Scope.Keys) == 0 && selects(&r.Scope): // its orgs have other callers, too
		put(&l.named.reaching, r.ID)
	default:
		l.named.add(&incident.Subject{Orgs: r.Scope.Orgs, Users: r.Scope.Users, Keys: r.Scope.Keys}, "", "")
	}
}

// selects reports whether a scope chooses callers by something other than their names.
func selects(s *correction.Scope) bool {
	const names = correction.DimOrgs | correction.DimUsers | correction.DimKeys
	return s.Has(correction.CallerDims&^names) || s.When != ""
}

// mostFilters bounds how often the signal log is read for one question.
const mostFilters = 16

// inLog adds whom the latest signals of the log name.
func (c *Service) inLog(ctx context.Context, op *state.Operator, f signallog.Filter, n *named) error {
	f.Keep = c.sees(op)
	records, err := c.signals.List(ctx, f, 5*order.MaxLikeSubjects)
	for i := range records {
		n.addObservation(records[i].Type, &records[i].Subject, records[i].Source, records[i].Request)
		n.addExamples(records[i].Type, records[i].Data)
	}
	return err
}

// sees returns whether an operator may see a signal of the log.
func (c *Service) sees(op *state.Operator) func(*signallog.Record) bool {
	return core.Read(c.Core, func(s *state.State) func(*signallog.Record) bool {
		reader := s.ReaderOf(op)
		return func(r *signallog.Record) bool { return r.Marking == nil || r.Marking.Allows(reader) }
	})
}
