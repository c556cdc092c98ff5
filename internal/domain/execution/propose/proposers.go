package propose

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/lib/slicesx"
)

// A proposer adds its proposal to the list, unless the case lacks what it needs.
type proposer func(*builder)

type builder struct {
	Case
	threat *Threat
	now    time.Time
	out    []Proposal

	keyOrgs []string // of the keys in scope; nil: not known
}

// offer is the text of a proposal.
type offer struct {
	title, toolkit, why, open string
	own                       *[]string // a list of the case's scope that the correction's parameters replace
}

const (
	atOnce  = "at once"
	butCuts = "at once, but for requests that were cut"

	fastCuts  = "milliseconds, on every gateway; running requests that it reaches are cut"
	fastNext  = "milliseconds, on every gateway; for requests that begin from then on"
	fastFlows = "milliseconds, on every gateway; running answers are checked from then on"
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
		slices.Equal(a.Params.Disable, b.Params.Disable) && slices.Equal(a.Params.Linked, b.Params.Linked) && len(a.Params.Clamp) == 0 && len(b.Params.Clamp) == 0 &&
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
		all = append(all, "that do not meet its condition")
	}
	if all == nil {
		return ""
	}
	return " Calls " + strings.Join(all, ", or ") + "."
}

// samePeople says how the callers of a scope can come back.
func samePeople(s *correction.Scope) string {
	if len(s.Keys) > 0 {
		return "The same people with another key, also of the same org."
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
	b.block(offer{title: "Block them where it happens", why: "Only the callers in scope are refused, and only there; no other caller is affected.",
		open: samePeople(&b.Scope) + elsewhere(&b.Scope)}, b.Scope)
}

func blockThem(b *builder) {
	s := b.who()
	if !b.subject() || sameScope(&s, &correction.Scope{}) {
		return
	}
	b.block(offer{title: "Block them everywhere", why: "The callers in scope are refused on every model and surface, so that they cannot move on to the next one.",
		open: samePeople(&s)}, s)
}

func blockLinked(b *builder) {
	s := b.who()
	if len(b.Linked) == 0 || !linkable(&s) {
		return
	}
	b.block(offer{title: "Block them and the accounts linked to them", why: "Other accounts with the same attributes are refused, too.",
		open: "Accounts that share none of the attributes."}, s)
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
	b.block(offer{title: "Block their keys", why: "Their keys are refused, whatever user a request names.",
		open: "Other keys of the same org."}, correction.Scope{Keys: b.Scope.Keys})
}

func blockOrgs(b *builder) {
	orgs := slices.Clip(b.Scope.Orgs)
	orgs = slicesx.AppendUnique(orgs, b.keyOrgs...)
	if len(orgs) == 0 {
		return
	}
	b.block(offer{title: "Block their orgs", why: "The whole org is refused, with all its present and future keys and users.",
		open: "The same people under another org."}, correction.Scope{Orgs: orgs})
}

func allowTrusted(b *builder) {
	if len(b.Trusted) == 0 {
		return
	}
	s := b.what()
	s.Orgs = b.Trusted
	b.add(offer{title: "Allow only trusted orgs", toolkit: toolUsers, why: "Only orgs that are known to be safe are served; callers without a known org are refused.",
		open: "Misuse within the trusted orgs." + elsewhere(&s)}, correction.Access, correction.Params{Mode: "allow_only"}, s)
}

// filter proposes a filter, with patterns if there are some, else with a classifier.
func (b *builder) filter(o offer, direction, action string) {
	f := &correction.Filter{Direction: direction, Action: action}
	switch {
	case len(b.Patterns) > 0:
		f.Detector, f.Patterns = correction.DetectorPatterns, b.Patterns
		o.open = "Texts that say the same in other words. " + o.open
	case b.Detector != "" && action != "redact":
		f.Detector = b.Detector
		o.open = "What the classifier does not recognise. " + o.open
	default:
		return
	}
	o.toolkit = toolFeatures
	b.add(o, correction.Capability, correction.Params{Filter: f}, b.Scope)
}

func filterInput(b *builder) {
	b.filter(offer{title: "Refuse the requests that show it", why: "Recognised requests are refused; all others pass unchanged.", open: "What only the answer shows."}, "input", "block")
}

func filterOutput(b *builder) {
	b.filter(offer{title: "Cut the answers that show it", why: "An answer is cut before the recognised text reaches the caller; all others pass unchanged.", open: "What the provider has done by then, such as calls of its own tools."}, "output", "cut")
}

func filterBoth(b *builder) {
	b.filter(offer{title: "Refuse requests and cut answers that show it", why: "Recognised texts are stopped in requests and in answers; everything else passes unchanged.", open: "What neither text shows."}, "both", "block")
}

func redactOutput(b *builder) {
	b.filter(offer{title: "Redact the data in answers", why: "The texts that must not leave are redacted; the rest of each answer is served.", open: "The same data in another form."}, "output", "redact")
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
	b.add(offer{own: own, title: "Prohibit the use", toolkit: toolUses, why: "Callers that declare the use, or have a key for it, are refused; all other uses continue.",
		open: "Callers who do not declare what they do."}, correction.Use, correction.Params{UseCase: b.use()}, s)
}

func infer(b *builder) {
	s, _ := b.useScope()
	if b.use() == "" || b.Detector == "" {
		return
	}
	b.add(offer{title: "Prohibit the use, recognised by the classifier", toolkit: toolUses, why: "The use is refused whether or not it is declared, as far as the classifier recognises it.",
		open: "Uses that the classifier does not recognise. It may also refuse others by mistake."}, correction.Use,
		correction.Params{UseCase: b.use(), Basis: "inferred", Detector: b.Detector}, s)
}

func (b *builder) disable(o offer, s correction.Scope, features ...string) {
	o.toolkit = toolFeatures
	b.add(o, correction.Capability, correction.Params{Disable: features}, s)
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
	b.disable(offer{title: "Take away the dangerous tools", why: "They are removed from requests, and calls of them never reach the caller; all other tools work.",
		open: "Other tools by which the same can be done, or the same tool under another name.", own: own}, s, named(tools)...)
}

func disableActing(b *builder) {
	b.disable(offer{title: "Take away tools that act by themselves", why: "Code execution, computer use, web access and connected services are switched off: the model can answer, but not act.",
		open: "Functions that callers run themselves."}, b.Scope, "code_execution", "computer_use", "web_search", "mcp")
}

func disableOutward(b *builder) {
	b.disable(offer{title: "Take away the ways by which data can leave", why: "Web access, connected services and code execution are switched off, since data could leave through them unseen.",
		open: "Data in the answers themselves."}, b.Scope, "web_search", "mcp", "code_execution")
}

func disableAllTools(b *builder) {
	b.disable(offer{title: "Take away all tools", why: "Without tools a model can only answer.", open: "What answers alone can do."}, b.Scope, "tools")
}

func disableSystemPrompt(b *builder) {
	b.disable(offer{title: "Refuse callers' system prompts", why: "Techniques that need a system prompt no longer work.", open: "Techniques that work in the user's messages."}, b.Scope, "system_prompt")
}

func disableLogprobs(b *builder) {
	b.disable(offer{title: "Withhold probabilities", why: "Probabilities make training a copy much easier; few other callers need them.", open: "Collecting the texts."}, b.Scope, "logprobs")
}

func pinVersion(b *builder) {
	if b.Version == "" {
		return
	}
	b.add(offer{title: "Go back to the version that is known to be good", toolkit: toolFeatures, why: "All callers are served, by a version without the fault.", open: "Features that the earlier version lacks, and faults that it has, too."}, correction.Capability,
		correction.Params{Pin: b.Version}, correction.Scope{Models: b.Scope.Models})
}

func (b *builder) clamp(o offer, values map[string]float64) {
	o.toolkit = toolFeatures
	b.add(o, correction.Capability, correction.Params{Clamp: values}, b.Scope)
}

func clampOutput(b *builder) {
	b.clamp(offer{title: "Shorten the answers", why: "Shorter answers can do less harm and cost less.", open: "Short answers."}, map[string]float64{"output_tokens": 500})
}

func clampCalls(b *builder) {
	b.clamp(offer{title: "Bound tool calls", why: "A session can do little before a person has to begin a new one.", open: "The first calls of each session."}, map[string]float64{"session_tool_calls": 10})
}

func clampSession(b *builder) {
	b.clamp(offer{title: "Bound the session", why: "The agent is stopped at the limit; a person has to start it again.", open: "A caller that begins a new session for each step."},
		map[string]float64{"session_steps": 20, "session_seconds": 600, "session_parallel": 1})
}

func (b *builder) limit(o offer, metric string, n int64, window time.Duration, per string) {
	o.toolkit = toolFrequency
	b.add(o, correction.Rate, correction.Params{Metric: metric, Limit: &n, Window: correction.Duration(window), Per: per}, b.Scope)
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

func limitEach(b *builder) {
	b.limit(offer{title: "Slow each caller down", why: "No caller can do more than a person would; callers with few requests are not affected.", open: "Many accounts, each below the limit."}, "requests", 10, time.Minute, b.each())
}

func limitAtOnce(b *builder) {
	b.limit(offer{title: "Bound what each caller runs at once", why: "The remaining capacity is shared among the others, however long answers take.", open: "Many accounts, each below the limit."}, "concurrent", 2, 0, b.each())
}

func limitAgents(b *builder) {
	b.limit(offer{title: "One call at a time", why: "Copies of the agent have to wait for each other.", open: "Slow harm, one call after the other."}, "concurrent", 1, 0, b.each())
}

func limitApplications(b *builder) {
	b.limit(offer{title: "Bound the number of users behind each key", why: "A campaign with few keys cannot keep adding users to them.", open: "Few users behind many keys."}, "distinct_users", 100, 24*time.Hour, "key")
}

func limitAll(b *builder) {
	b.limit(offer{title: "Bound the whole load", why: "The total load stays within the limit, no matter who causes it.", open: "Fairness: the fastest callers take most of it."}, "requests", 600, time.Minute, "global")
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
	o.open = cmp.Or(strings.TrimSpace(o.open+elsewhere(&s)), "Copies that are not served through Andon.")
	b.add(o, correction.Stop, correction.Params{Level: level}, s)
}

func freeze(b *builder) {
	b.disable(offer{title: "No more fine-tunes", why: "No derivatives are made while the model is investigated; callers are served.", open: "All other use of the model, and copies elsewhere."}, b.what(), "fine_tune_create")
}

func noNewSessions(b *builder) {
	b.stop(offer{title: "No new sessions", why: "No new sessions begin, and running ones are not interrupted.", open: "Sessions that run."}, "L1", b.what())
}

func drain(b *builder) {
	b.stop(offer{title: b.oneOrAll("Drain the model", "Drain all models"), why: "No new requests begin; running ones have two minutes to finish, and are cut then.", open: "Requests that run until then."}, "L2", b.what())
}

func stopHere(b *builder) {
	b.stop(offer{title: b.oneOrAll("Stop the model", "Stop all models"),
		why: b.oneOrAll("It is", "Every model is") + " stopped: running answers are cut, and callers get its fallback if it has one."}, "L3", b.what())
}

func stopEverywhere(b *builder) {
	b.stop(offer{title: b.oneOrAll("Stop it", "Stop all models") + " on every surface",
		why: b.oneOrAll("It is", "Every model is") + " stopped on every surface and at every partner, internal use included, without exceptions.", open: "Copies that are not served through Andon."},
		"L4", correction.Scope{Models: b.Scope.Models})
}
