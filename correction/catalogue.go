package correction

import (
	"encoding/json/jsontext"
	"slices"
	"sync"
	"time"
)

// Limits of a correction's fields.
const (
	MaxValues       = 10_000 // values in one dimension of a scope
	MaxValueBytes   = 512
	MaxWhenBytes    = 2048
	MaxReasonBytes  = 4096
	MaxPublicBytes  = 1024
	MaxUseCaseDepth = 16 // segments of a use case

	MinWindow    = time.Second
	MaxWindow    = 31 * day
	MaxDrain     = day
	DefaultDrain = 2 * time.Minute
)

// NoFallback, as Correction.Fallback, means that the request is refused and no other model
// answers.
const NoFallback = "none"

// Limits of the kinds' parameters.
const (
	MaxLinked       = 8      // names of attributes that link accounts
	MaxLinks        = 10_000 // links that the control plane keeps with a correction
	MaxAcknowledged = 10_000
	MaxToolName     = 256 // bytes, in "tool:NAME"
	MaxPatterns     = 10_000
	MaxPatternBytes = 1024
	MaxRegexps      = 1_000
	MaxRegexpBytes  = 1024
	MaxScopeLists   = 64 // named lists in one scope
	MaxOr           = 64 // further scopes of an except
	MaxListName     = 64 // bytes, of a-z 0-9 . _ -
)

// DefaultThreshold is the score at which a classifier counts as having found something, if the
// correction gives none.
const DefaultThreshold = 0.5

// DetectorPatterns is the detector of a filter with patterns of its own.
const DetectorPatterns = "patterns"

// The allowed values of fields. Validate, the catalogue and error messages use these.
var (
	kinds         = []string{string(Stop), string(Access), string(Use), string(Capability), string(Rate)}
	modes         = []string{string(Enforce), string(Shadow)}
	accesses      = []string{"block", "allow_only"}
	metrics       = []string{"requests", "input_tokens", uncachedInput, "output_tokens", "total_tokens", "tool_calls", "concurrent", distinctUsers, distinctApps, MetricSpend}
	pers          = []string{"user", "org", "key", "ip", "model", "global"}
	onExceeds     = []string{"reject", "queue"}
	bases         = []string{"declared", inferred}
	actions       = []string{"block", acknowledge}
	levels        = []string{"L0", "L1", "L2", "L3", "L4"} // that can be applied directly
	capabilities  = Capability.Commands()
	directions    = []string{"input", "output", "both"}
	filterActions = []string{"block", redact, "cut", "reroute", "hold"}
	onErrors      = []string{"block", "pass"}
	unknowns      = []string{"exclude", include}
)

// Allowed values that several places compare with.
const (
	uncachedInput = "uncached_input_tokens"
	distinctUsers = "distinct_users"
	distinctApps  = "distinct_apps"
	inferred      = "inferred"
	acknowledge   = "acknowledge"
	redact        = "redact"
	include       = "include"
)

// counted maps a metric of distinct values to the "per" that would count the same thing: each
// user has exactly one user, so such a limit would have no effect.
var counted = map[string]string{distinctUsers: "user", distinctApps: "key"}

// KindInfo describes one kind of the catalogue.
type KindInfo struct {
	Kind       Kind           `json:"kind"`
	Summary    string         `json:"summary"`
	Narrowness int            `json:"narrowness"` // how much its mildest parameter or level takes away; 1 is the least
	Reversible string         `json:"reversible"` // what lifting restores, e.g. "at once"; levels may differ
	Params     []ParamInfo    `json:"params"`
	Features   []ValueInfo    `json:"features,omitempty"` // that capability can disable
	Clamps     []ValueInfo    `json:"clamps,omitempty"`   // that capability can clamp
	Levels     []ValueInfo    `json:"levels,omitempty"`   // of stop
	Status     int            `json:"status"`             // HTTP status of a refusal; stop L5 and L6 answer 410
	Schema     jsontext.Value `json:"schema"`             // JSON Schema (draft 2020-12) of params
}

// ParamInfo describes one parameter of a kind.
type ParamInfo struct {
	Name       string   `json:"name"`
	Type       string   `json:"type"` // text, integer, number, duration, time, list, object
	Required   bool     `json:"required,omitzero"`
	Allowed    []string `json:"allowed,omitempty"`
	Default    string   `json:"default,omitempty"`
	Bounds     string   `json:"bounds,omitempty"`
	Summary    string   `json:"summary"`
	Narrowness int      `json:"narrowness,omitzero"` // if it differs between the kind's parameters
	Status     int      `json:"status,omitzero"`     // of a refusal, if it differs from the kind's
}

// ValueInfo describes one member of a closed set.
type ValueInfo struct {
	Name       string   `json:"name"`
	Summary    string   `json:"summary"`
	Bounds     string   `json:"bounds,omitempty"`
	Wires      []string `json:"wires,omitempty"`   // APIs that support it; on others it never applies
	Effects    []string `json:"effects,omitempty"` // removed, rewritten, refused, cut: the first one possible that keeps the request's meaning
	Narrowness int      `json:"narrowness,omitzero"`
	Reversible string   `json:"reversible,omitempty"`
}

const (
	atOnce   = "immediately"
	cutsLost = "immediately, but interrupted requests do not resume"
)

var stopLevels = []ValueInfo{
	{Name: "L0", Narrowness: 9, Reversible: atOnce, Summary: "refuses new fine-tuning jobs; other requests continue"},
	{Name: "L1", Narrowness: 10, Reversible: atOnce, Summary: "refuses new sessions; existing sessions continue"},
	{Name: "L2", Narrowness: 11, Reversible: cutsLost, Summary: "refuses new requests; running requests can finish within the drain period"},
	{Name: "L3", Narrowness: 12, Reversible: cutsLost, Summary: "hard stop: refuses new requests and ends running requests"},
	{Name: "L4", Narrowness: 13, Reversible: cutsLost, Summary: "hard stop with no exceptions, including partners and internal use"},
	{Name: "L5", Narrowness: 14, Reversible: "only through its custody record", Summary: "seals the model's weights; requires a custody record and several approvals"},
	{Name: "L6", Narrowness: 15, Reversible: "never", Summary: "destroys the model's weights; requires a custody record and several approvals"},
}

var catalogue = []KindInfo{
	{
		Kind: Stop, Summary: "stops serving a model, partly or completely", Levels: stopLevels, Status: 503, Narrowness: 9, Reversible: cutsLost,
		Params: []ParamInfo{
			{Name: "level", Type: "text", Required: true, Allowed: levels, Summary: "how much to stop, from L0 (least) to L4 (most)"},
			{Name: "drain", Type: "duration", Default: "2m", Bounds: "up to 24h; L2 only", Summary: "how long running requests can continue"},
			{Name: "cause", Type: "text", Allowed: []string{CauseOutage}, Bounds: "L2 only", Summary: "makes the stop a failover, which keeps the model's restrictions"},
		},
	},
	{
		Kind: Access, Summary: "blocks specific callers, or everyone who is not on an allowlist", Status: 403, Narrowness: 7, Reversible: cutsLost,
		Params: []ParamInfo{
			{Name: "mode", Type: "text", Required: true, Allowed: accesses, Summary: "block refuses the callers in scope; allow_only refuses all other callers"},
			{Name: "linked", Type: "list", Bounds: "at most 8; only for a block of users, keys, orgs or attributes", Summary: `also blocks callers that share one of these with a blocked caller: "org", or the name of an attribute`},
		},
	},
	{
		Kind: Use, Summary: "prohibits a use case, such as medical advice", Status: 403, Narrowness: 5, Reversible: cutsLost,
		Params: []ParamInfo{
			{Name: "use_case", Type: "text", Required: true, Bounds: "at most 16 segments, 512 bytes", Summary: `the use case to prohibit; "legal" includes "legal/advice"`},
			{Name: "basis", Type: "text", Allowed: bases, Default: "declared", Summary: "whether the caller declares the use case, or a classifier infers it from prompts and responses"},
			{Name: "action", Type: "text", Allowed: actions, Default: "block", Summary: "whether to refuse requests immediately, or only if the caller does not acknowledge the restriction in time"},
			{Name: "acknowledge_by", Type: "time", Bounds: "required with action acknowledge; must be in the future", Summary: "deadline after which callers that have not acknowledged the restriction are refused"},
			{Name: "detector", Type: "text", Bounds: "required with basis inferred", Summary: "the configured classifier that recognizes the use case"},
			{Name: "threshold", Type: "number", Default: "0.5", Bounds: "0 < t <= 1; inferred only", Summary: "the lowest classifier score that counts as this use case"},
		},
	},
	{
		Kind: Capability, Summary: "disables a feature, caps a value, filters content, pins a model version, or changes the system prompt",
		Features: featureInfos(), Clamps: clampInfos(), Status: 422, Narrowness: 1, Reversible: cutsLost,
		Params: []ParamInfo{
			{Name: "disable", Type: "list", Allowed: disableNames, Narrowness: 3, Summary: "features and tools to remove from requests or refuse; give exactly one of disable, clamp, filter, pin and instruct"},
			{Name: "disable_prefixes", Type: "list", Bounds: "at most 256 bytes each", Narrowness: 3, Summary: "disables every tool whose name starts with one of these, alone or beside disable; tool:PREFIX* in disable means the same"},
			{Name: "clamp", Type: "object", Allowed: clampNames, Narrowness: 1, Summary: "upper limits; a request that asks for more is lowered to the limit, or refused if that would change its meaning"},
			{Name: "filter", Type: "object", Narrowness: 2, Status: 403, Summary: "checks the text of prompts or responses; its fields are direction, detector, patterns, regexps, exact, threshold, on_error, action, in, arguments, by_name, hold_for and lag"},
			{Name: "ready", Type: "list", Allowed: readySets, Narrowness: 2, Status: 403, Summary: "sets of built-in rules for dangerous tool calls that the filter applies"},
			{Name: "pin", Type: "text", Bounds: "at most 512 bytes; scope.models required", Narrowness: 4, Summary: "the model version to serve"},
			{Name: "instruct", Type: "object", Bounds: "at most 4 KiB for each text", Narrowness: 1, Summary: "changes the system prompt; its fields are add or replace, and unseen"},
		},
	},
	{
		Kind: Rate, Summary: "sets a rate limit", Status: 429, Narrowness: 6, Reversible: atOnce,
		Params: []ParamInfo{
			{Name: "metric", Type: "text", Required: true, Allowed: metrics, Summary: "what to count; uncached_input_tokens leaves out the provider's cache hits, and distinct_apps counts values of the attribute app, or else API keys"},
			{Name: "limit", Type: "integer", Bounds: "at least 1; required unless the metric is spend", Summary: "the maximum per window, or the maximum number of concurrent requests"},
			{Name: "amount", Type: "text", Bounds: "0.000001 to 999999999; required if the metric is spend", Summary: "the maximum spend per window, in US dollars"},
			{Name: "window", Type: "duration", Bounds: "1s to 31d; required unless the metric is concurrent", Summary: "the length of the sliding time window"},
			{Name: "per", Type: "text", Allowed: pers, Default: "global", Summary: "what gets a separate counter; if the value is unknown, a request counts toward its API key, or else its organization"},
			{Name: "on_exceed", Type: "text", Allowed: onExceeds, Default: "reject", Summary: "what happens to requests over the rate limit"},
		},
	},
}

// described is the catalogue with its JSON schemas, which are built once.
var described = sync.OnceValue(func() []KindInfo {
	infos := slices.Clone(catalogue)
	for i := range infos {
		infos[i].Schema = schema(infos[i].Kind)
	}
	return infos
})

// Catalogue returns the kinds, the most restrictive first. The caller may change the slice, but
// not what its elements point to.
func Catalogue() []KindInfo { return slices.Clone(described()) }

// paramNames holds the names of each kind's parameters.
var paramNames = func() map[Kind][]string {
	byKind := make(map[Kind][]string, len(catalogue))
	for _, info := range catalogue {
		for _, p := range info.Params {
			byKind[info.Kind] = append(byKind[info.Kind], p.Name)
		}
	}
	return byKind
}()

// Status returns the HTTP status of a refusal by a correction of kind k: 503 for a stop up to
// L4, 410 for L5 and L6, 403 for access and use, 422 for capability, 429 for rate. level
// matters for a stop only.
func Status(k Kind, level int) int {
	switch k {
	case Stop:
		if level >= 5 {
			return 410
		}
		return 503
	case Capability:
		return 422
	case Rate:
		return 429
	}
	return 403
}

// Status returns the HTTP status of a refusal by this correction. It is the status of its kind,
// with two exceptions. A filter refuses with 403, since it objects to the content and another
// form of the request would not help. A correction that carries out a legal order refuses with
// 451, unless it is a rate limit, which is temporary.
func (c *Correction) Status() int {
	if c.LegalOrder != "" && c.Kind != Rate {
		return 451
	}
	if c.Action() == ActionFilter {
		return 403
	}
	return Status(c.Kind, c.Level())
}

// Level returns 0 to 6 for a stop, and -1 for any other kind or an unknown level.
func (c *Correction) Level() int {
	l := c.Params.Level
	if c.Kind != Stop || len(l) != 2 || l[0] != 'L' || l[1] < '0' || l[1] > '6' {
		return -1
	}
	return int(l[1] - '0')
}
