// Package signaltype lists the types of signals that Andon knows: who sends each, and what it
// holds. A plan can declare more. A signal of an unknown type is accepted all the same; the list
// is there to catch typing mistakes in senders and triggers. The package does no I/O.
package signaltype

import (
	"math"
	"slices"

	"andon/correction"
)

// Origin is where the signals of a type come from.
type Origin string

// The origins.
const (
	Gateway Origin = "gateway" // Andon derives them from the traffic of its gateways
	Outside Origin = "outside" // people and other systems send them
)

// Type describes the signals of one type.
type Type struct {
	Name    string
	From    Origin
	Sender  string   // who sends it, in words
	Public  bool     // anyone can send it, without an account
	Says    string   // what one signal stands for
	Fields  []string // members of its data, which a trigger's where can name
	Amounts []string // numbers that a trigger can sum

	Values map[string][]string // all values of those fields that have a fixed set
}

// The names of the known types.
const (
	FilterMatched      = "filter.matched"
	ProviderRefused    = "provider.refused"
	UpstreamFailing    = "upstream.failing"
	PinMismatch        = "pin.mismatch"
	TrafficUnusual     = "traffic.unusual"
	TrafficCalls       = "traffic.calls"
	TrafficDisplaced   = "traffic.displaced"
	TrafficBypassed    = "traffic.bypassed"
	TrafficCampaign    = "traffic.campaign"
	TrafficDeclined    = "traffic.declined"
	ResponseRated      = "response.rated"
	TrafficRegressed   = "traffic.regressed"
	ModelChanged       = "model.changed"
	ModelFaultyVersion = "model.faulty_version"
	ChangeRegressed    = "change.regressed"
	SessionRunaway     = "session.runaway"
	SessionDangerous   = "session.dangerous"
	SessionLoop        = "session.loop"
	MonitorFlagged     = "monitor.flagged"
	TriggerFired       = "trigger.fired"
	ProviderEnforced   = "provider.enforced"
	AlertFiring        = "alert.firing"
	EvaluationFinished = "evaluation.finished"
	EvaluationFailed   = "evaluation.failed"
	ReportPublic       = "report.public"
	ReportCustomer     = "report.customer"
	ReportResearcher   = "report.researcher"
	ConcernRaised      = "concern.raised"
	PeerAdvisory       = "peer.advisory"
)

// OptInMeasures are the measures of TrafficRegressed and ChangeRegressed that a trigger counts only if it names them.
var OptInMeasures = []string{"malformed", "truncated", "rated_bad"}

// The amounts of TrafficCalls.
const (
	Requests     = "requests"
	Tokens       = "tokens"
	OutputTokens = "output_tokens" // the part of Tokens that the model wrote
	CachedTokens = "cached_tokens" // the part of Tokens that the provider read from its cache
	ToolCalls    = "tool_calls"
	Spend        = "spend"    // USD, at the prices in the configuration
	Checked      = "checked"  // responses that were checked for a refusal by the model
	Declined     = "declined" // those of them in which the model declined
)

// The values of the field "cost" of TrafficCalls. Gateways of 0.7 and earlier leave it out.
const (
	CostReported  = "reported"  // The provider has reported the usage.
	CostEstimated = "estimated" // It has not, so the tokens and the spend are estimates.
	CostUnpriced  = "unpriced"  // The model has no price, so the spend lacks these requests.
	CostNone      = "none"      // No model has worked on the requests.
)

// The values of the field "fault" of UpstreamFailing, which other failures of the provider lack. This signal and
// TrafficCalls have the field "entry" if the configured model has a base, which is then the signal's model.
// Its field "fallback_for" names the model at which the same request has already failed.
const (
	FaultWithdrawn = "withdrawn" // the provider says that it does not have the configured model
	FaultRequest   = "request"   // the caller's choice of a path, a version or a provider key can explain the error
	FaultNoCredit  = "no_credit" // the gateway's account at the provider has an empty balance, or has reached its spending cap
	FaultDisabled  = "disabled"  // the provider has disabled that account
	FaultRejected  = "rejected"  // the provider rejects nearly all requests with the same error, so the gateway has failed over

	FaultNoCapacity = "no_capacity" // the status is 429, but the provider lacks capacity, and the account has reached no quota
)

// The values of the field "rule_kind" of SessionDangerous.
const (
	RuleNamed   = "named"   // the rule knows the command, such as DROP TABLE
	RuleGeneral = "general" // the rule matches a verb or a method, whatever the program
)

// The values of the field "seen_at" of SessionDangerous and SessionLoop.
const (
	SeenInResponse = "response" // in a model's response, at the proxy or at another endpoint
	SeenAtHook     = "hook"     // in a check from an agent's hook
)

// MonitorSource, followed by the name of a detector, is the source of its MonitorFlagged signals.
const MonitorSource = "monitor:"

const gateways = "gateways"

var directions = []string{"input", "output"}

var places = []string{SeenInResponse, SeenAtHook}

var known = []Type{
	{Name: FilterMatched, From: Gateway, Sender: gateways, Says: "a filter matched a prompt or a response", Fields: []string{"mode", "direction", "action"},
		Values: map[string][]string{"mode": {"enforce", "shadow"}, "direction": directions, "action": {"block", "redact", "cut", "reroute", "hold"}}},
	{Name: ProviderRefused, From: Gateway, Sender: gateways, Says: "the provider refused a request or ended its response for safety reasons", Fields: []string{"category"}},
	{Name: UpstreamFailing, From: Gateway, Sender: gateways, Says: "a request failed at the provider with an error such as 5xx or 429, no response, or a broken stream", Fields: []string{"cause", "fault", "entry", "fallback_for"},
		Values: map[string][]string{"fault": {FaultWithdrawn, FaultRequest, FaultNoCredit, FaultDisabled, FaultRejected, FaultNoCapacity}}},
	{Name: PinMismatch, From: Gateway, Sender: gateways, Says: "the provider responded with a model other than the pinned version", Fields: []string{"pinned", "answered"}},
	{Name: TrafficUnusual, From: Gateway, Sender: "the control plane, gateways", Says: "an API key, organization or user is far above its usual usage", Fields: []string{"by", "metric", "used", "usual", "rule", "at"},
		Values: map[string][]string{"by": {"key", "user", "org"}, "metric": {Requests, Tokens, Spend}, "rule": {"sustained", "burst", "runaway"}}},
	{Name: TrafficCalls, From: Gateway, Sender: gateways, Says: "completed requests, counted by model, API key, user and outcome",
		Fields: []string{"outcome", "entry", "result", "route", "wire", "task", "own_format", "streamed", "token_limit", "moved_from", "moved_to", "moved_by",
			"status", "error_code", "error_option", "error_digest", "refusal", "refusal_cause", "refused_by",
			"trouble", "lane", "policy_refusal", "wait_seconds", "pause_seconds", "span_ms", "cost",
			"derivative", "version", "served_version", "asked_model", "asked_derivative", "asked_version"},
		Amounts: []string{Requests, Tokens, OutputTokens, CachedTokens, ToolCalls, Spend, Checked, Declined, "checked_malformed", "malformed", "checked_truncated", "truncated"},
		Values: map[string][]string{
			"outcome": {"served", "fallback", "refused", "limited", "cut", "broken", "failed"},
			"result":  {"served", "failed", "rejected", "waiting", "abandoned", "refused"},
			"refusal": {"intended", "unintended"},
			"trouble": {"empty", "stalled"},
			"lane":    {"best_effort", "own_key"},
		}},
	{Name: TrafficDisplaced, From: Gateway, Sender: "the control plane", Says: "a new caller shares a rare trait with a blocked caller, and may be evading the block", Fields: []string{"correction", "shares"}},
	{Name: TrafficBypassed, From: Gateway, Sender: "the control plane", Says: "a model server or provider counted output tokens that no gateway reported", Fields: []string{"usage_source", "rule", "provider_key", "tokens"},
		Values: map[string][]string{"rule": {"other_key", "excess", "after_stop"}}},
	{Name: TrafficCampaign, From: Gateway, Sender: "the control plane", Says: "10 new callers sent the same prompt within an hour, and no older caller did", Fields: []string{"callers", "group"}},
	{Name: TrafficDeclined, From: Gateway, Sender: "the control plane", Says: "the model declined a similar prompt from 5 or more users within an hour", Fields: []string{"users", "declined", "requests", "examples", "group"}},
	{Name: TrafficRegressed, From: Gateway, Sender: "the control plane", Says: "clearly more of an API key's responses have a mark than before, and no change is known",
		Fields: []string{"measure", "rating", "before", "before_total", "after", "after_total"}, Values: map[string][]string{"measure": append([]string{"declined"}, OptInMeasures...)}},
	{Name: ResponseRated, From: Gateway, Sender: gateways, Says: "somebody sent a rating, which Andon has not yet matched with its request", Fields: []string{"id", "rating", "name"}},
	{Name: ModelChanged, From: Gateway, Sender: "the control plane", Says: "the provider's responses or the configuration name a new version of a model", Fields: []string{"from", "to"}},
	{Name: ModelFaultyVersion, From: Gateway, Sender: "the control plane", Says: "the provider responded with a version that has failed an eval, although gateways asked for another"},
	{Name: ChangeRegressed, From: Gateway, Sender: "the control plane", Says: "clearly more requests fail or have a mark, since a system prompt or a model's version changed",
		Fields: []string{"change", "kind", "measure", "rating", "before", "before_total", "after", "after_total"},
		Values: map[string][]string{"kind": {"prompt", "version"}, "measure": append([]string{"declined", "failed"}, OptInMeasures...)}},
	{Name: SessionRunaway, From: Gateway, Sender: gateways, Says: "an agent session and its subagents made 500 tool calls, or doubled their calls since the last report", Fields: []string{"tool_calls"}},
	{Name: SessionDangerous, From: Gateway, Sender: gateways, Says: "an agent made a destructive tool call that Andon did not refuse and no operator allowed", Fields: []string{"rule", "set", "rule_kind", "seen_at"},
		Values: map[string][]string{"rule_kind": {RuleNamed, RuleGeneral}, "seen_at": places}},
	{Name: SessionLoop, From: Gateway, Sender: gateways, Says: "an agent repeated a cycle of one to five tool calls ten times in a row", Fields: []string{"cycle", "seen_at"},
		Values: map[string][]string{"seen_at": places}},
	{Name: MonitorFlagged, From: Gateway, Sender: gateways, Says: "a detector that monitors traffic flagged a prompt or a response", Fields: []string{"direction", "category"},
		Values: map[string][]string{"direction": directions}},
	{Name: TriggerFired, From: Gateway, Sender: "the control plane", Says: "a trigger in the plan fired (other triggers cannot count this type)", Fields: []string{"signal", "source"}},
	{Name: ProviderEnforced, From: Outside, Sender: "provider webhooks", Says: "a provider warned about an account or user, or restricted one", Fields: []string{"event", "action", "id"}},
	{Name: AlertFiring, From: Outside, Sender: "Alertmanager, PagerDuty clients", Says: "an alert is firing in your monitoring system"},
	{Name: EvaluationFinished, From: Outside, Sender: "evaluations", Says: "an evaluation of a model finished", Fields: []string{"evaluation", "passed", "url"}},
	{Name: EvaluationFailed, From: Outside, Sender: "evaluations", Says: "a model failed an evaluation", Fields: []string{"evaluation", "passed", "url"}},
	{Name: ReportPublic, From: Outside, Sender: "the public report form", Public: true, Says: "a member of the public reported a problem", Fields: []string{"topic", "report"}},
	{Name: ReportCustomer, From: Outside, Sender: "support staff, help desks", Says: "a customer reported a problem"},
	{Name: ReportResearcher, From: Outside, Sender: "the public report form", Public: true, Says: "a researcher reported a vulnerability", Fields: []string{"topic", "report"}},
	{Name: ConcernRaised, From: Outside, Sender: "operators", Says: "a staff member raised a concern"},
	{Name: PeerAdvisory, From: Outside, Sender: "peers", Says: "a peer sent, updated or revoked a warning", Fields: []string{"bundle", "revoked"}},
}

// All returns the known types, those of gateways first. Their lists must not be changed.
func All() []Type { return slices.Clone(known) }

// Find returns the known type of this name.
func Find(name string) (Type, bool) {
	if i := slices.IndexFunc(known, func(t Type) bool { return t.Name == name }); i >= 0 {
		return known[i], true
	}
	return Type{}, false
}

// Names returns the names of the known types, followed by the declared ones.
func Names(declared ...string) []string {
	names := make([]string, 0, len(known)+len(declared))
	for _, t := range known {
		names = append(names, t.Name)
	}
	return append(names, declared...)
}

// Nearest returns the known or declared type that was probably meant by name; "" if none is alike.
func Nearest(name string, declared ...string) string {
	return correction.Nearest(name, Names(declared...))
}

// Unit is an amount of one. Amounts are whole millionths, so that a sum does not depend on the
// order of its terms.
const Unit = 1_000_000

// Millionths converts a number to an amount. NaN and negative numbers give 0; numbers above
// 9.2e12 give the largest amount.
func Millionths(x float64) int64 {
	switch x = math.Round(x * Unit); {
	case x >= math.MaxInt64:
		return math.MaxInt64
	case x > 0:
		return int64(x)
	}
	return 0
}

// Sum adds two counts or amounts that are not negative. It stops at the largest int64.
func Sum(a, b int64) int64 { return a + min(b, math.MaxInt64-a) }
