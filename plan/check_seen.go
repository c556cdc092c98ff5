package plan

import (
	"cmp"
	"fmt"
	"time"

	"andon/authority"
	"andon/correction"
	"andon/internal/lib/words"
	"andon/playbook"
)

// Observed is what a control plane has observed. The zero value means that none was asked.
type Observed struct {
	At       time.Time `json:"at,omitzero"` // zero: no control plane was asked
	Gateways []Gateway `json:"gateways"`
	Models   []Served  `json:"models"`
	Speeds   []Speed   `json:"speeds"`
	Drills   []Drill   `json:"drills"`
	Orgs     []OrgSeen `json:"orgs"`
	Accounts []Account `json:"accounts"`
	Traffic  *Traffic  `json:"traffic,omitempty"` // missing: no gateway answered, or none has recorded anything

	// TrafficGap says why Traffic lacks the requests of some gateways, such as "gateway gw-2 did not respond".
	TrafficGap string `json:"traffic_gap,omitempty"`

	Waivers []Waiver `json:"waivers"` // waivers in force

	Setup *Setup `json:"setup,omitempty"`

	SurfaceUse *SurfaceUse `json:"surface_use,omitempty"`

	Watchers []Watcher `json:"watchers,omitzero"` // the monitors and usage sources

	Bypasses []Bypass `json:"bypasses,omitempty"` // what usage sources have detected, while its case is open

	Bases map[string]string `json:"bases,omitzero"` // for each served name, including aliases, the model whose corrections apply to it

	LastKey int `json:"last_key,omitzero"` // the highest number in the ID of an API key, as 7 in k-7

	Held []DrillHeld `json:"drills_held,omitempty"` // the last drill of each kind

	Verified map[string]time.Time `json:"verified,omitempty"` // by contact: when it last answered a test message
	Received map[string]time.Time `json:"received,omitempty"` // by contact: when it last followed the link in a test message

	FallbackDrills []FallbackDrill `json:"fallback_drills,omitempty"` // for each model, the last that failed or was sustained, and then a later short one
	Surfaces       []SurfaceProbe  `json:"surfaces,omitempty"`        // those of the active plan that have a url

	PlanDigest string        `json:"plan_digest,omitempty"` // of the active plan
	ReviewDue  []ModelChange `json:"review_due,omitempty"`  // what has changed since that plan was applied
}

// FallbackDrill is the result of a drill that sent real requests to a fallback model.
type FallbackDrill struct {
	Model     string    `json:"model"`
	ID        string    `json:"id"`
	At        time.Time `json:"at"`
	Passed    bool      `json:"passed"`
	PerSecond float64   `json:"per_second,omitzero"` // requests answered; missing: an earlier release did not record it
	Seconds   float64   `json:"seconds,omitzero"`    // how long the drill took
}

// MinLoadTest is how long a fallback drill must sustain its rate to count as a load test.
const MinLoadTest = 30 * time.Second

// minLoadTestRequests keeps a few slow requests from counting as a load test.
const minLoadTestRequests = 10

// IsSustained reports whether the drill was long enough to count as a load test.
func (d FallbackDrill) IsSustained() bool {
	return d.Seconds >= MinLoadTest.Seconds() && d.PerSecond*d.Seconds >= minLoadTestRequests
}

// DescribeLoad returns the drill's rate and duration.
func (d FallbackDrill) DescribeLoad() string {
	took := words.Span(time.Duration(d.Seconds * float64(time.Second)))
	if d.PerSecond == 0 {
		return "an unknown rate for " + took
	}
	return fmt.Sprintf("%.1f requests per second for %s", d.PerSecond, took)
}

// SurfaceProbe is what probes have found at the public address of a surface.
type SurfaceProbe struct {
	Surface   string `json:"surface"`
	URL       string `json:"url"`
	Confirmed bool   `json:"confirmed"`     // only gateways of this control plane answer there
	Bypassed  bool   `json:"bypassed"`      // something else answers there
	Why       string `json:"why,omitempty"` // why it is not confirmed
}

// ModelChange is a change to a served model that makes the review of the plan due.
type ModelChange struct {
	Model string `json:"model"`
	Text  string `json:"text"` // the change, as a clause
}

// Made reports whether a control plane was asked.
func (o *Observed) Made() bool { return !o.At.IsZero() }

// Gateway is a gateway as it describes itself.
type Gateway struct {
	Name      string              `json:"name"`
	State     string              `json:"state"` // synced, sent, stale, refused
	Revision  uint64              `json:"revision"`
	Models    []string            `json:"models"`
	Detectors []string            `json:"detectors"`
	Versions  map[string][]string `json:"versions,omitempty"`

	// IsUnheard means that the gateway has joined, but has never described itself.
	IsUnheard bool `json:"unheard,omitzero"`

	// IsEphemeral means that the gateway has joined with the join secret, so its replacement may have another name.
	IsEphemeral bool `json:"ephemeral,omitzero"`

	// AnswersHooks means that the gateway also enforces corrections on models that it does not list.
	AnswersHooks bool `json:"answers_hooks,omitzero"`

	// Limits is a sentence about what the gateway cannot enforce, or empty if it can enforce every correction.
	// FindGap returns the same for one correction. If it is nil, Limits applies to all corrections.
	Limits  string                              `json:"limits,omitempty"`
	FindGap func(*correction.Correction) string `json:"-"`
}

func (w *Gateway) describeGap(c *correction.Correction) string {
	if w.FindGap == nil {
		return w.Limits
	}
	return w.FindGap(c)
}

// Served is a model that gateways serve.
type Served struct {
	Name       string `json:"name"`
	Configured bool   `json:"configured"` // the following fields come from the control plane's configuration
	Version    string `json:"version,omitempty"`
	Fallback   string `json:"fallback,omitempty"` // name of a model
	Upstream   string `json:"upstream,omitempty"` // the provider that serves it

	UsageSources string `json:"usage_sources,omitempty"` // the usage sources that count its tokens, separated by commas
}

// Speed holds the times until every live gateway enforced corrections of a class.
type Speed struct {
	Class string    `json:"class"` // correction.Class
	P50   float64   `json:"p50_ms"`
	P99   float64   `json:"p99_ms"`
	Count int       `json:"count"`
	At    time.Time `json:"at"` // of the last measurement
}

// Drill says when a playbook was last run as an exercise.
type Drill struct {
	Playbook string    `json:"playbook"`
	At       time.Time `json:"at"`
}

// OrgSeen is an org that has keys.
type OrgSeen struct {
	Name        string `json:"name"`
	Keys        int    `json:"keys"`                  // number of valid keys
	Criticality string `json:"criticality,omitempty"` // the highest in the attributes of its keys

	AcceptedTerms string `json:"accepted_terms,omitempty"` // the version of its terms that it accepted last
}

// Account is an operator's account.
type Account struct {
	Name  string           `json:"name"`
	Roles []authority.Role `json:"roles"`
}

// Traffic is what gateways have recorded lately.
type Traffic struct {
	Since    time.Time `json:"since"`
	Until    time.Time `json:"until"`
	Requests int64     `json:"requests"`
	Peaks    []Peak    `json:"peaks"`   // by model
	Unknown  []Unknown `json:"unknown"` // by dimension
}

// Peak is the largest number of requests for a model within one second. The peaks of several
// gateways are added, so it may be too high.
type Peak struct {
	Model  string `json:"model"`
	Second int64  `json:"per_second"`
}

// Unknown is the share of requests without a known value of a dimension.
type Unknown struct {
	Dimension string  `json:"dimension"` // "orgs", "users", "keys"
	Share     float64 `json:"share"`
}

// roleSet is the set of a person's roles.
type roleSet = authority.Set

// point returns the gateway in the form that package playbook needs.
func (w *Gateway) point() playbook.Point {
	p := playbook.Point{Name: w.Name, IsUnheard: w.IsUnheard, Detectors: w.Detectors, Versions: w.Versions}
	if !w.AnswersHooks {
		p.Models = w.Models
	}
	return p
}

// Reasons why a rule cannot be checked.
const (
	noServer  = "the plan was checked offline, without a control plane"
	noTraffic = "no gateway has reported any traffic"
	noKeys    = "Andon has no valid API keys, so it does not know your callers' organizations"
)

func needsServer(o *Observed) string {
	if !o.Made() {
		return noServer
	}
	return ""
}

func needsTraffic(o *Observed) string {
	switch {
	case !o.Made():
		return noServer
	case o.Traffic == nil || o.Traffic.Requests == 0:
		return cmp.Or(describeTrafficGap(o), noTraffic)
	}
	return ""
}

// trafficRules can fail on a part of the traffic, but only pass on all of it.
var trafficRules = []string{ruleUnknownCallers, ruleOverload}

// describeTrafficGap returns why trafficRules cannot pass, or "".
func describeTrafficGap(o *Observed) string {
	if o.TrafficGap == "" {
		return ""
	}
	return "the recorded traffic is incomplete: " + o.TrafficGap
}

func needsKeys(o *Observed) string {
	switch {
	case !o.Made():
		return noServer
	case len(o.Orgs) == 0:
		return noKeys
	}
	return ""
}

// index builds the lookup tables for the plan and the observations.
func (g *gate) index() {
	g.surfaces, g.teams, g.fallback = map[string]*Surface{}, map[string]*Team{}, map[string]*Fallback{}
	g.points, g.served, g.byTeams = map[string]*Gateway{}, map[string]*Served{}, map[string]roleSet{}
	g.models, g.naming = map[string]*Model{}, map[string][]int{}
	for i := range g.p.Surfaces {
		g.surfaces[g.p.Surfaces[i].Name] = &g.p.Surfaces[i]
	}
	for i := range g.p.Teams {
		t := &g.p.Teams[i]
		g.teams[t.Name] = t
		for _, m := range t.Members {
			g.byTeams[m] |= authority.SetOf(t.Roles...)
		}
	}
	for i := range g.p.Fallbacks {
		g.fallback[g.p.Fallbacks[i].Name] = &g.p.Fallbacks[i]
	}
	for i := range g.p.Models {
		m := &g.p.Models[i]
		g.models[m.Name] = m
		for _, d := range m.Derivatives {
			g.models[d.Name] = m
		}
	}
	for i := range g.p.Threats {
		for _, m := range g.p.Threats[i].Models {
			g.naming[m] = append(g.naming[m], i)
		}
	}
	for i := range g.seen.Gateways {
		g.points[g.seen.Gateways[i].Name] = &g.seen.Gateways[i]
	}
	for i := range g.seen.Models {
		g.served[g.seen.Models[i].Name] = &g.seen.Models[i]
	}
	g.roles = g.byTeams
	if g.seen.Made() {
		g.roles = map[string]roleSet{}
		for _, a := range g.seen.Accounts {
			g.roles[a.Name] = authority.SetOf(a.Roles...)
		}
	}
}
