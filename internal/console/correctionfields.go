package console

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/execution/values"
	"andon/internal/lib/slicesx"
)

// choice is an option of a field, with its label.
type choice struct{ Value, Says string }

// correctionField is an input of the New correction form.
type correctionField struct {
	Name, Label, Placeholder, Help string

	Options   []choice // the first is the default; nil for a text field
	Several   bool     // takes values separated by commas
	Wide      bool
	Dimension correction.Dimension // of a condition or an exception
	Prefix    string               // turns a value into one of Dimension
	Needs     string               // the choice without which the stylesheet hides the field, as its class needs-NAME

	Value   string // set by [newCorrectionPage.Fill]
	Invalid bool   // likewise
}

// correctionAction is an action with its fields. No two actions share a field, so a value never moves between them.
type correctionAction struct {
	Name, Label, Summary, Icon string
	Fields, More               []correctionField
}

func (a correctionAction) listFields() []correctionField { return slices.Concat(a.Fields, a.More) }

var refuseInstead = []choice{{"", "None (refuse)"}}

var correctionActions = []correctionAction{
	{Name: "block", Label: "Block", Summary: "Refuse specific callers", Icon: "ban", Fields: []correctionField{
		{Name: "block_fallback", Label: "Fallback model", Options: refuseInstead},
		{Name: "linked", Label: "Also block linked callers", Several: true, Options: []choice{
			{"", "No"}, {"device", "Same device"}, {"payment", "Same payment method"}, {"org", "Same organization"}}},
		newQuietField("block"),
	}},
	{Name: "allow", Label: "Allow only", Summary: "Refuse everyone else", Icon: "lock", Fields: []correctionField{
		{Name: "allow_fallback", Label: "Fallback model", Options: refuseInstead, Wide: true,
			Help: "The scope below lists the callers who keep access. Everyone else is refused."},
		newQuietField("allow"),
	}},
	{Name: "limit", Label: "Rate limit", Summary: "Limit requests, tokens or spend", Icon: "gauge", Fields: []correctionField{
		{Name: "limit", Label: "Limit"},
		{Name: "metric", Label: "Unit", Options: []choice{
			{"requests", "Requests"}, {"spend", "US dollars"}, {"input_tokens", "Input tokens"}, {"uncached_input_tokens", "Uncached input tokens"},
			{"output_tokens", "Output tokens"}, {"total_tokens", "Total tokens"}, {"tool_calls", "Tool calls"},
			{"concurrent", "Concurrent requests"}, {"distinct_users", "Distinct users"}, {"distinct_apps", "Distinct applications"}}},
		{Name: "window", Label: "Window", Needs: "rate", Options: []choice{{"1m", "Per minute"}, {"1s", "Per second"}, {"1h", "Per hour"}, {"1d", "Per day"}, {"7d", "Per 7 days"}, {"30d", "Per 30 days"}, {"month", "Per calendar month (a budget)"}}},
		{Name: "per", Label: "Counted per", Options: []choice{
			{"org", "Organization"}, {"key", "API key"}, {"user", "User"}, {"ip", "IP address"}, {"model", "Model"}, {"global", "All callers together"}}},
		{Name: "on_exceed", Label: "Over the limit", Options: []choice{{"", "Refuse"}, {"queue", "Queue up to 30 s"}}},
	}, More: []correctionField{
		{Name: "instead_of", Label: "Replaces limit", Placeholder: "c-9", Help: "Keeps what that limit has counted."},
	}},
	{Name: "filter", Label: "Filter", Summary: "Match text or a classifier", Icon: "filter", Fields: []correctionField{
		{Name: "text", Label: "Text to match (one per line)", Needs: "text", Wide: true},
		{Name: "match", Label: "Match as", Options: []choice{{"", "Plain text"}, {"regexp", "Regular expression"}, {"like", "Prompt of a request ID"}, {"classifier", "Classifier name"},
			{"secrets", "Secrets (built in)"}, {"personal-data", "Personal data (built in)"}}},
		{Name: "direction", Label: "Look in", Options: []choice{{"output", "Responses"}, {"input", "Prompts"}, {"both", "Both"}}},
		{Name: "on_match", Label: "On a match", Options: []choice{
			{"block", "Block"}, {"redact", "Redact"}, {"cut", "Cut the stream"}, {"reroute", "Use the fallback"}, {"hold", "Hold for an operator"}}},
		{Name: "in", Label: "Part of the response", Needs: "responses", Several: true,
			Options: append([]choice{{"", "Default"}, {"tool-calls", "Tool calls"}, {"text", "Text"}, {"reasoning", "Reasoning"}}, sessionChoices...)},
		{Name: "ready", Label: "Dangerous tool calls", Needs: "responses", Several: true, Options: readyChoices},
		{Name: "hold_for", Label: "Hold time", Needs: "hold", Placeholder: "2m"},
	}, More: []correctionField{
		{Name: "filter_fallback", Label: "Fallback model", Needs: "reroute", Options: []choice{{"", "Default"}}},
		{Name: "arguments", Label: "Tool arguments", Needs: "responses", Several: true, Help: "Separate names with commas."},
		{Name: "common", Label: "Text common for the API key", Needs: "like", Options: []choice{{"", "Leave out"}, {"1", "Match its variants"}}},
		{Name: "threshold", Label: "Classifier threshold", Needs: "score", Placeholder: "0.5"},
		{Name: "on_error", Label: "If the classifier fails", Needs: "classifier", Options: []choice{{"", "Refuse"}, {"pass", "Let it pass"}}},
		{Name: "lag", Label: "Lag", Needs: "session", Placeholder: "0", Help: "Responses that may go ahead during their reviews."},
		newQuietField("filter"),
	}},
	holdAction,
	{Name: "disable", Label: "Disable tool or feature", Summary: "Remove it from requests", Icon: "power", Fields: []correctionField{
		{Name: "tools", Label: "Tools", Several: true, Help: "Separate names with commas. For a whole MCP server, end with a star: mcp__github__*"},
		{Name: "feature", Label: "Built-in feature", Several: true, Options: []choice{{"", "None"}}},
	}},
	{Name: "cap", Label: "Cap values", Summary: "Limit length or sessions", Icon: "cap", Fields: []correctionField{
		newCapField("output_tokens", "Output tokens"), newCapField("reasoning_tokens", "Reasoning tokens"),
		newCapField("context_tokens", "Context tokens"), newCapField("session_steps", "Steps per session"),
	}, More: []correctionField{
		newCapField("temperature", "Temperature"), newCapField("messages", "Messages"), newCapField("choices", "Choices"),
		newCapField("session_spend", "Dollars per session"), newCapField("session_tool_calls", "Tool calls per session"),
		newCapField("session_seconds", "Seconds per session"), newCapField("session_parallel", "Session concurrency"),
		newCapField("session_agents", "Parallel agents per session"),
	}},
	instructAction,
	{Name: "rollback", Label: "Roll back version", Summary: "Serve an earlier version", Icon: "undo", Fields: []correctionField{
		{Name: "pin", Label: "Version to serve", Wide: true, Options: []choice{{"", "Select a version"}, {"previous", "The previous version"}}},
	}},
	{Name: "prohibit", Label: "Prohibit use", Summary: "Refuse a use case", Icon: "bank", Fields: []correctionField{
		{Name: "use", Label: "Use case", Options: []choice{{"", "Select a use case"}}},
		{Name: "detector", Label: "Classifier", Placeholder: "None (callers declare it)"},
		{Name: "acknowledge", Label: "Callers may acknowledge within", Placeholder: "No acknowledgement"},
		newQuietField("prohibit"),
	}},
	{Name: "failover", Label: "Fail over", Summary: "Avoid a failing provider", Icon: "change", Fields: []correctionField{
		{Name: "failover_fallback", Label: "Fallback model", Wide: true, Options: []choice{{"", "The model’s own"}}},
	}},
	{Name: "stop", Label: "Stop", Summary: "Take a model offline", Icon: "stop", Fields: []correctionField{
		{Name: "stop_fallback", Label: "Fallback model", Wide: true, Options: []choice{{"", "The model’s own, if any"}, {"none", "None (refuse)"}}},
	}, More: []correctionField{
		{Name: "level", Label: "Level", Wide: true, Options: listLevelChoices("L3", "L2", "L1", "L0", "L4")},
	}},
}

func newQuietField(action string) correctionField {
	return correctionField{Name: action + "_quiet", Label: "Refusal", Options: []choice{{"", "Name the correction"}, {"1", "Quiet (no details)"}}}
}

func newCapField(name, label string) correctionField {
	return correctionField{Name: name, Label: label, Placeholder: "No cap"}
}

func newConditionField(name, label string, d correction.Dimension) correctionField {
	return correctionField{Name: name, Label: label, Dimension: d, Several: true, Placeholder: "Any"}
}

// correctionFieldGroups are the fields that all actions have.
type correctionFieldGroups struct{ Scope, Conditions, Exceptions, Reasons, Times, Threat []correctionField }

var correctionFields = correctionFieldGroups{
	Scope: []correctionField{
		{Name: "model", Label: "Model", Dimension: correction.DimModels, Several: true, Options: []choice{{"", "Any"}}},
		newConditionField("org", "Organizations", correction.DimOrgs),
		newConditionField("user", "Users", correction.DimUsers),
		newConditionField("key", "API keys", correction.DimKeys),
	},
	Conditions: []correctionField{
		{Name: "app", Label: "Application", Dimension: correction.DimAttributes, Prefix: "app=", Several: true, Placeholder: "Any"},
		{Name: "more_models", Label: "Additional models", Dimension: correction.DimModels, Several: true, Placeholder: "None"},
		newConditionField("version", "Version", correction.DimVersions),
		newConditionField("tier", "Tier", correction.DimTiers),
		newConditionField("list", "List", correction.DimLists),
		newConditionField("ip", "IP address or network", correction.DimIPs),
		newConditionField("country", "Country", correction.DimCountries),
		newConditionField("session", "Agent session", correction.DimSessions),
		newConditionField("surface", "Surface", correction.DimSurfaces),
		newConditionField("attribute", "Attribute (name=value)", correction.DimAttributes),
		newConditionField("tool", "Offered tool", correction.DimTools),
		newConditionField("use-case", "Declared use case", correction.DimUseCases),
		{Name: "when", Label: "Expression (CEL)", Placeholder: "Any", Wide: true},
		{Name: "share", Label: "Percentage of callers", Placeholder: "100"},
	},
	Exceptions: []correctionField{
		{Name: "except_org", Label: "Exempt organizations", Dimension: correction.DimOrgs, Several: true},
		{Name: "except_key", Label: "Exempt API keys", Dimension: correction.DimKeys, Several: true},
		{Name: "except_app", Label: "Exempt applications", Dimension: correction.DimAttributes, Prefix: "app=", Several: true},
		{Name: "except_tier", Label: "Exempt tiers", Dimension: correction.DimTiers, Several: true},
		{Name: "except_user", Label: "Exempt verified users", Dimension: correction.DimUsers, Several: true},
	},
	Reasons: []correctionField{
		{Name: "reason", Label: "Reason", Placeholder: "Recorded in the audit log", Wide: true},
		{Name: "public_reason", Label: "Message to callers (optional)", Placeholder: "Shown in the error response", Wide: true},
	},
	Times: []correctionField{
		{Name: "start", Label: "Start in", Placeholder: "Now"},
		{Name: "duration", Label: "Custom duration", Placeholder: "For example, 90m"},
		{Name: "incident", Label: "Incident", Placeholder: "None"},
		{Name: "ticket", Label: "Ticket URL"},
	},
	Threat: []correctionField{{Name: "threat", Label: "Threat", Wide: true, Options: []choice{{"", "Select a threat"}}}},
}

var correctionDurations = []choice{{"1h", "1 hour"}, {"4h", "4 hours"}, {"24h", "24 hours"}, {"", "Until lifted"}}

var scopeFields = slices.Concat(correctionFields.Scope, correctionFields.Conditions)

// correctionFieldsByName has the fields of all groups and actions.
var correctionFieldsByName = func() map[string]correctionField {
	groups := &correctionFields
	all := slices.Concat(scopeFields, groups.Exceptions, groups.Reasons, groups.Times, groups.Threat)
	for _, action := range correctionActions {
		all = append(all, action.listFields()...)
	}
	byName := map[string]correctionField{"for": {Name: "for", Label: "Duration"}}
	for _, x := range all {
		byName[x.Name] = x
	}
	return byName
}()

func (x correctionField) defaultValue() string {
	if len(x.Options) == 0 {
		return ""
	}
	return x.Options[0].Value
}

// MayHide reports whether the field is hidden while it does not apply. A field with a value always stays
// visible, because that value is sent.
func (x correctionField) MayHide() bool { return x.Needs != "" && x.Value == x.defaultValue() }

// Rows returns the height of a text area.
func (x correctionField) Rows() int { return min(6, 1+strings.Count(x.Value, "\n")) }

func offersValue(options []choice, value string) bool {
	return slices.ContainsFunc(options, func(c choice) bool { return c.Value == value })
}

// listFeatureChoices returns the built-in features that can be disabled.
func listFeatureChoices() (all []choice) {
	for _, kind := range correction.Catalogue() {
		for _, feature := range kind.Features {
			all = append(all, choice{feature.Name, capital(strings.ReplaceAll(feature.Name, "_", " "))})
		}
	}
	return all
}

func listLevelChoices(levels ...string) []choice {
	return slicesx.Map(levels, func(level string) choice { return choice{level, values.DescribeLevel(level)} })
}
