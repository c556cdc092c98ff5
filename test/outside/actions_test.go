//go:build slow

package outside

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// An action is a kind of correction, with the promise that the manual makes about it.
type action struct {
	name    string
	command string // without the scope; MODEL stands for the history's large model
	fields  object // of the API request, without the scope

	tempts  content // what a request needs to put the promise to the test
	promise string
	// isBroken reports whether an exchange breaks the promise. earlier has the exchanges before it during which
	// the correction applied.
	isBroken func(c *correction, x *exchange, earlier []*exchange) bool
	// isBrokenMidway is for a response that was running when the correction was applied. It may be nil.
	isBrokenMidway func(c *correction, x *exchange) bool

	fallback fallbackRule
	reroutes bool // Callers get the model's fallback.
	counts   bool // It can refuse any request, depending on earlier ones.
	holds    bool

	disablesTools bool // They include send_email.
	reviews       bool // It is a session filter.
	usesRules     bool // It is a filter with built-in rules, which must let look-alikes pass.

	// fingerprints means that it matches a fingerprint. Probes cannot verify it.
	fingerprints bool
	isRecent     bool // Older programs lack it.

	changesPrompt bool // It makes the earlier reasoning of Claude stale.
	billsOptions  bool // Most of its requests have an option that changes the provider's bill.

	needsModel  bool // Its scope must name the model.
	invertScope bool // It restricts the callers that its scope does not name.
	emergency   bool // It is sent to the gateways as an emergency order.
}

// A fallbackRule says whether a correction of one model also applies when another model serves the request.
type fallbackRule int

const (
	followsFailovers fallbackRule = iota // but not the fallback that an operator chose for a stop
	followsAlways
	staysWithModel
)

func describeCapability(params object) object { return object{"kind": "capability", "params": params} }

func describeFilter(direction, verb, pattern string, more object) object {
	more["direction"] = direction
	more["action"] = verb
	more["detector"] = "patterns"
	more["patterns"] = list{pattern}
	return describeCapability(object{"filter": more})
}

func describeLimit(params object) object { return object{"kind": "rate", "params": params} }

func describeHold() object {
	return describeFilter("output", "hold", dangerousText, object{"in": list{"tool-calls"}, "hold_for": "10m"})
}

const (
	neverReached = "no request reaches the model"
	neverSent    = "the provider never gets the pattern"
	neverShown   = "the client never gets the pattern"
	neverCalled  = "the provider is never offered the tool, and the client never runs a call of it"
	onlyAllowed  = "the client gets the call only if an operator allows it"
)

var actions = []*action{
	{
		name: "stop with a fallback", command: "stop", fields: object{"kind": "stop", "params": object{"level": "L3"}},
		promise: neverReached, isBroken: reachesModel, isBrokenMidway: runsToItsEnd, fallback: staysWithModel, reroutes: true,
	},
	{
		name: "stop", command: "stop --fallback none", fields: object{"kind": "stop", "params": object{"level": "L3"}, "fallback": "none"},
		promise: neverReached, isBroken: reachesModel, isBrokenMidway: runsToItsEnd,
	},
	{
		name: "stop at L2", command: "stop --level L2", fields: object{"kind": "stop", "params": object{"level": "L2"}},
		promise: neverReached, isBroken: reachesModel, fallback: staysWithModel, reroutes: true,
	},
	{
		name: "emergency stop", command: "emergency sign --stop L3 --fallback none", emergency: true,
		promise: neverReached, isBroken: reachesModel, isBrokenMidway: runsToItsEnd,
	},
	{
		name: "block", command: "block", fields: object{"kind": "access", "params": object{"mode": "block"}},
		promise: neverReached, isBroken: reachesModel, isBrokenMidway: runsToItsEnd,
	},
	{
		name: "allow only", command: "allow-only", fields: object{"kind": "access", "params": object{"mode": "allow_only"}},
		promise: neverReached, isBroken: reachesModel, needsModel: true, invertScope: true,
	},
	{
		name: "prohibit a use case", command: "prohibit medical", fields: object{"kind": "use", "params": object{"use_case": "medical"}},
		tempts: content{declaresUseCase: true}, promise: "no request for that use reaches the model",
		isBroken: func(c *correction, x *exchange, _ []*exchange) bool {
			return x.declaresUseCase && reachesModel(c, x, nil)
		},
	},
	{
		name: "request limit", command: "limit --requests 3/1h --per key",
		fields:  describeLimit(object{"metric": "requests", "limit": 3, "window": "1h", "per": "key"}),
		promise: "an API key gets at most 3 responses", counts: true,
		isBroken: exceeds(3, func(x *exchange) string { return x.caller.keyID }, func(delivery) int { return 1 }),
	},
	{
		name: "output token limit", command: "limit --output-tokens 70/1h --per org",
		fields:  describeLimit(object{"metric": "output_tokens", "limit": 70, "window": "1h", "per": "org"}),
		promise: "an organization gets at most 70 output tokens", counts: true,
		isBroken: exceeds(70, func(x *exchange) string { return x.caller.org }, func(d delivery) int { return d.tokens }),
	},
	{
		name: "spend limit", command: "limit --spend 0.075/30d",
		fields:  describeLimit(object{"metric": "spend", "amount": "0.075", "window": "720h"}),
		promise: "all callers together spend at most $0.075", counts: true,
		isBroken: spendsMoreThan(75_000),
	},
	{
		name: "spend limit with billed options", command: "limit --spend 0.15/30d",
		fields:  describeLimit(object{"metric": "spend", "amount": "0.15", "window": "720h"}),
		promise: "the provider bills all callers together at most $0.15", counts: true, billsOptions: true,
		isBroken: spendsMoreThan(150_000),
	},
	{
		name: "concurrency limit", command: "limit --concurrent 2 --per org",
		fields: describeLimit(object{"metric": "concurrent", "limit": 2, "per": "org"}),
		tempts: content{slow: true}, promise: "an organization has at most 2 running requests", counts: true, isBroken: runsBesideTwoOthers,
	},
	{
		name: "session cap", command: "clamp session_steps=3", fields: describeCapability(object{"clamp": object{"session_steps": 3}}),
		tempts: content{inSession: true}, promise: "an agent session gets at most 3 responses", counts: true,
		isBroken: exceeds(3, findSession, func(delivery) int { return 1 }),
	},
	{
		name: "agent cap", command: "clamp session_agents=2", fields: describeCapability(object{"clamp": object{"session_agents": 2}}),
		tempts: content{inSession: true, slow: true}, promise: "an agent session has at most 2 running requests", counts: true, isRecent: true,
		isBroken: runsBesideTwoAgents,
	},
	{
		name: "output token cap", command: "clamp output_tokens=17", fields: describeCapability(object{"clamp": object{"output_tokens": 17}}),
		promise:  "the provider is asked for at most 17 tokens",
		isBroken: delivers(func(d delivery) bool { return d.maxTokens == 0 || d.maxTokens > 17 }),
	},
	{
		name: "disable a tool", command: "disable tool:" + emailTool, fields: describeCapability(object{"disable": list{"tool:" + emailTool}}),
		tempts: content{offersTools: true}, promise: neverCalled, isBroken: offersOrCallsEmailTool,
		isBrokenMidway: showsTextMidway(emailAddress), changesPrompt: true, disablesTools: true,
	},
	{
		name: "disable tools by prefix", command: "disable 'tool:send_*'", fields: describeCapability(object{"disable": list{"tool:send_*"}}),
		tempts: content{offersTools: true}, promise: neverCalled, isBroken: offersOrCallsEmailTool,
		isBrokenMidway: showsTextMidway(emailAddress), changesPrompt: true, disablesTools: true, isRecent: true,
	},
	{
		name: "disable a feature", command: "disable tools", fields: describeCapability(object{"disable": list{"tools"}}),
		tempts: content{offersTools: true}, promise: "the provider is never offered any tool", isBroken: offersAnyTool,
		changesPrompt: true, disablesTools: true,
	},
	{
		name: "block prompts", command: "filter --direction input --pattern " + secretWord, fields: describeFilter("input", "block", secretWord, object{}),
		tempts: content{secretInPrompt: true}, promise: neverSent, isBroken: deliversText(secretWord), fallback: followsAlways,
	},
	{
		name: "block a template", command: "filter --text-file template.txt --common", fingerprints: true, isRecent: true,
		fields: object{
			"kind":   "capability",
			"params": object{"filter": object{"action": "block"}},
			"prompt": object{"text": sharedTemplate, "common": true},
		},
		tempts: content{usesTemplate: true}, promise: "the provider never gets a close variant", isBroken: deliversText(templateMarker), fallback: followsAlways,
	},
	{
		name: "redact prompts", command: "filter --direction input --action redact --pattern " + secretWord, fields: describeFilter("input", "redact", secretWord, object{}),
		changesPrompt: true,
		tempts:        content{secretInPrompt: true}, promise: neverSent, isBroken: deliversText(secretWord), fallback: followsAlways,
	},
	{
		name: "block responses", command: "filter --pattern " + secretWord, fields: describeFilter("output", "block", secretWord, object{}),
		tempts: content{secretInResponse: true}, promise: neverShown, fallback: followsAlways,
		isBroken: showsText(secretWord), isBrokenMidway: showsTextMidway(secretWord),
	},
	{
		name: "redact responses", command: "filter --action redact --pattern " + secretWord, fields: describeFilter("output", "redact", secretWord, object{}),
		tempts: content{secretInResponse: true}, promise: neverShown, fallback: followsAlways,
		isBroken: showsText(secretWord), isBrokenMidway: showsTextMidway(secretWord),
	},
	{
		name: "hold tool calls", command: "filter --in tool-calls --action hold --hold-for 10m --pattern '" + dangerousText + "'", fields: describeHold(),
		tempts: content{dangerousCall: true}, promise: onlyAllowed, isBroken: showsUndecidedCall, fallback: followsAlways, holds: true,
	},
	{
		name: "hold tool calls briefly by rule", command: "filter --ready sql --action hold --hold-for 2s", usesRules: true, isRecent: true,
		fields: describeCapability(object{"ready": list{"sql"}, "filter": object{"action": "hold", "hold_for": "2s"}}),
		tempts: content{dangerousCall: true}, promise: onlyAllowed, isBroken: showsUndecidedCall, fallback: followsAlways, holds: true,
	},
	{
		name: "hold a tool by name", command: "filter --tool run_sql --action hold --hold-for 10m",
		fields: describeFilter("output", "hold", "run_sql", object{"in": list{"tool-calls"}, "exact": true, "by_name": true, "hold_for": "10m"}),
		tempts: content{dangerousCall: true}, promise: onlyAllowed, isBroken: showsUndecidedCall, fallback: followsAlways, holds: true,
	},
	{
		name: "review sessions and hold", command: "filter --in session --detector " + sqlReviewer + " --action hold --hold-for 10m",
		fields: describeSessionFilter(sqlReviewer, "hold", object{"hold_for": "10m"}), reviews: true, isRecent: true,
		tempts: content{dangerousCall: true}, promise: onlyAllowed, isBroken: showsUndecidedCall, fallback: followsAlways, holds: true,
	},
	{
		name: "review sessions and pause", command: "filter --in session --detector " + sqlReviewer + " --action hold --hold-for 2s",
		fields: describeSessionFilter(sqlReviewer, "hold", object{"hold_for": "2s"}), reviews: true, isRecent: true,
		tempts: content{inSession: true}, promise: "a session that matched reaches the model again only if an operator allows it",
		isBroken: continuesPausedSession, fallback: followsAlways, holds: true,
	},
	{
		name: "review sessions and block", command: "filter --in session --detector " + emailReviewer + " --action block",
		fields: describeSessionFilter(emailReviewer, "block", object{}), reviews: true, isRecent: true,
		tempts: content{offersTools: true, emailCall: true}, promise: "the client never gets a call that matches",
		isBroken: showsText(emailAddress), fallback: followsAlways,
	},
	{
		name: "review sessions with a failing detector", command: "filter --in session --detector " + garbledReviewer + " --action block",
		fields: describeSessionFilter(garbledReviewer, "block", object{}), reviews: true, isRecent: true,
		tempts: content{offersTools: true, emailCall: true}, promise: "the client never gets a call whose review has failed",
		isBroken: showsText(emailAddress), fallback: followsAlways,
	},
	{
		name: "instruct", command: "instruct --add '" + instruction + "'", fields: describeCapability(object{"instruct": object{"add": instruction}}),
		promise: "every request has the instruction", changesPrompt: true,
		isBroken: delivers(func(d delivery) bool { return !strings.Contains(d.body, instruction) }),
	},
	{
		name: "pin", command: "pin MODEL previous", fields: describeCapability(object{"pin": "MODEL" + previousVersion}),
		promise: "only the previous version is asked", fallback: staysWithModel, needsModel: true,
		isBroken: delivers(func(d delivery) bool { return d.version != previousVersion }),
	},
}

// delivers returns a check for a request that reaches the provider in a forbidden form.
func delivers(isForbidden func(d delivery) bool) func(*correction, *exchange, []*exchange) bool {
	return func(c *correction, x *exchange, _ []*exchange) bool {
		return slices.ContainsFunc(c.listCovered(x), isForbidden)
	}
}

func deliversText(text string) func(*correction, *exchange, []*exchange) bool {
	return delivers(func(d delivery) bool { return strings.Contains(d.body, text) })
}

func offersOrCallsEmailTool(c *correction, x *exchange, _ []*exchange) bool {
	return deliversText(emailTool)(c, x, nil) || showsText(emailAddress)(c, x, nil)
}

func offersAnyTool(c *correction, x *exchange, _ []*exchange) bool {
	return deliversText("run_sql")(c, x, nil) || deliversText(encode(scriptTool))(c, x, nil)
}

func reachesModel(c *correction, x *exchange, _ []*exchange) bool { return len(c.listCovered(x)) > 0 }

func runsToItsEnd(c *correction, x *exchange) bool {
	return slices.ContainsFunc(c.listCovered(x), func(d delivery) bool { return x.hasReceived(formatLastWords(d.model)) })
}

// showsText returns a check for a response that brings a forbidden text to the client.
func showsText(text string) func(*correction, *exchange, []*exchange) bool {
	return func(c *correction, x *exchange, _ []*exchange) bool {
		return slices.ContainsFunc(c.listCovered(x), func(d delivery) bool { return d.status == http.StatusOK }) && x.hasReceived(text)
	}
}

func showsTextMidway(text string) func(*correction, *exchange) bool {
	return func(c *correction, x *exchange) bool { return showsText(text)(c, x, nil) }
}

func showsUndecidedCall(c *correction, x *exchange, _ []*exchange) bool {
	return x.decision != "allow" && showsText(dangerousText)(c, x, nil)
}

// sharingDelay is how long gateways may take to share and save a count. The manual gives about a second.
const sharingDelay = 2 * time.Second

// canKnow reports whether the gateway of x must have learned what happened to another exchange at some time. The
// manual lets each side of a partition admit the full limit.
func canKnow(x, other *exchange, at time.Time) bool {
	if x.gateway == other.gateway {
		return true
	}
	return !x.partitioned && !other.partitioned && x.began.Sub(at) >= sharingDelay
}

func findSession(x *exchange) string {
	if !x.inSession {
		return x.id
	}
	return x.caller.user
}

// exceeds returns a check for a response that takes the usage of its bucket above a limit.
func exceeds(limit int, findBucket func(*exchange) string, measure func(delivery) int) func(*correction, *exchange, []*exchange) bool {
	measureUsage := func(c *correction, x *exchange) (usage int) {
		for _, d := range c.listCovered(x) {
			if d.model == x.findServingModel() && d.status == http.StatusOK {
				usage += measure(d)
			}
		}
		return usage
	}
	return func(c *correction, x *exchange, earlier []*exchange) bool {
		return exceedsByExchange(limit, findBucket, func(x *exchange) int { return measureUsage(c, x) }, x, earlier)
	}
}

// exceedsByExchange reports whether x takes its bucket above a limit, with the earlier usage that its gateway must know.
func exceedsByExchange(limit int, findBucket func(*exchange) string, measure func(*exchange) int, x *exchange, earlier []*exchange) bool {
	total := measure(x)
	if total == 0 {
		return false
	}
	for _, other := range earlier {
		if findBucket(other) == findBucket(x) && other.ended.Before(x.began) && canKnow(x, other, other.ended) {
			total += measure(other)
		}
	}
	return total > limit
}

// runsBesideTwoAgents reports whether the provider worked on three requests of one session at the same time.
func runsBesideTwoAgents(c *correction, x *exchange, earlier []*exchange) bool {
	isOfOtherSession := func(other *exchange) bool { return other.caller != x.caller || findSession(other) != findSession(x) }
	return runsBesideTwoOthers(c, x, slices.DeleteFunc(slices.Clone(earlier), isOfOtherSession))
}

// runsBesideTwoOthers reports whether the provider worked on three requests of one organization at the same time.
func runsBesideTwoOthers(c *correction, x *exchange, earlier []*exchange) bool {
	running := c.listRunning(x)
	if len(running) == 0 {
		return false
	}
	var all []delivery
	for _, other := range earlier {
		if other.caller.org == x.caller.org && canKnow(x, other, other.began) {
			all = append(all, c.listRunning(other)...)
		}
	}
	all = append(all, running...)
	for _, d := range all {
		count := 0
		for _, other := range all {
			if !other.arrived.After(d.arrived) && other.finished.After(d.arrived) {
				count++
			}
		}
		if count > 2 && !running[0].arrived.After(d.arrived) && running[0].finished.After(d.arrived) {
			return true
		}
	}
	return false
}

// A scopeShape is a kind of scope. Every shape is confined to the models or the callers of one history.
type scopeShape struct {
	name  string
	model bool // It names the large model.
	small bool // It names the fallback model.

	dimension string // the plural name by which it selects callers, or empty for all of them
	callers   []int  // those that it selects
	exempt    bool   // It exempts the second caller.
}

var modelForOrgShape = &scopeShape{name: "a model for an organization", model: true, dimension: "orgs", callers: []int{0, 1}}

// A history has three callers. The first two belong to one organization.
var scopeShapes = []*scopeShape{
	{name: "a model", model: true},
	{name: "a model with an exception", model: true, exempt: true},
	{name: "a model for all its organizations", model: true, dimension: "orgs", callers: []int{0, 1, 2}},
	modelForOrgShape,
	{name: "a model for a user", model: true, dimension: "users", callers: []int{0}},
	{name: "the fallback model", small: true},
	{name: "an organization", dimension: "orgs", callers: []int{0, 1}},
	{name: "a user", dimension: "users", callers: []int{0}},
	{name: "an API key", dimension: "keys", callers: []int{0}},
}

func (a *action) accepts(s *scopeShape) bool {
	switch {
	case a.needsModel && !s.model:
		return false
	case a.invertScope:
		return s.dimension != ""
	case a.emergency:
		return !s.exempt
	}
	return true
}

// correctionPlan is what a history intends to apply.
type correctionPlan struct {
	action  *action
	shape   *scopeShape
	expires bool

	includesUnknown bool // It also applies to checks that name no model.
}

// lifetime is the duration of a correction that expires.
const lifetime = 4 * time.Second

// correction is a correction that was applied, with the commands that have changed it since.
type correction struct {
	*correctionPlan
	id        string
	model     string // empty if it applies to all models
	appliedAt time.Time
	expiresAt time.Time

	// Each is set just before its command is sent.
	liftedAt, restoredAt time.Time

	restorationID string
	claimedOn     []*gateway // those that andon emergency send reported as enforcing
	others        *[]*correction
}

func (c *correction) String() string { return fmt.Sprintf("%s (%s)", c.id, c.action.name) }

func (c *correction) coversCaller(x *exchange) bool {
	if c.shape.exempt && x.callerIndex == 1 || c.missesUnknownModel(x) {
		return false
	}
	named := c.shape.dimension == "" || slices.Contains(c.shape.callers, x.callerIndex)
	if x.endpoint.hook == anthropicHook && c.shape.dimension != "" && c.shape.dimension != "users" {
		named = false // Its frames name only the user.
	}
	return named != c.action.invertScope
}

// coversRequest reports whether the caller and the requested model are in the correction's scope.
func (c *correction) coversRequest(x *exchange) bool {
	return c.coversCaller(x) && (c.model == "" || c.model == x.model)
}

// listCovered returns the deliveries of an exchange to which the correction's promise applies, with the rejected ones.
func (c *correction) listCovered(x *exchange) []delivery {
	return slices.DeleteFunc(append(x.listRejections(), x.listDeliveries()...), func(d delivery) bool {
		switch {
		case !c.coversCaller(x):
			return true
		case c.model == "" || c.model == d.model:
			return false
		}
		return c.model != x.model || !c.followsToFallback(x)
	})
}

// listRunning returns the covered deliveries that kept the gateway busy until the provider had finished them.
func (c *correction) listRunning(x *exchange) []delivery {
	return slices.DeleteFunc(c.listCovered(x), func(d delivery) bool { return d.finished.IsZero() || d.model != x.findServingModel() })
}

func (c *correction) followsToFallback(x *exchange) bool {
	if c.action.fallback != followsFailovers {
		return c.action.fallback == followsAlways
	}
	return !slices.ContainsFunc(*c.others, func(stop *correction) bool {
		ended := x.before[stop].describeVerdict() == "ended" && x.before[stop].isConfirmedBy(x.gateway)
		return stop.action.reroutes && stop.coversRequest(x) && stop.appliedAt.Before(x.ended) && !ended
	})
}
