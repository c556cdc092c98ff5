package casework

import (
	"cmp"
	"encoding/json/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
	"andon/ledger"
)

// signalQuery selects signals of the ledger and of the signal log.
type signalQuery struct {
	kind, source, inCase, model, org, user, key, exercise string
	since, until                                          time.Time // of arrival
	belowLedger                                           int       // number below which the page begins; 0: any
	belowLogged                                           uint64
}

func (c *Service) signalRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListSignals, c.listSignals),
		core.Handle(ops.GetSignal, c.getSignal),
	}
}

func (q *signalQuery) exercises(is bool) bool {
	return q.exercise == "" || is == (q.exercise == "true")
}

func (q *signalQuery) selects(x *incident.Signal) bool {
	is := func(want, got string) bool { return want == "" || want == got }
	has := func(want string, got []string) bool { return want == "" || slices.Contains(got, want) }
	return is(q.kind, x.Type) && is(q.source, x.Source) && is(q.inCase, x.Case) && q.exercises(x.Exercise) && x.LastAt.After(q.since) &&
		(q.inCase != "" || !defaultcase.IsCopy(x.By, x.Dedup)) &&
		has(q.model, x.Subject.Models) && has(q.org, x.Subject.Orgs) && namesUser(x.Subject.Users, q.user) && has(q.key, x.Subject.Keys)
}

// readSignalQuery reads the query. Its after is a signal's id, or one of each kind: "s-7,g-40". With
// only one, the signals of the other kind go on from its time.
func (c *Service) readSignalQuery(query core.Query) (q signalQuery, err error) {
	q = signalQuery{kind: query.Get("type"), source: query.Get("source"), inCase: query.Get("case"), org: query.Get("org"), user: query.Get("user"), key: query.Get("key"), exercise: query.Get("exercise")}
	q.user = c.registry.Pseudonymizer().User(q.user)
	if model := query.Get("model"); model != "" {
		q.model = c.registry.ModelNames().ModelMeant(model)
	}
	if q.since, err = query.Time("since"); err != nil || query.Get("after") == "" {
		return q, err
	}
	for id := range strings.SplitSeq(query.Get("after"), ",") {
		if n, logged := signallog.ParseID(id); logged {
			q.belowLogged = n
		} else if q.belowLedger = incident.Number(id); q.belowLedger == 0 {
			return q, core.BadQuery("after", strconv.Quote(api.Short(id))+" is not a valid page cursor. Use the \"after\" value from the previous page.")
		}
	}
	var last *signallog.Record
	if q.belowLedger == 0 {
		last, err = c.Inbox.store.Get(query.Get("after"))
	}
	c.View(func(s *state.State) {
		b := s.Book()
		if x := b.Signal(query.Get("after")); x != nil {
			q.until = x.At.Add(-time.Nanosecond)
		} else if i := b.SearchSignals(func(x *incident.Signal) bool { return last != nil && !x.At.Before(last.At) }); i < b.CountSignals() {
			q.belowLedger = incident.Number(b.SignalAt(i).ID)
		}
	})
	return q, err
}

// listSignals lists the signals of the ledger and of the signal log together, newest first.
func (c *Service) listSignals(cl *core.Call) (api.SignalList, error) {
	q, err := c.readSignalQuery(cl.Query())
	if err != nil {
		return api.SignalList{}, err
	}
	logged, rest, err := c.searchLogged(cl.R.Context(), cl.Op, &q)
	if err != nil {
		return api.SignalList{}, err
	}
	limit := cl.Query().Number("limit", 50)
	list := api.SignalList{Signals: []api.Signal{}, Total: len(logged), AtLeast: rest > 0 || q.belowLogged > 0, LogSince: c.Inbox.store.Since()}
	var entries []api.Signal // one more than fits
	var below int
	c.View(func(s *state.State) {
		b := s.Book()
		r := s.ReaderOf(cl.Op)
		below = cmp.Or(q.belowLedger, incident.Number(b.NextSignal()))
		for i := range countDown(b.CountSignals()) {
			c.YieldReadLock()
			x := b.SignalAt(i)
			if !q.selects(x) || !b.SeesSignal(r, x) {
				continue
			}
			list.Total++
			if len(entries) <= limit && incident.Number(x.ID) < below {
				entries = append(entries, viewSignal(s, r, c.Inbox.Counts.Current(x)))
			}
		}
	})
	belowLogged := q.belowLogged
	if len(logged) > 0 {
		belowLogged = logged[0].N + 1
	}
	for len(list.Signals) < limit && len(entries)+len(logged) > 0 {
		if len(logged) > 0 && (len(entries) == 0 || !entries[0].At.After(logged[0].At)) {
			list.Signals = append(list.Signals, c.viewLogged(cl.Op, &logged[0], false))
			belowLogged = logged[0].N
			logged = logged[1:]
		} else {
			list.Signals = append(list.Signals, entries[0])
			below = incident.Number(entries[0].ID)
			entries = entries[1:]
		}
	}
	if len(logged) == 0 && rest > 0 {
		belowLogged = rest
	}
	if len(entries)+len(logged) > 0 || rest > 0 {
		list.After = "s-" + strconv.Itoa(below)
		if belowLogged > 0 {
			list.After += "," + (&signallog.Record{N: belowLogged}).ID()
		}
	}
	return list, c.addBypassData(cl.R.Context(), list.Signals)
}

// readLoggedSignal returns a signal of the signal log.
func (c *Service) readLoggedSignal(cl *core.Call, id string) (api.Signal, error) {
	r, err := c.Inbox.store.Get(id)
	if err != nil {
		return api.Signal{}, err
	}
	if r == nil || !c.seesLogged(cl.Op)(r) {
		return api.Signal{}, api.NewProblem("not_found", "There is no signal "+strconv.Quote(id)+". The signal log only goes back to "+c.Inbox.store.Since().Format(time.RFC3339)+".")
	}
	return c.viewLogged(cl.Op, r, true), nil
}

// getSignal returns a signal with its text and data, which are read from the ledger.
func (c *Service) getSignal(cl *core.Call) (api.Signal, error) {
	id := cl.R.PathValue("id")
	if _, isLogged := signallog.ParseID(id); isLogged {
		return c.readLoggedSignal(cl, id)
	}
	v, err := core.ReadPair(c.Core, func(s *state.State) (api.Signal, error) {
		signal, err := seenSignal(s, cl.Op, id)
		if err != nil {
			return api.Signal{}, err
		}
		v := viewSignal(s, s.ReaderOf(cl.Op), c.Inbox.Counts.Current(signal))
		v.Personal = signal.Texts
		return v, nil
	})
	if err != nil {
		return api.Signal{}, err
	}
	var received incident.SignalReceived
	err = c.Cfg.Log.Read(cl.R.Context(), v.Entry, v.Entry+1, func(e ledger.Entry) error {
		return json.Unmarshal(e.Body, &received)
	})
	if err != nil {
		return api.Signal{}, err
	}
	v.Text = received.Text
	v.Data = received.Data
	v.Amounts = received.Amounts
	if commitment := received.Erasable.Commitment; commitment != "" {
		v.Text, v.Erased, err = c.Personal(cl.R.Context(), commitment)
	}
	return v, err
}
