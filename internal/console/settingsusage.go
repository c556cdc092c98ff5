package console

import (
	"cmp"
	"maps"
	"math"
	"net/url"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/ops"
	"andon/order"
)

func usageRoutes() []route {
	return []route{
		{"GET /settings/organizations", (*visit).showOrganizations},
		{"GET /settings/models", (*visit).showProviders},
	}
}

// settingsUsage is the usage of each organization, API key or model.
type settingsUsage struct {
	api.Usage
	Unread string // why there are no figures
	byName map[string]*api.UsageRow
}

func (v *visit) settingsUsageQuery(by string, period time.Duration) url.Values {
	since := v.Now().Add(-period).Truncate(time.Minute) // rounded, so that the cached result can be reused
	return url.Values{"by": {by}, "since": {since.UTC().Format(time.RFC3339)}, "max_age": {"5"}}
}

// readSettingsUsage never fails, because revoking a key must also work without figures.
func (v *visit) readSettingsUsage(by string, period time.Duration) settingsUsage {
	usage, err := v.readUsage(v.settingsUsageQuery(by, period))
	if err != nil {
		return settingsUsage{Unread: err.Error()}
	}
	if usage.Since.IsZero() {
		return settingsUsage{Usage: usage, Unread: "No gateway has reported its requests."}
	}
	u := settingsUsage{Usage: usage, byName: map[string]*api.UsageRow{}}
	for i, row := range usage.Rows {
		u.byName[row.Name] = &usage.Rows[i]
	}
	return u
}

// Of returns the usage for a name, or nil if it is unknown.
func (u settingsUsage) Of(name string) *api.UsageRow {
	if row := u.byName[name]; row != nil || u.Unread != "" || u.Truncated {
		return row
	}
	return &api.UsageRow{Cost: new(0.0)}
}

// Incomplete reports whether requests may be missing from the figures.
func (u settingsUsage) Incomplete() bool { return len(u.Missing) > 0 || u.Truncated || u.Lost > 0 }

// Tokens abbreviates the sum of input and output tokens.
func (settingsUsage) Tokens(row api.UsageRow) string {
	return abbreviateCount(float64(row.InputTokens + row.OutputTokens))
}

// ErrorRate returns the share of failed requests, or a dash if there were no requests.
func (settingsUsage) ErrorRate(failed, requests int64) string {
	if requests == 0 {
		return "–"
	}
	return percent(float64(failed) / float64(requests))
}

// callerCorrections counts the active corrections that name each organization and API key.
type callerCorrections struct {
	Orgs, Keys map[string]int
	Partial    bool // only the newest corrections were counted
}

func (v *visit) readCallerCorrections() (callerCorrections, error) {
	request := ops.Call(ops.ListCorrections).
		With("state", "active").
		With("brief", "true").
		With("order", "newest").
		With("limit", "100")
	list, err := fetch(v, request)
	counts := callerCorrections{Orgs: map[string]int{}, Keys: map[string]int{}, Partial: list.Next != ""}
	for i := range list.Corrections {
		if c := &list.Corrections[i]; c.Mode != correction.Shadow {
			for _, org := range c.Scope.Orgs {
				counts.Orgs[org]++
			}
			for _, key := range c.Scope.Keys {
				counts.Keys[key]++
			}
		}
	}
	return counts, err
}

// organizationsData is the page of organizations, the busiest first.
type organizationsData struct {
	searchedRows[string]
	Keys        map[string]int // number of valid API keys, for every organization
	Usage       settingsUsage
	Corrections callerCorrections
	Contacts    map[string][]string // by organization; nil if the reader may not see them
	hourly      api.Usage
}

func (v *visit) showOrganizations() error {
	list, err := fetch(v, ops.Call(ops.ListKeys))
	if err != nil {
		return err
	}
	d := &organizationsData{Keys: map[string]int{}, Usage: v.readSettingsUsage("org", 24*time.Hour)}
	requests := map[string]int64{}
	for _, row := range d.Usage.Rows {
		if row.Name != "" {
			d.Keys[row.Name], requests[row.Name] = 0, row.Requests
		}
	}
	for _, key := range list.Keys {
		if key.RevokedAt.IsZero() && !past(key.ExpiresAt, v.Now()) {
			d.Keys[key.Org]++
		}
	}
	names := slices.SortedFunc(maps.Keys(d.Keys), func(a, b string) int { return cmp.Or(cmp.Compare(requests[b], requests[a]), cmp.Compare(a, b)) })
	d.searchedRows = searchRows(v, "/settings/organizations", "Organization", names, func(name string) string { return name })
	if d.Corrections, err = v.readCallerCorrections(); err != nil {
		return err
	}
	d.Contacts = v.readContactsByOrg()
	query := v.settingsUsageQuery("org", 24*time.Hour)
	query.Set("slot", "3600")
	d.hourly, _ = v.readUsage(query) // without it, the page has no sparklines
	return v.show("settings-organizations", "settings", "Organizations", d)
}

// Sparkline draws an organization's requests per hour. It returns nil if they are unknown.
func (d *organizationsData) Sparkline(org string) *timeChart {
	u := &d.hourly
	if u.Since.IsZero() || u.Truncated {
		return nil
	}
	values := make([]float64, u.Until.Sub(u.From)/time.Hour)
	for i := range min(int(u.Since.Sub(u.From)/time.Hour), len(values)) {
		if len(u.Missing) > 0 { // otherwise, there were no earlier requests
			values[i] = math.NaN()
		}
	}
	for _, row := range u.Rows {
		if i := int(row.At.Sub(u.From) / time.Hour); row.Name == org && i >= 0 && i < len(values) {
			values[i] = float64(row.Requests)
		}
	}
	return newLineChart("Requests per hour", u.From, time.Hour, abbreviateCount, nil, chartSeries{Label: "Requests", Values: values})
}

// providersData is the page of providers and their models.
type providersData struct {
	searchedRows[api.Model]
	Providers   map[string]*providerRow
	Usage       settingsUsage
	Corrections map[string]api.RestrictedModel // by model
}

// providerRow is a provider with the requests of the last hour that gateways sent to it.
type providerRow struct {
	Wire             string
	Models           []string
	Requests, Failed int64

	served     int64
	isFailing  bool // Its failed requests may be missing from Failed, because a fallback has served them.
	isUntested bool // An outage has not ended, and few requests or none reach the model.
}

// Unhealthy reports whether one of its models is failing, or more than 5% of the requests failed.
func (p *providerRow) Unhealthy() bool { return p.isFailing || 20*p.Failed > p.Requests }

// Unproven reports whether nothing shows that the provider works, although it has had requests or an outage.
func (p *providerRow) Unproven() bool { return p.isUntested || p.Requests > 0 && p.served == 0 }

// noteOutage records what is known about a model beyond its recorded requests.
func (p *providerRow) noteOutage(m *api.Model) {
	switch {
	case m.Failover != nil:
		p.isFailing = true
	case m.Outage == nil:
	case m.Outage.State == api.OutageFailing, m.Outage.State == api.OutageFailedOver:
		p.isFailing = true
	default:
		p.isUntested = true
	}
}

func (v *visit) showProviders() error {
	list, err := fetch(v, ops.Call(ops.ListModels))
	if err != nil {
		return err
	}
	restricted, err := v.restrictions("", 1)
	if err != nil {
		return err
	}
	d := &providersData{Providers: map[string]*providerRow{}, Corrections: restricted, Usage: v.readSettingsUsage("model", time.Hour)}
	for _, m := range list.Models {
		p := cmp.Or(d.Providers[m.Upstream], &providerRow{Wire: m.Wire})
		d.Providers[m.Upstream], p.Models = p, append(p.Models, m.Name)
		if row := d.Usage.Of(m.Name); row != nil {
			p.Requests += row.Requests - row.Outcomes[order.OutcomeRefused] - row.Outcomes[order.OutcomeFallback]
			p.Failed += row.Failed
			p.served += row.Outcomes[order.OutcomeServed] + row.Outcomes[order.OutcomeChanged]
		}
		p.noteOutage(&m)
	}
	d.searchedRows = searchRows(v, "/settings/models", "Model or provider", list.Models, func(m api.Model) string { return m.Name + " " + m.Upstream })
	return v.show("settings-models", "settings", "Providers and models", d)
}
