package console

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/order"
)

func modelRoutes() []route {
	return []route{
		{"GET /models", (*visit).models},
		{"GET /quality", (*visit).showQuality},
		{"GET /sources", (*visit).showSources},
		{"GET /models/{name}", (*visit).model},
		{"POST /models/{name}/retry", (*visit).retryModel},
	}
}

const modelsPerPage = 40

// modelRow is a model with its active corrections.
type modelRow struct {
	api.Model
	By      api.RestrictedModel
	UsedBy  []string      // the systems that depend on it, according to the plan
	Traffic *modelTraffic // nil if it is unknown
}

// IfDisconnected says what a gateway without a lease does with the model's requests.
func (r modelRow) IfDisconnected() string {
	return cmp.Or(map[string]string{"hold": "Keeps serving", "refuse": "Refuses requests", "fallback": "Uses the fallback", "mixed": "Varies by gateway"}[r.OnStale], "Unknown")
}

// describeStop returns "Stopped" if a listed correction stops all new requests to the model, and
// "Stop active" if one stops a part of them. A stop of certain callers gets no label, unless gateways cannot enforce it.
func describeStop(m api.RestrictedModel) (label string) {
	for i := range m.Corrections {
		switch c := &m.Corrections[i]; {
		case c.Level() < 1 || c.CurrentStatus.Phase == api.PhaseSuspended:
		case c.Level() > 1 && c.CoversWholeModels() && c.Effect.Enforcing >= c.Effect.Desired && !c.Assessment.HasFailed():
			if !c.IsFailover() {
				return "Stopped"
			}
			label = cmp.Or(label, "Failed over")
		case c.Unenforced:
			label = cmp.Or(label, "Stop not enforced")
		case c.Effect.Limited > 0, c.Assessment.HasFailed():
			label = "Stop partly enforced"
		case c.Scope.HasOnly(correction.DimModels):
			label = "Stop active"
		}
	}
	return label
}

// modelTraffic sums up a model's requests in the last hour.
type modelTraffic struct {
	Chart                     *timeChart
	Requests, Refused, Failed int64
	Failing                   bool // one in twenty of the latest requests has failed
}

func summarizeModel(t api.Traffic, name string) *modelTraffic {
	t.Models = slicesx.Filter(t.Models, func(m order.ModelTraffic) bool { return m.Model == name })
	if len(t.Models) == 0 && len(t.Missing) > 0 {
		return nil
	}
	requests, failed := everyOutcome.countBySlot(&t), failedGroup.countBySlot(&t)
	slot := time.Duration(t.Slot) * time.Second
	m := &modelTraffic{Requests: everyOutcome.count(&t), Refused: refusedGroup.count(&t), Failed: failedGroup.count(&t)}
	finished := max(0, len(requests)-1) // the current slot would look like a drop in traffic
	m.Chart = newLineChart("Requests per "+nameSlot(slot), t.Since, slot, abbreviateCount, nil, chartSeries{Values: requests[:finished]})
	for i := max(0, finished-1); i < len(requests); i++ {
		m.Failing = m.Failing || failed[i] > 0 && 20*failed[i] >= requests[i]
	}
	return m
}

// pageByName returns the rows from the one that the parameter "from" names, and the name of the row after them.
func pageByName[T any](v *visit, all []T, size int, name func(T) string) (rows []T, next string, err error) {
	if from := v.r.URL.Query().Get("from"); from != "" {
		start := slices.IndexFunc(all, func(row T) bool { return name(row) == from })
		if start < 0 {
			return nil, "", problem("not_found", "The list does not contain "+strconv.Quote(api.Short(from))+". Start again from its first page.")
		}
		all = all[start:]
	}
	if len(all) > size {
		return all[:size], name(all[size]), nil
	}
	return all, "", nil
}

// restrictions returns the active corrections, by model: at most limit of each, and only those of one
// model unless that is empty.
func (v *visit) restrictions(model string, limit int) (map[string]api.RestrictedModel, error) {
	request := ops.Call(ops.ListRestrictedModels).With("limit", strconv.Itoa(limit)).With("model", model)
	list, err := fetch(v, request)
	by := map[string]api.RestrictedModel{}
	for _, m := range list.Models {
		by[m.Model] = m
	}
	return by, err
}

// dependants returns the names of the systems that depend on each model, by the plan in force.
func dependants(v *visit) (map[string][]string, error) {
	inForce, err := fetch(v, ops.Call(ops.GetPlan))
	if p := (*client.Problem)(nil); errors.As(err, &p) && p.Code == "no_plan" {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	by := map[string][]string{}
	for _, d := range inForce.Plan.Dependants {
		for _, model := range d.Models {
			by[model] = append(by[model], d.Name)
		}
	}
	return by, nil
}

type modelsData struct {
	Models            []modelRow
	Total, Restricted int
	Next              string // the first model of the next page
	Unavailable       string // why there is no traffic
	Missing           []api.MissingRecord
}

func (v *visit) models() error {
	awaitTraffic := startReading(v, ops.Call(ops.GetTraffic).With("slot", "120").With("max_age", "9"))
	list, err := fetch(v, ops.Call(ops.ListModels))
	if err != nil {
		return err
	}
	by, err := v.restrictions("", 1)
	if err != nil {
		return err
	}
	shown, next, err := pageByName(v, list.Models, modelsPerPage, func(m api.Model) string { return m.Name })
	if err != nil {
		return err
	}
	usedBy, err := dependants(v)
	if err != nil {
		return err
	}
	d := &modelsData{Total: len(list.Models), Restricted: len(by), Next: next}
	t, err := awaitTraffic()
	if err != nil {
		d.Unavailable = explainUnavailable(err)
	} else {
		d.Missing = t.Missing
	}
	for _, m := range shown {
		r := modelRow{Model: m, By: by[m.Name], UsedBy: usedBy[m.Name]}
		if t != nil {
			r.Traffic = summarizeModel(*t, m.Name)
		}
		d.Models = append(d.Models, r)
	}
	return v.show("models", "models", "Models", d)
}

type modelData struct {
	modelRow
	Others      []string // versions to which it can be rolled back
	Card        *trafficCard
	Counts      []outcomeCount
	Unserved    *api.RequestList // the latest requests that were not served
	Unavailable string           // why Unserved is nil
}

// UnservedRows returns those requests with their causes.
func (d *modelData) UnservedRows() []requestRow {
	return slicesx.Map(d.Unserved.Requests, func(r order.RecordedRequest) requestRow {
		return requestRow{RecordedRequest: r, Why: why(&r, d.Unserved.Corrections)}
	})
}

// OwnFallbacks says which of the active stops do not use the model's fallback.
func (d *modelData) OwnFallbacks() (out []string) {
	for i := range d.By.Corrections {
		switch c := &d.By.Corrections[i]; {
		case c.Level() < 1 || c.Fallback == "" || c.Fallback == cmp.Or(d.Fallback, correction.NoFallback) || c.CurrentStatus.Phase == api.PhaseSuspended:
		case c.Fallback == correction.NoFallback:
			out = append(out, c.ID+" refuses requests instead of using the fallback.")
		default:
			out = append(out, c.ID+" sends requests to "+c.Fallback+".")
		}
	}
	return out
}

// outcomeCount is how many requests ended in one way.
type outcomeCount struct {
	requestOutcome
	N int64
}

// model shows one model with its traffic.
func (v *visit) model() error {
	name := v.r.PathValue("name")
	list, err := fetch(v, ops.Call(ops.ListModels))
	if err != nil {
		return err
	}
	at := slices.IndexFunc(list.Models, func(m api.Model) bool { return m.Name == name })
	if at < 0 {
		return problem("not_found", "No model is called "+strconv.Quote(api.Short(name))+".")
	}
	by, err := v.restrictions(name, 20)
	if err != nil {
		return err
	}
	usedBy, err := dependants(v)
	if err != nil {
		return err
	}
	d := &modelData{Model: list.Models[at], By: by[name], UsedBy: usedBy[name]}
	for _, version := range d.Versions {
		if version != d.Version && !slices.Contains(d.Others, version) {
			d.Others = append(d.Others, version)
		}
	}
	slices.Sort(d.Others)
	if d.Card, err = v.readTrafficCard(name, d.By.Corrections); err != nil {
		return err
	}
	if t := d.Card.traffic; t != nil {
		for _, outcome := range requestOutcomes {
			if !slices.Contains(order.Outcomes, outcome.Value) {
				continue
			}
			if n := (outcomeGroup{outcomes: []string{outcome.Value}}).count(t); n > 0 {
				d.Counts = append(d.Counts, outcomeCount{outcome, n})
			}
		}
		query := url.Values{"since": {d.Card.start.Format(time.RFC3339)}, "model": {name}, "outcome": {"not_served"}, "limit": {"10"}, "brief": {"true"}}
		awaitUnserved := startReading(v, ops.Call(ops.ListRequests).WithQuery(query).With("budget", memoryOnly))
		d.Unserved, err = awaitUnserved()
		if err != nil {
			d.Unavailable = explainUnavailable(err)
		}
	}
	return v.show("model", "models", name, d)
}

// NameOutage returns the badge of a model that has an outage.
func (r modelRow) NameOutage() string {
	if r.Outage.Cause == order.CauseWithdrawn {
		return "Withdrawn"
	}
	return "Failing"
}

// FailoverCause says why the model has failed over.
func (r modelRow) FailoverCause() string { return order.DescribeCause(r.Failover.Cause) }

// retryModel ends a model's failover.
func (v *visit) retryModel() error {
	name := v.r.PathValue("name")
	if _, err := send(v, ops.Call(ops.RetryModel, name)); err != nil {
		return err
	}
	return v.goTo(linkToModel(name))
}
