package propose

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// A proposer adds its proposal to the list, unless the case lacks what it needs.
type proposer func(*builder)

type builder struct {
	Case
	threat *Threat
	out    []Proposal

	keyOrgs []string // of the keys in scope; nil: not known
}

// offer is the text of a proposal.
type offer struct {
	title, toolkit, why, open string
	own                       *[]string // a list of the case's scope that the correction's parameters replace
}

const (
	atOnce  = "immediately"
	butCuts = "immediately, except for requests that were already interrupted"

	fastCuts  = "milliseconds on every gateway, including running requests, which are interrupted"
	fastNext  = "milliseconds on every gateway, for new requests"
	fastFlows = "milliseconds on every gateway, including the rest of any running response"
)

// add adds a correction to the proposals, unless an equal one is there already.
func (b *builder) add(o offer, kind correction.Kind, p correction.Params, s correction.Scope) {
	c := correction.Correction{Kind: kind, Params: p, Scope: whole(s), Incident: b.Incident,
		Reason: cmp.Or(b.Reason, b.threat.Title+": "+strings.ToLower(o.title[:1])+o.title[1:])}
	for i := range b.out {
		if same(&b.out[i].Correction, &c) {
			return
		}
	}
	reversible, speed := atOnce, fastNext
	switch action := c.Action(); {
	case action == correction.ActionFilter, p.Basis == "inferred":
		reversible, speed = butCuts, fastFlows
	case action == correction.ActionStop && c.Level() < 2: // running calls go on
	case action.Refuses(), action == correction.ActionDisable:
		reversible, speed = butCuts, fastCuts
	}
	b.out = append(b.out, Proposal{Title: o.title, Toolkit: o.toolkit, Correction: c, Why: o.why, LeavesOpen: o.open, Reversible: reversible, Speed: speed, Wider: !b.within(&c, o.own)})
}

// within reports whether a correction reaches nothing outside the case's scope. own is a list
// of that scope that the correction's parameters replace.
func (b *builder) within(c *correction.Correction, own *[]string) bool {
	for d := range correction.AllDims.Each() {
		if of := b.Scope.Values(d); len(*of) > 0 && of != own && !slices.Equal(*c.Scope.Values(d), *of) {
			return false
		}
	}
	if c.Action() == correction.ActionAllowOnly && b.subject() {
		return false // it reaches all others
	}
	return b.Scope.When == "" || c.Scope.When == b.Scope.When
}

// same reports whether two corrections have the same effect.
func same(a, b *correction.Correction) bool {
	return a.Kind == b.Kind && a.Params.Mode == b.Params.Mode && a.Params.Level == b.Params.Level && a.Params.Metric == b.Params.Metric && a.Params.Per == b.Params.Per &&
		slices.Equal(a.Params.ListDisabled(), b.Params.ListDisabled()) && slices.Equal(a.Params.Linked, b.Params.Linked) && len(a.Params.Clamp) == 0 && len(b.Params.Clamp) == 0 &&
		(a.Params.Filter == nil) == (b.Params.Filter == nil) && (a.Params.Filter == nil || a.Params.Filter.Direction == b.Params.Filter.Direction && a.Params.Filter.Action == b.Params.Filter.Action) &&
		a.Params.Pin == b.Params.Pin && a.Params.UseCase == b.Params.UseCase && a.Params.Basis == b.Params.Basis && sameScope(&a.Scope, &b.Scope)
}

func sameScope(a, b *correction.Scope) bool {
	for d := range correction.AllDims.Each() {
		if !slices.Equal(*a.Values(d), *b.Values(d)) {
			return false
		}
	}
	return a.All == b.All && a.When == b.When && a.Unknown == b.Unknown
}

// whole returns the scope with All set if it has no conditions, and without a rule for unknown
// values if none can be unknown.
func whole(s correction.Scope) correction.Scope {
	if s.When == "" && !s.Has(correction.AllDims) {
		return correction.Scope{All: true}
	}
	s.All = false
	if !s.Has(correction.CallerDims | correction.DimVersions | correction.DimUseCases) {
		s.Unknown = ""
	}
	return s
}

// what returns the part of the scope that says what is called.
func (b *builder) what() correction.Scope {
	return correction.Scope{Models: b.Scope.Models, Versions: b.Scope.Versions, Surfaces: b.Scope.Surfaces}
}

// who returns the part of the scope that says who calls.
func (b *builder) who() correction.Scope {
	s := b.Scope.Only(correction.CallerDims)
	s.Unknown = b.Scope.Unknown
	return s
}

// subject reports whether anything is known about the callers.
func (b *builder) subject() bool {
	return b.Scope.Has(correction.CallerDims) || b.Scope.When != ""
}

// linkable reports whether accounts can be linked to the scope's subjects.
func linkable(s *correction.Scope) bool {
	return len(s.Orgs)+len(s.Users)+len(s.Keys)+len(s.Attributes) > 0
}

func (b *builder) block(o offer, s correction.Scope) {
	p := correction.Params{Mode: "block"}
	if linkable(&s) {
		p.Linked = b.Linked
	}
	o.toolkit = toolUsers
	b.add(o, correction.Access, p, s)
}

// otherCalls describes the calls that a dimension leaves out.
var otherCalls = map[correction.Dimension]string{
	correction.DimModels:   "to other models (unless they fall back to a model in scope)",
	correction.DimVersions: "to other versions",
	correction.DimSurfaces: "on other surfaces",
	correction.DimTools:    "with other tools",
	correction.DimUseCases: "for other use cases",
}

// elsewhere returns a sentence on the calls that a scope leaves out whoever makes them; "" if there are none.
func elsewhere(s *correction.Scope) string {
	var all []string
	for d := range correction.TargetDims.Each() {
		if s.Has(d) {
			all = append(all, cmp.Or(otherCalls[d], "with other "+d.Description()))
		}
	}
	if s.When != "" {
		all = append(all, "that do not meet the scope's condition")
	}
	if all == nil {
		return ""
	}
	return "Requests " + strings.Join(all, ", or ") + "."
}

// samePeople says how the callers of a scope can come back.
func samePeople(s *correction.Scope) string {
	if len(s.Keys) > 0 {
		return "The same people with another API key, even in the same organization."
	}
	return "The same people under another account."
}

func blockHere(b *builder) {
	if !b.subject() {
		return
	}
	if elsewhere(&b.Scope) == "" {
		blockThem(b)
		return
	}
	b.block(offer{title: "Block these callers within this scope", why: "Only matching requests from these callers are refused. No other caller is affected.",
		open: strings.TrimSpace(samePeople(&b.Scope) + " " + elsewhere(&b.Scope))}, b.Scope)
}

func blockThem(b *builder) {
	s := b.who()
	if !b.subject() || sameScope(&s, &correction.Scope{}) {
		return
	}
	b.block(offer{title: "Block these callers on all models", why: "These callers are refused on every model and surface, so they cannot switch to another.",
		open: samePeople(&s)}, s)
}

func blockLinked(b *builder) {
	s := b.who()
	if len(b.Linked) == 0 || !linkable(&s) {
		return
	}
	b.block(offer{title: "Block these callers and linked callers", why: "Other callers that share the linking attributes are also refused.",
		open: "Callers that share none of the attributes."}, s)
}

func blockKeys(b *builder) {
	if len(b.Scope.Keys) == 0 {
		return
	}
	ofOrg := correction.Scope{Orgs: b.Scope.Orgs, Keys: b.Scope.Keys} // reaches the same calls if the keys are of that org
	if len(ofOrg.Orgs) == 1 && (slices.Equal(b.keyOrgs, ofOrg.Orgs) || b.keyOrgs == nil && len(ofOrg.Keys) == 1) && slices.ContainsFunc(b.out, func(p Proposal) bool {
		return p.Correction.Action() == correction.ActionBlock && sameScope(&p.Correction.Scope, &ofOrg)
	}) {
		return
	}
	b.block(offer{title: "Block these callers' API keys", why: "Every request with these API keys is refused, whichever user it names.",
		open: "Other API keys of the same organization."}, correction.Scope{Keys: b.Scope.Keys})
}

func blockOrgs(b *builder) {
	orgs := slices.Clip(b.Scope.Orgs)
	orgs = slicesx.AppendUnique(orgs, b.keyOrgs...)
	if len(orgs) == 0 {
		return
	}
	b.block(offer{title: "Block these callers' organizations", why: "The whole organization is refused, including all its current and future API keys and users.",
		open: "The same people in another organization."}, correction.Scope{Orgs: orgs})
}

func allowTrusted(b *builder) {
	if len(b.Trusted) == 0 {
		return
	}
	s := b.what()
	s.Orgs = b.Trusted
	b.add(offer{title: "Allow only trusted organizations", toolkit: toolUsers, why: "Only the organizations that you trust are served. Callers without a known organization are refused.",
		open: strings.TrimSpace("Misuse within the trusted organizations. " + elsewhere(&s))}, correction.Access, correction.Params{Mode: "allow_only"}, s)
}

// filter proposes a filter, with patterns if there are some, else with a classifier.
func (b *builder) filter(o offer, direction, action string) {
	f := &correction.Filter{Direction: direction, Action: action}
	switch {
	case len(b.Patterns) > 0:
		f.Detector, f.Patterns = correction.DetectorPatterns, b.Patterns
		o.open = "Reworded text that the patterns do not match. " + o.open
	case b.Detector != "" && action != "redact":
		f.Detector = b.Detector
		o.open = "Content that the classifier misses. " + o.open
	default:
		return
	}
	o.toolkit = toolFeatures
	b.add(o, correction.Capability, correction.Params{Filter: f}, b.Scope)
}

func filterInput(b *builder) {
	b.filter(offer{title: "Filter: refuse matching requests", why: "Requests that match the filter are refused. All other requests pass unchanged.", open: "Harm that appears only in the response."}, "input", "block")
}

func filterOutput(b *builder) {
	b.filter(offer{title: "Filter: cut off matching responses", why: "A response ends before the matching text reaches the caller. All other responses pass unchanged.", open: "Actions that the provider has already taken, such as running its own tools."}, "output", "cut")
}

func filterBoth(b *builder) {
	b.filter(offer{title: "Filter: block matching requests and responses", why: "Matching text is blocked in both requests and responses. Everything else passes unchanged.", open: "Harm that is not visible in the request or the response."}, "both", "block")
}

func redactOutput(b *builder) {
	b.filter(offer{title: "Filter: redact matching text in responses", why: "Confidential text that matches the filter is redacted, and the rest of each response is served.", open: "The same data in another form."}, "output", "redact")
}

// use returns the dangerous use, from the case or its scope.
func (b *builder) use() string {
	if b.UseCase == "" && len(b.Scope.UseCases) == 1 {
		return b.Scope.UseCases[0]
	}
	return b.UseCase
}

// useScope returns the scope for prohibiting the use, without the use itself.
func (b *builder) useScope() (s correction.Scope, own *[]string) {
	s = b.Scope
	if len(s.UseCases) == 1 && s.UseCases[0] == b.use() {
		s.UseCases = nil
	}
	return s, &b.Scope.UseCases
}

func prohibit(b *builder) {
	s, own := b.useScope()
	if b.use() == "" {
		return
	}
	b.add(offer{own: own, title: "Prohibit the use case where it is declared", toolkit: toolUses, why: "Requests are refused if they declare the use case or use an API key issued for it. Other use cases continue.",
		open: "Callers that do not declare their use case."}, correction.Use, correction.Params{UseCase: b.use()}, s)
}

func infer(b *builder) {
	s, _ := b.useScope()
	if b.use() == "" || b.Detector == "" {
		return
	}
	b.add(offer{title: "Prohibit the use case where a classifier detects it", toolkit: toolUses, why: "Requests are refused if the classifier detects the use case, even if the caller does not declare it.",
		open: "Requests that the classifier misses. The classifier may also refuse harmless requests by mistake."}, correction.Use,
		correction.Params{UseCase: b.use(), Basis: "inferred", Detector: b.Detector}, s)
}

func (b *builder) disable(o offer, s correction.Scope, features ...string) {
	o.toolkit = toolFeatures
	params := correction.Params{Disable: features}
	if params.MovePrefixes() == nil { // Case.check has reported a misplaced star.
		b.add(o, correction.Capability, params, s)
	}
}

func disableTools(b *builder) {
	tools := slices.Concat(b.Tools, b.Scope.Tools)
	slices.Sort(tools)
	if tools = slices.Compact(tools); len(tools) == 0 || len(tools) > maxTools || slices.ContainsFunc(tools, func(t string) bool { return len(t) > correction.MaxToolName }) {
		return
	}
	s, own := b.Scope, &b.Scope.Tools
	if s.Tools = nil; slices.ContainsFunc(tools, func(t string) bool { return !slices.Contains(b.Scope.Tools, t) }) {
		own = nil // tools that the scope does not name
	}
	b.disable(offer{title: "Disable " + words.Plural(int64(len(tools)), "tool") + ": " + words.Clip(words.Few(tools, 3), 80),
		why:  "These tools are removed from requests, and tool calls to them never reach the caller. All other tools keep working.",
		open: "Other tools that can do the same thing, or the same tool under another name.", own: own}, s, named(tools)...)
}

func disableActing(b *builder) {
	b.disable(offer{title: "Disable code execution, computer use, web search and MCP", why: "The model can still respond, but cannot act through these built-in tools.",
		open: "Functions that callers run themselves."}, b.Scope, "code_execution", "computer_use", "web_search", "mcp")
}

func disableOutward(b *builder) {
	b.disable(offer{title: "Disable web search, MCP and code execution", why: "Data can no longer leak unnoticed through these tools.",
		open: "Data in the responses themselves."}, b.Scope, "web_search", "mcp", "code_execution")
}

func disableAllTools(b *builder) {
	b.disable(offer{title: "Disable all tools", why: "Without tools, the model can respond but cannot take actions.", open: "Harm from the responses themselves."}, b.Scope, "tools")
}

func disableSystemPrompt(b *builder) {
	b.disable(offer{title: "Disable callers' system prompts", why: "Attacks that need a system prompt no longer work.", open: "Attacks that work through user messages."}, b.Scope, "system_prompt")
}

func disableLogprobs(b *builder) {
	b.disable(offer{title: "Disable token probabilities (logprobs)", why: "Token probabilities make it much easier to train a copy of the model, and few legitimate callers need them.", open: "Training a copy on the text of responses."}, b.Scope, "logprobs")
}

func pinVersion(b *builder) {
	if b.Version == "" {
		return
	}
	b.add(offer{title: "Roll back to version " + words.Clip(b.Version, 80), toolkit: toolFeatures, why: "All callers are still served, by a version that does not have the problem.", open: "Features that the earlier version lacks, and problems that both versions share."}, correction.Capability,
		correction.Params{Pin: b.Version}, correction.Scope{Models: b.Scope.Models})
}

func (b *builder) clamp(o offer, values map[string]float64) {
	o.toolkit = toolFeatures
	b.add(o, correction.Capability, correction.Params{Clamp: values}, b.Scope)
}

func clampOutput(b *builder) {
	b.clamp(offer{title: "Limit responses to 500 tokens", why: "Shorter responses can do less harm and cost less.", open: "Harm that fits in a short response."}, map[string]float64{"output_tokens": 500})
}

func clampCalls(b *builder) {
	b.clamp(offer{title: "Limit agent sessions to 10 tool calls", why: "An agent can do little before someone has to start a new session.", open: "The first 10 tool calls of each agent session."}, map[string]float64{"session_tool_calls": 10})
}

func clampSession(b *builder) {
	b.clamp(offer{title: "Limit agent sessions to 20 steps, one at a time, and 10 minutes", why: "The agent stops at the limit, and someone has to restart it.", open: "A caller that starts a new agent session for each step."},
		map[string]float64{"session_steps": 20, "session_seconds": 600, "session_parallel": 1})
}

func (b *builder) limit(o offer, metric string, n int64, window time.Duration, per string) {
	o.toolkit = toolFrequency
	b.add(o, correction.Rate, correction.Params{Metric: metric, Limit: &n, Window: correction.Window(window), Per: per}, b.Scope)
}

// each returns what limits count by: the most specific subject that is known.
func (b *builder) each() string {
	switch s := &b.Scope; {
	case len(s.Users) > 0:
		return "user"
	case len(s.Orgs) > 0 && len(s.Keys) == 0:
		return "org"
	}
	return "key"
}

// callerNouns has the noun for each result of builder.each.
var callerNouns = map[string]string{"user": "user", "org": "organization", "key": "API key"}

func limitEach(b *builder) {
	b.limit(offer{title: "Rate limit: 10 requests per minute per " + callerNouns[b.each()], why: "Automated misuse slows to the pace of a person. Callers below the limit are not affected.", open: "Many callers that each stay below the limit."}, "requests", 10, time.Minute, b.each())
}

func limitAtOnce(b *builder) {
	b.limit(offer{title: "Rate limit: 2 concurrent requests per " + callerNouns[b.each()], why: "No single caller can use up the capacity, however long its responses take.", open: "Many callers that each stay below the limit."}, "concurrent", 2, 0, b.each())
}

func limitAgents(b *builder) {
	b.limit(offer{title: "Rate limit: 1 concurrent request per " + callerNouns[b.each()], why: "Copies of the agent cannot run in parallel.", open: "Harm done slowly, one request at a time."}, "concurrent", 1, 0, b.each())
}

func limitApplications(b *builder) {
	b.limit(offer{title: "Rate limit: 100 users per day per API key", why: "Attackers with only a few API keys cannot keep adding new users.", open: "Attackers who spread their users over many API keys."}, "distinct_users", 100, 24*time.Hour, "key")
}

func limitAll(b *builder) {
	b.limit(offer{title: "Rate limit: 600 requests per minute in total", why: "The total load stays within the limit, no matter who causes it.", open: "Unfair sharing, because the fastest callers use most of the limit."}, "requests", 600, time.Minute, "global")
}

// oneOrAll returns the text for a stop of named models, or that for a stop of all models.
func (b *builder) oneOrAll(one, all string) string {
	if len(b.what().Models) == 0 {
		return all
	}
	return one
}

func (b *builder) stop(o offer, level string, s correction.Scope) {
	o.toolkit = toolShutdown
	o.open = cmp.Or(strings.TrimSpace(o.open+" "+elsewhere(&s)), "Copies of the model that are not served through Andon.")
	b.add(o, correction.Stop, correction.Params{Level: level}, s)
}

func freeze(b *builder) {
	b.disable(offer{title: "Disable new fine-tuning jobs", why: "Nobody can fine-tune the model while you investigate. Other requests are still served.", open: "All other use of the model, and copies elsewhere."}, b.what(), "fine_tune_create")
}

func noNewSessions(b *builder) {
	b.stop(offer{title: "Stop new agent sessions", why: "New agent sessions are refused, and running sessions continue.", open: "Agent sessions that are already running."}, "L1", b.what())
}

func drain(b *builder) {
	b.stop(offer{title: b.oneOrAll("Drain the model", "Drain all models"), why: "New requests are stopped. Running requests get two minutes to finish before they are interrupted.", open: "Running requests, for up to two minutes."}, "L2", b.what())
}

func stopHere(b *builder) {
	b.stop(offer{title: b.oneOrAll("Stop the model", "Stop all models"),
		why: b.oneOrAll("The model is", "Every model is") + " stopped and running responses are interrupted. Callers get the fallback model if there is one."}, "L3", b.what())
}

func stopEverywhere(b *builder) {
	b.stop(offer{title: b.oneOrAll("Stop the model", "Stop all models") + " on every surface",
		why: b.oneOrAll("The model is", "Every model is") + " stopped without exceptions, including for partners and internal use.", open: "Copies of the model that are not served through Andon."},
		"L4", correction.Scope{Models: b.Scope.Models})
}
