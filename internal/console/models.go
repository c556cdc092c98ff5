package console

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/correction"
	"andon/internal/lib/words"
	"andon/order"
)

// modelRow is a model with the corrections in force that reach it, and its traffic.
type modelRow struct {
	api.Model
	By      api.RestrictedModel
	UsedBy  []string    // the systems that depend on it, by the plan
	Traffic *trafficRow // nil if the reader may not see it
}

// IfCutOff says what a gateway without a lease does with the model's calls.
func (r modelRow) IfCutOff() string {
	return cmp.Or(map[string]string{"hold": "goes on", "refuse": "refuses", "fallback": "uses the fallback", "mixed": "gateways differ"}[r.OnStale], "not known")
}

// trafficRow is what became of the requests for a model in the last hour.
type trafficRow struct {
	Name               string
	Chart              *chart
	Served, Restricted int64 // within the last minute
	Failed             int64
}

// Failing reports whether so many requests fail that an operator has to look: one in twenty.
func (r *trafficRow) Failing() bool { return r.Failed > 0 && 20*r.Failed >= r.Served+r.Failed }

// hour is the traffic of the last hour in slots of two minutes, and that of the last minute in short
// slots. Short ones for the whole hour would be twelve times as many numbers from every gateway.
type hour struct {
	*api.Traffic
	minute *api.Traffic
	now    time.Time
}

// chartAge is how many seconds old the counts of a small chart may be. A chart leaves out the last slot,
// which is the only one that still changes.
const chartAge = "60"

// lastHour returns the traffic of the last hour; nil if the reader may not see it.
func lastHour(v *visit) (h *hour, err error) {
	h = &hour{now: v.Now()}
	if h.Traffic, err = get[*api.Traffic](v, "/traffic?slot=120&max_age="+chartAge); err == nil {
		h.minute, err = get[*api.Traffic](v, "/traffic?since="+h.now.Add(-70*time.Second).UTC().Format(time.RFC3339))
	}
	if p := (*client.Problem)(nil); errors.As(err, &p) && p.Status == http.StatusForbidden {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	for _, m := range h.minute.Models { // whose first requests are newer than the counts of the hour
		if of(h.Traffic, m.Model).Sum() == 0 {
			h.Models = append(h.Models, order.ModelTraffic{Model: m.Model})
		}
	}
	for _, m := range h.minute.Missing {
		if !slices.ContainsFunc(h.Missing, func(known api.MissingRecord) bool { return known.Gateway == m.Gateway }) {
			h.Missing = append(h.Missing, m)
		}
	}
	return h, nil
}

// row returns the row for a model; without requests, its chart is empty.
func (h *hour) row(name string) *trafficRow {
	m := of(h.minute, name)
	return &trafficRow{name, draw(h.Traffic, of(h.Traffic, name), columns, 36, 26), aMinute(h.minute, m, h.now, wereServed...), aMinute(h.minute, m, h.now, wereRestricted...), aMinute(h.minute, m, h.now, haveFailed...)}
}

// of returns the traffic of one model.
func of(t *api.Traffic, name string) *order.ModelTraffic {
	if at := slices.IndexFunc(t.Models, func(m order.ModelTraffic) bool { return m.Model == name }); at >= 0 {
		return &t.Models[at]
	}
	return &order.ModelTraffic{Model: name}
}

// restrictions returns the corrections in force, by model. query says how many, and for which models.
func (v *visit) restrictions(query string) (map[string]api.RestrictedModel, error) {
	list, err := get[api.RestrictedModels](v, "/models/corrections?"+query)
	by := map[string]api.RestrictedModel{}
	for _, m := range list.Models {
		by[m.Model] = m
	}
	return by, err
}

// dependants returns the names of the systems that depend on each model, by the plan in force.
func dependants(v *visit) (map[string][]string, error) {
	inForce, err := get[api.PlanVersion](v, "/plan")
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
	Models     []modelRow
	Restricted int // models that a correction reaches
	Missing    []api.MissingRecord
}

func (v *visit) models() error {
	list, err := get[api.ModelList](v, "/models")
	if err != nil {
		return err
	}
	by, err := v.restrictions("limit=1")
	if err != nil {
		return err
	}
	t, err := lastHour(v)
	if err != nil {
		return err
	}
	usedBy, err := dependants(v)
	if err != nil {
		return err
	}
	d := &modelsData{Restricted: len(by)}
	if t != nil {
		d.Missing = t.Missing
	}
	for _, m := range list.Models {
		r := modelRow{Model: m, By: by[m.Name], UsedBy: usedBy[m.Name]}
		if t != nil {
			r.Traffic = t.row(m.Name)
		}
		d.Models = append(d.Models, r)
	}
	return v.show("models", "models", "Models", d)
}

type modelData struct {
	modelRow
	Others   []string // versions to which it can be pinned
	Since    string
	Periods  []span
	Begins   time.Time
	Slot     int // seconds
	Chart    *chart
	Counts   []outcomeCount
	Missing  []api.MissingRecord
	Affected []requestRow // the latest requests that were not served
	Command  string
}

// OwnFallbacks says which of the stops in force do not use the model's fallback.
func (d *modelData) OwnFallbacks() (out []string) {
	for i := range d.By.Corrections {
		switch c := &d.By.Corrections[i]; {
		case c.Level() < 1 || c.Fallback == "" || c.Fallback == cmp.Or(d.Fallback, correction.NoFallback) || c.CurrentStatus.Phase == api.PhaseSuspended:
		case c.Fallback == correction.NoFallback:
			out = append(out, c.ID+" does not use it: the calls that it stops are refused.")
		default:
			out = append(out, "The calls that "+c.ID+" stops go to "+c.Fallback+".")
		}
	}
	return out
}

// outcomeCount is how many requests ended in one way.
type outcomeCount struct {
	Outcome string
	N       int64
	Link    string
}

// model shows one model, with a chart that zooms.
func (v *visit) model() error {
	name := v.r.PathValue("name")
	list, err := get[api.ModelList](v, "/models")
	if err != nil {
		return err
	}
	at := slices.IndexFunc(list.Models, func(m api.Model) bool { return m.Name == name })
	if at < 0 {
		return problem("not_found", "no model is called "+strconv.Quote(api.Short(name)))
	}
	by, err := v.restrictions("limit=20&model=" + url.QueryEscape(name))
	if err != nil {
		return err
	}
	usedBy, err := dependants(v)
	if err != nil {
		return err
	}
	d := &modelData{modelRow: modelRow{Model: list.Models[at], By: by[name], UsedBy: usedBy[name]}, Periods: periods}
	for _, version := range d.Versions {
		if version != d.Version && !slices.Contains(d.Others, version) {
			d.Others = append(d.Others, version)
		}
	}
	slices.Sort(d.Others)
	var since time.Time
	d.Since, since = periodOf(v.r.URL.Query().Get("since"), v.Now().UTC())
	if err := modelTraffic(v, d, since); err != nil {
		return err
	}
	d.Command = words.Command("traffic", name, "--since", d.Since)
	return v.show("model", "models", name, d)
}

// marksShown is how many corrections a chart names.
const marksShown = 3

// modelTraffic adds what became of the requests for a model, if the reader may see it.
func modelTraffic(v *visit, d *modelData, since time.Time) error {
	q := url.Values{"since": {since.UTC().Format(time.RFC3339)}, "model": {d.Name}}
	t, err := get[*api.Traffic](v, "/traffic?"+q.Encode())
	if p := (*client.Problem)(nil); errors.As(err, &p) && p.Status == http.StatusForbidden {
		return nil
	} else if err != nil {
		return err
	}
	f := requestFilter{Model: d.Name, Since: d.Since}
	m := together(t)
	d.Begins, d.Slot, d.Missing = t.Since, t.Slot, t.Missing
	d.Chart = draw(t, m, columns, 104, 78)
	for _, c := range d.By.Corrections[:min(len(d.By.Corrections), marksShown)] {
		d.Chart.mark(t, c.AppliedAt, title(c.Correction), "/corrections/"+c.ID)
	}
	for _, o := range order.Outcomes {
		if n := m.Sum(o); n > 0 || o == order.OutcomeServed {
			d.Counts = append(d.Counts, outcomeCount{o, n, f.link("outcome", o)})
		}
	}
	q.Set("outcome", "not_served")
	q.Set("limit", "10")
	q.Set("brief", "true")
	list, err := get[api.RequestList](v, "/requests?"+q.Encode())
	if err != nil {
		return err
	}
	for _, r := range list.Requests {
		d.Affected = append(d.Affected, requestRow{RecordedRequest: r, Why: why(&r, list.Corrections), Link: f.link("outcome", "not_served", "id", r.ID, "after", above(r.Place()))})
	}
	return nil
}

// shownTraffic is the number of models whose traffic the overview shows.
const shownTraffic = 5

type trafficData struct {
	Rows    []*trafficRow
	More    int // models that are left out
	Missing []api.MissingRecord
}

// traffic returns what the overview says about the busiest models; nil if the reader may not see it.
func (v *visit) traffic() (*trafficData, error) {
	t, err := lastHour(v)
	if t == nil || err != nil {
		return nil, err
	}
	d := &trafficData{Missing: t.Missing, More: max(0, len(t.Models)-shownTraffic)}
	for _, m := range t.Models[:min(len(t.Models), shownTraffic)] {
		d.Rows = append(d.Rows, t.row(m.Model))
	}
	return d, nil
}

// trafficPart is the overview's part about traffic, which the page reads again every few seconds.
func trafficPart(v *visit) error {
	d, err := v.traffic()
	if err != nil {
		return err
	}
	return v.part("overview", "traffic", d)
}
