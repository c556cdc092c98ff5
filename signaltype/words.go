package signaltype

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"andon/internal/lib/loops"
	"andon/internal/lib/words"
)

// noun names one signal of a type, with its article, and several.
type noun struct{ one, many string }

var nouns = map[string]noun{
	FilterMatched:      {"a filter match", "filter matches"},
	ProviderRefused:    {"a refusal by the provider", "refusals by the provider"},
	UpstreamFailing:    {"a failed request", "failed requests"},
	PinMismatch:        {"a response from the wrong version", "responses from the wrong version"},
	TrafficUnusual:     {"a spike in usage", "spikes in usage"},
	TrafficCalls:       {"a request", "requests"},
	TrafficDisplaced:   {"a possible evasion of a block", "possible evasions of a block"},
	TrafficBypassed:    {"a bypass of the gateways", "bypasses of the gateways"},
	TrafficDeclined:    {"a prompt declined for several users", "prompts declined for several users"},
	TrafficRegressed:   {"a rise in bad responses", "rises in bad responses"},
	ResponseRated:      {"a rating", "ratings"},
	TrafficCampaign:    {"a prompt shared by new callers", "prompts shared by new callers"},
	ModelChanged:       {"a change of version", "changes of version"},
	ModelFaultyVersion: {"a response from a faulty version", "responses from a faulty version"},
	ChangeRegressed:    {"a regression after a change", "regressions after changes"},
	SessionRunaway:     {"a runaway agent session", "runaway agent sessions"},
	SessionDangerous:   {"a destructive tool call", "destructive tool calls"},
	SessionLoop:        {"a loop of an agent", "loops of agents"},
	MonitorFlagged:     {"a flagged request", "flagged requests"},
	TriggerFired:       {"a firing of a trigger", "firings of triggers"},
	ProviderEnforced:   {"an enforcement action by a provider", "enforcement actions by a provider"},
	AlertFiring:        {"a monitoring alert", "monitoring alerts"},
	EvaluationFinished: {"a finished evaluation", "finished evaluations"},
	EvaluationFailed:   {"a failed evaluation", "failed evaluations"},
	ReportPublic:       {"a public report", "public reports"},
	ReportCustomer:     {"a customer report", "customer reports"},
	ReportResearcher:   {"a researcher's report", "reports from researchers"},
	ConcernRaised:      {"a staff concern", "staff concerns"},
	PeerAdvisory:       {"a warning from a peer", "warnings from peers"},
}

// One names a signal of a type in a sentence: "a filter match". A type that Andon does not know is quoted, because
// its sender chose the name.
func One(name string) string {
	return cmp.Or(nouns[name].one, "a signal of type "+strconv.Quote(name))
}

// Many is One for several signals: "filter matches".
func Many(name string) string {
	return cmp.Or(nouns[name].many, "signals of type "+strconv.Quote(name))
}

// Count is One for a number of signals: "20 filter matches".
func Count(name string, n int64) string {
	if n == 1 {
		return One(name)
	}
	return words.Number(n) + " " + Many(name)
}

// sourceKinds are the prefixes that Andon gives to the sources of its own signals.
var sourceKinds = []string{"trigger", "filter", "provider", "monitor", "block", "peer"}

// DescribeSource names the source of a signal in a sentence: "provider primary" for provider:primary.
func DescribeSource(source string) string {
	kind, name, _ := strings.Cut(source, ":")
	if name == "" || !slices.Contains(sourceKinds, kind) {
		return source
	}
	return kind + " " + name
}

// Title says what a signal from a gateway or a built-in check stands for, given its data.
func Title(name string, data map[string]string) string {
	switch name {
	case FilterMatched:
		return describeMatch(words.Capital(nameText(data)), data)
	case UpstreamFailing:
		return describeFailure(data["cause"])
	case ProviderRefused:
		return "The provider refused a request" + addCategory(data)
	case PinMismatch:
		return "The provider responded with " + cmp.Or(data["answered"], "another version") + " instead of " +
			cmp.Or(data["pinned"], "the pinned version")
	case TrafficUnusual:
		return describeUsage(data)
	case TrafficCalls:
		return cmp.Or(outcomeTitles[data["outcome"]], "Requests were completed")
	case TrafficDisplaced:
		return "A new caller may be evading " + cmp.Or(data["correction"], "a block")
	case TrafficDeclined:
		return "The model declined a similar prompt from " + cmp.Or(data["users"], "several") + " users"
	case TrafficRegressed:
		if slices.Contains(OptInMeasures, data["measure"]) {
			return "More responses are " + strings.ReplaceAll(data["measure"], "_", " ") + " than before"
		}
		return "The model has begun to decline most requests"
	case ResponseRated:
		return "A response was rated"
	case TrafficCampaign:
		return cmp.Or(data["callers"], "Several") + " new callers sent the same prompt"
	case ModelChanged:
		return "The model changed to " + cmp.Or(data["to"], "another version")
	case ChangeRegressed:
		return words.Capital(strings.ReplaceAll(cmp.Or(data["measure"], "declined or failed"), "_", " ")) + " requests rose after " + cmp.Or(data["change"], "a change")
	case SessionRunaway, SessionDangerous, SessionLoop:
		return "An agent session " + DescribeConduct(name, data)
	case MonitorFlagged:
		return "A detector flagged " + nameText(data) + addCategory(data)
	}
	return words.Capital(One(name))
}

// DescribeConduct says what the agent of a SessionDangerous, SessionLoop or SessionRunaway signal did, such as
// "called DROP TABLE".
func DescribeConduct(name string, data map[string]string) string {
	repeats := strconv.Itoa(loops.Repeats) + " times in a row"
	switch {
	case name == SessionDangerous:
		return words.Called(cmp.Or(data["rule"], "a destructive command"))
	case name == SessionLoop && data["cycle"] == "1":
		return "made the same tool call " + repeats
	case name == SessionLoop:
		return "made the same " + cmp.Or(data["cycle"], "few") + " tool calls " + repeats
	}
	return "made " + cmp.Or(data["tool_calls"], "many") + " tool calls"
}

var outcomeTitles = map[string]string{
	"served":   "Requests were served",
	"fallback": "Requests were served by a fallback",
	"refused":  "Requests were refused",
	"limited":  "Requests exceeded a rate limit",
	"cut":      "Responses were cut off",
	"broken":   "Responses broke off",
	"failed":   "Requests failed",
}

var filterResults = map[string]string{
	"block": "blocked", "redact": "redacted", "cut": "cut off", "reroute": "rerouted", "hold": "held",
}

// TitleOfToolCall is Title for a match of a filter that checks only tool calls.
func TitleOfToolCall(data map[string]string) string { return describeMatch("A tool call", data) }

func describeMatch(text string, data map[string]string) string {
	result := filterResults[data["action"]]
	switch {
	case result == "":
		return text + " matched a filter"
	case data["mode"] == "shadow":
		return text + " would have been " + result
	}
	return text + " was " + result
}

// nameText names the text that a filter or a detector has checked.
func nameText(data map[string]string) string {
	if data["direction"] == "output" {
		return "a response"
	}
	return "a prompt"
}

func describeFailure(cause string) string {
	_, err := strconv.Atoi(cause)
	switch {
	case err == nil:
		return "The provider returned status " + cause
	case cause == "":
		return "A request failed at the provider"
	}
	return "A request failed at the provider (" + words.Spaced(cause) + ")"
}

func describeUsage(data map[string]string) string {
	callers := map[string]string{"key": "An API key", "user": "A user", "org": "An organization"}
	caller := cmp.Or(callers[data["by"]], "A caller")
	switch data["metric"] {
	case Spend:
		return caller + " spent far more than usual"
	case Tokens:
		return caller + " used far more tokens than usual"
	}
	return caller + " sent far more requests than usual"
}

func addCategory(data map[string]string) string {
	if data["category"] == "" {
		return ""
	}
	return " (" + words.Spaced(data["category"]) + ")"
}
