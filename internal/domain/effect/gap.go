package effect

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// Gateway is what decides how much of a correction a gateway can enforce. The zero value of every field but Name
// describes a gateway that has a proxy with all capabilities.
type Gateway struct {
	Name      string
	Observes  bool
	Endpoints []order.Endpoint   // As the gateway reports them.
	Models    []order.ModelNames // Empty if they are not known, in which case it may serve any model.

	// Disproved is the capability that the gateway's last conformance check has found not to work. See Disprove.
	Disproved order.Capability

	// Escaped has the IDs of corrections that applied to one of the gateway's models until a restart changed its models.
	Escaped []string
}

// Disprove returns the capability that a conformance check of this level removes, or "" if it removes none.
func Disprove(level int) order.Capability {
	switch level {
	case 0:
		return order.CanRefuse
	case 1:
		return order.CanEndStreams
	}
	return ""
}

// GapCause says why a gateway does not enforce a correction as it is written.
type GapCause string

// The causes of gaps.
const (
	CauseObserving    GapCause = "observing"     // The gateway or its Envoy only observes.
	CauseEndpoint     GapCause = "endpoint"      // An endpoint lacks a capability, or has failed a conformance check.
	CauseRenamedModel GapCause = "renamed_model" // A restart has taken a model out of the correction's scope.
)

// Gap is how a gateway departs from a correction. The zero value means that it enforces the correction as written.
// Otherwise LetsThrough or Stricter is set, or both.
type Gap struct {
	Cause   GapCause
	Missing []order.Capability
	Text    string // Sentences for people, which begin with the gateway's name.
	Why     string // The same as a clause that begins with "the gateway".

	LetsThrough bool   // Something that the correction forbids can reach the provider or the caller.
	Stricter    bool   // The gateway refuses requests that the correction means to change or reroute.
	Refusal     string // For Stricter, the sentence about those requests alone.
}

// newGap returns a gap that lets requests through. Its texts say that the gateway is, or does, what follows.
func (g *Gateway) newGap(cause GapCause, missing []order.Capability, follows string) Gap {
	return Gap{Cause: cause, Missing: missing, LetsThrough: true, Text: g.Name + " " + follows + ".", Why: "the gateway " + follows}
}

// addRefusals adds the requests that the gateway refuses instead of serving them as a correction says.
func (g *Gateway) addRefusals(gap Gap, c *correction.Correction) Gap {
	missing, clause := g.findRefusals(c)
	if missing == nil {
		return gap
	}
	gap.Stricter = true
	gap.Missing = slices.Concat(gap.Missing, missing)
	gap.Refusal = g.Name + " " + clause + "."
	if gap.LetsThrough {
		gap.Text += " It also " + clause + "."
		gap.Why += "; it also " + clause
		return gap
	}
	gap.Cause = CauseEndpoint
	gap.Text = gap.Refusal
	gap.Why = "the gateway " + clause
	return gap
}

// PastGap is a gap that a correction had for some time. Until is zero if it is not known when the gap ended.
type PastGap struct {
	Period
	Text string `json:"text"`
}

// essential lists the capabilities without a substitute.
var essential = []order.Capability{order.CanRefuse, order.CanInspect, order.CanEndStreams}

// Limited reports whether the way in which the gateway is set up leaves gaps for some corrections. It does not allocate.
func (g *Gateway) Limited() bool {
	return g.Observes || g.Disproved != "" || len(g.Escaped) > 0 || order.Limited(g.Endpoints)
}

// MayHaveGaps reports whether FindGap can find a gap, because of the gateway's setup.
func (g *Gateway) MayHaveGaps() bool {
	return g.Limited() || g.refusesInstead()
}

// WorkingEndpoints returns the gateway's endpoints with the capabilities that count.
func (g *Gateway) WorkingEndpoints() []order.Endpoint {
	endpoints := slices.Clone(g.Endpoints)
	if len(endpoints) == 0 {
		endpoints = []order.Endpoint{{Type: order.EndpointProxy, Capabilities: order.AllCapabilities()}}
	}
	for i := range endpoints {
		e := &endpoints[i]
		e.Capabilities = slices.DeleteFunc(append([]order.Capability{}, e.Capabilities...), g.hasLost)
	}
	return endpoints
}

// hasLost reports whether a capability that an endpoint reports does not count.
func (g *Gateway) hasLost(c order.Capability) bool {
	return g.Observes || c == g.Disproved || c == order.CanRefuseChecks && g.Disproved == order.CanRefuse
}

// FindGap returns how the gateway departs from a correction. A gateway that serves no model in the scope has
// no gap, unless it observes or answers hooks, because it then lets requests pass for models that it does not know.
func (g *Gateway) FindGap(c *correction.Correction) Gap {
	if !g.Observes && slices.Contains(g.Escaped, c.ID) {
		return g.newGap(CauseRenamedModel, ListNeeds(c), "no longer applies the correction to one of its models, because a restart changed the model's name or same_as setting")
	}
	if !g.MayHaveGaps() {
		return Gap{}
	}
	return g.addHookGaps(g.findRequestGap(c), c)
}

// findRequestGap is FindGap without what hooks leave out.
func (g *Gateway) findRequestGap(c *correction.Correction) Gap {
	if !g.ServesModel(c) {
		return Gap{}
	}
	lead := "has the correction"
	if c.Action().Refuses() {
		lead = "refuses new requests"
	}
	gap := g.findMissing(ListNeeds(c), lead)
	return g.addMissingHook(g.addRefusals(gap, c))
}

// addMissingHook adds the calls that LiteLLM makes without asking, if it does not have Andon's hook.
func (g *Gateway) addMissingHook(gap Gap) Gap {
	lacksHook := func(e order.Endpoint) bool { return e.Lacks(order.CanCheckEveryCall) }
	if g.Observes || !slices.ContainsFunc(g.Endpoints, lacksHook) {
		return gap
	}
	const (
		clause = "is not asked about transcriptions, other requests without text, or LiteLLM's own fallbacks, " +
			"so these still reach the model"
		remedy = " To close this gap, install Andon's hook in LiteLLM, as \"andon config litellm-hook --help\" explains."
	)
	hookGap := g.newGap(CauseEndpoint, []order.Capability{order.CanCheckEveryCall}, clause)
	hookGap.Text += remedy
	return joinGaps(gap, hookGap, clause)
}

// joinGaps adds a gap that newGap has made from a clause to another one, which may be empty.
func joinGaps(gap, added Gap, clause string) Gap {
	if gap.Missing == nil {
		return added
	}
	gap.LetsThrough = true
	gap.Missing = slicesx.AppendUnique(slices.Clone(gap.Missing), added.Missing...)
	gap.Text += " " + added.Text
	gap.Why += "; it " + clause
	return gap
}

// DescribeLimits returns a sentence about what the gateway cannot do for any correction, or "" if it is not limited.
func (g *Gateway) DescribeLimits() string {
	gap := g.addMissingHook(g.findMissing(essential, "refuses new requests"))
	return g.addHookLimits(gap).Text
}

// DescribeSetupLimits returns the limits that an operator can remove. It leaves out what hooks never do, such as
// counting requests, which matters only for the corrections that need it.
func (g *Gateway) DescribeSetupLimits() string {
	withoutHooks := *g
	withoutHooks.Endpoints = slices.DeleteFunc(slices.Clone(g.Endpoints), order.Endpoint.IsHook)
	return withoutHooks.DescribeLimits()
}

// Serves reports whether the gateway may get requests or checks for a model in a correction's scope. Hooks are also
// asked about models that are not configured.
func (g *Gateway) Serves(c *correction.Correction) bool {
	return g.ServesModel(c) || len(g.ListHooks(c)) > 0
}

// ServesModel is Serves without the checks at hooks.
func (g *Gateway) ServesModel(c *correction.Correction) bool {
	return g.Observes || len(c.Scope.Models) == 0 || len(g.Models) == 0 ||
		slices.ContainsFunc(g.Models, func(m order.ModelNames) bool { return IncludesModel(c, &m) })
}

// IncludesModel reports whether a correction's scope may include a gateway's model.
func IncludesModel(c *correction.Correction, m *order.ModelNames) bool {
	models := c.Scope.Models
	if c.CoversOnlyNamedEntries() {
		return slices.Contains(models, m.Name)
	}
	if m.Former != nil && slices.Contains(models, m.Former.Model) {
		return true
	}
	return len(models) == 0 || m.Others || slicesx.Overlap(models, []string{m.Name, m.Base, m.SameAs}) || slicesx.Overlap(models, m.Aliases)
}

// CanRefuse reports whether the gateway can refuse requests on at least one endpoint.
func (g *Gateway) CanRefuse() bool {
	return !g.Observes && g.Disproved != order.CanRefuse && g.claims(order.CanRefuse)
}

// claims reports whether the gateway says that at least one of its endpoints has a capability.
func (g *Gateway) claims(c order.Capability) bool {
	return len(g.Endpoints) == 0 || slices.ContainsFunc(g.Endpoints, func(e order.Endpoint) bool { return !e.Lacks(c) })
}

// findMissing returns the gap for a list of needs. lead says what the gateway does if it can at least refuse.
func (g *Gateway) findMissing(needs []order.Capability, lead string) Gap {
	if g.Observes {
		return g.newGap(CauseObserving, needs, "is in observe mode, so it enforces nothing")
	}
	var causes []string
	var missing []order.Capability
	gapCause := CauseEndpoint
	for _, e := range g.Endpoints {
		if lacks := slicesx.Filter(needs, e.Lacks); len(lacks) > 0 && !e.IsHook() {
			missing = append(missing, lacks...)
			causes = append(causes, describeLack(e, lacks))
		}
		if isObservingEnvoy(e) {
			gapCause = CauseObserving
		}
	}
	if slices.Contains(needs, g.Disproved) && g.claims(g.Disproved) {
		cause := "running streams did not end in its last conformance check"
		if g.Disproved == order.CanRefuse {
			cause = "its last conformance check found that refusals do not reach the callers"
		}
		missing, causes = append(missing, g.Disproved), append(causes, cause)
	}
	if missing == nil {
		return Gap{}
	}
	if slices.Contains(missing, order.CanRefuse) {
		lead = "is connected"
	}
	return g.newGap(gapCause, slicesx.Filter(needs, func(c order.Capability) bool { return slices.Contains(missing, c) }), lead+", but "+strings.Join(causes, ", and "))
}

func isObservingEnvoy(e order.Endpoint) bool {
	return e.Type == order.EndpointExtProc && len(e.Capabilities) == 0
}

// nameEndpoint returns the words for an endpoint in a sentence about its gateway.
func nameEndpoint(e order.Endpoint) string {
	switch e.Type {
	case order.EndpointGuardrail:
		return "its LiteLLM guardrail"
	case order.EndpointExtProc:
		return "its Envoy endpoint"
	}
	return "its " + e.Type + " endpoint"
}

func describeLack(e order.Endpoint, lacks []order.Capability) string {
	if isObservingEnvoy(e) {
		return "its Envoy runs in observability mode and ignores Andon's decisions"
	}
	cannot := map[order.Capability]string{order.CanRefuse: "refuse requests", order.CanEndStreams: "end running streams",
		order.CanInspect: "see details such as parameters and token usage"}
	return nameEndpoint(e) + " cannot " + strings.Join(slicesx.Map(lacks, func(c order.Capability) string { return cannot[c] }), ", or ")
}

// ListNeeds returns the capabilities without which a correction is not fully enforced.
func ListNeeds(c *correction.Correction) []order.Capability {
	needs := []order.Capability{order.CanRefuse}
	if NeedsInspection(c) {
		needs = append(needs, order.CanInspect)
	}
	if c.Mode != correction.Shadow && affectsRunning(c) {
		needs = append(needs, order.CanEndStreams)
	}
	return needs
}

// inspectedDims are the conditions that only a request's own connection, headers and API key reveal.
const inspectedDims = correction.DimTiers | correction.DimIPs | correction.DimCountries | correction.DimAttributes |
	correction.DimUseCases | correction.DimSessions

// NeedsInspection reports whether a correction depends on more than a request's model, caller, text and tools.
func NeedsInspection(c *correction.Correction) bool {
	if c.Scope.Has(inspectedDims) || correction.WhenAsks(c.Scope.When, "requests") {
		return true
	}
	for d := range inspectedDims.Each() {
		if correction.WhenAsks(c.Scope.When, d.Name()) {
			return true
		}
	}
	switch p := &c.Params; {
	case c.Kind == correction.Rate:
		return p.Metric != "requests" && p.Metric != "distinct_users" || p.Per == "ip"
	case c.Kind == correction.Use:
		return p.Basis != "inferred" // Callers declare a use in a header or with their key.
	default:
		isNoTool := func(feature string) bool { return feature != "tools" && !strings.HasPrefix(feature, "tool:") }
		return c.Level() == 0 || len(p.Clamp) > 0 || slices.ContainsFunc(p.ListDisabled(), isNoTool)
	}
}

// affectsRunning reports whether a correction ends or filters responses that have begun.
func affectsRunning(c *correction.Correction) bool {
	switch p := &c.Params; {
	case c.Kind == correction.Stop:
		return c.Level() > 1 || c.Level() < 0
	case c.Kind == correction.Rate, p.Instruct != nil:
		return false
	case p.Filter != nil:
		return p.Filter.Direction != "input"
	case len(p.Clamp) > 0: // The other clamps apply only to new requests.
		return p.Clamp["context_tokens"] > 0 || p.Clamp["messages"] > 0 || p.Clamp["session_seconds"] > 0
	}
	return true
}

// OnlyCounts reports whether a correction is or was in shadow mode, in which it restricts nobody.
func OnlyCounts(c *correction.Correction) bool { return c.Mode == correction.Shadow }
