package correction

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/words/wordstest"
)

// valid returns a valid correction of a kind.
func valid(k Kind) Correction {
	c := Correction{Kind: k, Scope: Scope{Models: []string{"m"}}, Reason: "test"}
	switch k {
	case Stop:
		c.Params.Level = "L3"
	case Access:
		c.Params.Mode = "block"
	case Use:
		c.Params.UseCase = "medical"
	case Capability:
		c.Params.Disable = []string{"tools"}
	case Rate:
		c.Params = Params{Metric: "requests", Limit: ptr(int64(10)), Window: Window(time.Minute)}
	}
	return c
}

// What changes a correction of a kind into one with more to it.
func linking(change func(*Correction)) func(*Correction) {
	return func(c *Correction) {
		c.Scope.Users, c.Params.Linked = []string{"u"}, []string{"org", "device"}
		change(c)
	}
}

func acknowledged(change func(*Correction)) func(*Correction) {
	return func(c *Correction) {
		c.Params.Action, c.Params.AcknowledgeBy = "acknowledge", at.Add(time.Hour)
		change(c)
	}
}

func clamped(clamp map[string]float64) func(*Correction) {
	return func(c *Correction) {
		if c.Params = (Params{Clamp: clamp}); clamp == nil {
			c.Params.Clamp = map[string]float64{}
		}
	}
}

func pinned(version string, s Scope) func(*Correction) {
	return func(c *Correction) { c.Params, c.Scope = Params{Pin: version}, s }
}

func filtered(change func(*Filter)) func(*Correction) {
	return func(c *Correction) {
		f := Filter{Direction: "output", Detector: "patterns", Patterns: []string{"forbidden phrase"}, Action: "cut"}
		change(&f)
		c.Params = Params{Filter: &f}
	}
}

func classified(change func(*Filter)) func(*Correction) {
	return func(c *Correction) {
		f := Filter{Direction: "both", Detector: "d", Action: "block"}
		change(&f)
		c.Params = Params{Filter: &f}
	}
}

// accepted returns valid corrections.
func accepted() map[string]Correction {
	with := func(k Kind, change func(*Correction)) Correction {
		c := valid(k)
		change(&c)
		return c
	}
	return map[string]Correction{
		"stop":              valid(Stop),
		"access":            valid(Access),
		"use":               valid(Use),
		"capability":        valid(Capability),
		"rate":              valid(Rate),
		"everything":        with(Stop, func(c *Correction) { c.Scope = Scope{All: true} }),
		"L0":                with(Stop, func(c *Correction) { c.Params.Level = "L0" }),
		"L2 with its drain": with(Stop, func(c *Correction) { c.Params = Params{Level: "L2", Drain: Duration(24 * time.Hour)} }),
		"L4":                with(Stop, func(c *Correction) { c.Params.Level = "L4" }),
		"allow_only": with(Access, func(c *Correction) {
			c.Params.Mode = "allow_only"
			c.Scope.Countries = []string{"de"}
		}),
		"clamp": with(Capability, func(c *Correction) { c.Params = Params{Clamp: map[string]float64{"output_tokens": 1}} }),
		"every feature": with(Capability, func(c *Correction) {
			c.Params.Disable = append(slices.Clone(featureNames), "tool:run shell", "tool:"+strings.Repeat("x", 256))
		}),
		"every clamp": with(Capability, clamped(map[string]float64{"context_tokens": 1, "output_tokens": 1 << 53, "messages": 1, "choices": 1, "temperature": 0, "reasoning_tokens": 0,
			"session_steps": 1, "session_tool_calls": 1, "session_seconds": 1, "session_spend": 0.01, "session_parallel": 1})),
		"fractions":      with(Capability, clamped(map[string]float64{"temperature": 0.7, "session_spend": 2.5})),
		"filter":         with(Capability, filtered(func(f *Filter) {})),
		"redaction":      with(Capability, filtered(func(f *Filter) { f.Action, f.Exact, f.Patterns, f.Regexps = "redact", true, nil, []string{"[0-9]{16}"} })),
		"held":           with(Capability, filtered(func(f *Filter) { f.Action, f.Direction = "hold", "input" })),
		"classifier":     with(Capability, classified(func(f *Filter) { f.Threshold, f.OnError, f.Action = 1, "pass", "reroute" })),
		"pin":            with(Capability, pinned("v1", Scope{Models: []string{"m"}, Orgs: []string{"o"}})),
		"linked":         with(Access, linking(func(c *Correction) {})),
		"links kept":     with(Access, linking(func(c *Correction) { c.Links, c.AppliedAt = []string{"org=acme", "device=d1"}, at })),
		"inferred":       with(Use, func(c *Correction) { c.Params.Basis, c.Params.Detector, c.Params.Threshold = "inferred", "d", 0.9 }),
		"to acknowledge": with(Use, acknowledged(func(c *Correction) {})),
		"acknowledged": with(Use, acknowledged(func(c *Correction) {
			c.Acknowledged, c.AppliedAt, c.Params.AcknowledgeBy = []string{"acme", "key:k1"}, at, at.Add(-1)
		})),
		"tool calls":     with(Rate, func(c *Correction) { c.Params.Metric = "tool_calls" }),
		"distinct users": with(Rate, func(c *Correction) { c.Params.Metric, c.Params.Per = "distinct_users", "key" }),
		"distinct apps":  with(Rate, func(c *Correction) { c.Params.Metric, c.Params.Per = "distinct_apps", "user" }),
		"lists": with(Stop, func(c *Correction) {
			c.Scope, c.Except = Scope{Lists: []string{"bad_actors-2.1", "x"}, Unknown: "include"}, &Scope{Lists: []string{"good"}}
		}),
		"unknown":       with(Stop, func(c *Correction) { c.Scope.Countries, c.Scope.Unknown = []string{"DE"}, "include" }),
		"concurrent":    with(Rate, func(c *Correction) { c.Params = Params{Metric: "concurrent", Limit: ptr(int64(1)), Per: "user"} }),
		"widest window": with(Rate, func(c *Correction) { c.Params.Window = Window(31 * 24 * time.Hour) }),
		"all values":    with(Access, func(c *Correction) { c.Scope.Users = make([]string, MaxValues); fill(c.Scope.Users, "u") }),
		"long value":    with(Access, func(c *Correction) { c.Scope.Users = []string{strings.Repeat("u", 512)} }),
		"prefixes": with(Access, func(c *Correction) {
			c.Scope.IPs = []string{"10.0.0.0/8", "10.1.2.3/8", "::1", "::ffff:10.0.0.0/104", "::/0"}
		}),
		"when":    with(Stop, func(c *Correction) { c.Scope = Scope{When: `model.startsWith("m") && stream`} }),
		"except":  with(Stop, func(c *Correction) { c.Except = &Scope{Orgs: []string{"o"}} }),
		"share":   with(Stop, func(c *Correction) { c.Share = 1 }),
		"started": with(Stop, func(c *Correction) { c.StartsAt = at.Add(-time.Hour); c.ExpiresAt = at.Add(1) }),
		"deepest": with(Use, func(c *Correction) { c.Params.UseCase = "a" + strings.Repeat("/a", 15) }),
	}
}

func TestValidateAccepts(t *testing.T) {
	for name, c := range accepted() {
		t.Run(name, func(t *testing.T) {
			if err := c.Validate(at); err != nil {
				t.Errorf("Validate: %v", err)
			}
			if _, err := Compile([]Correction{c}); err != nil {
				t.Errorf("Compile: %v", err)
			}
		})
	}
}

func fill(values []string, v string) {
	for i := range values {
		values[i] = v
	}
}

// refusal is an invalid correction with the expected error.
type refusal struct {
	kind    Kind
	change  func(*Correction)
	want    string
	compile bool // Compile refuses it as well
}

// refusals has one case for each error of Validate. Each error names its field and says what is
// allowed. want reads "field: detail Allowed values: a, b": the field and the allowed values are
// compared in full, and the detail is a pattern of package wordstest.
func refusals() []refusal {
	const (
		dims    = "models, versions, surfaces, orgs, users, keys, tiers, ips, countries, attributes, tools, use_cases, sessions, lists, when, all"
		feats   = "tools, streaming, function_tools, web_search, code_execution, computer_use, file_search, mcp, parallel_tool_calls, image_input, audio_input, file_input, image_output, audio_output, system_prompt, stored_conversations, batch, files, fine_tune_create, fine_tune_serve, embeddings, logprobs, reasoning_effort, structured_output, realtime, shell, tool:NAME"
		clamps  = "context_tokens, output_tokens, messages, choices, temperature, reasoning_tokens, session_steps, session_tool_calls, session_seconds, session_spend, session_parallel, session_agents"
		metrics = "requests, input_tokens, uncached_input_tokens, output_tokens, total_tokens, tool_calls, concurrent, distinct_users, distinct_apps, spend"
		names   = "model, version, surface, org, user, users, key, tier, country, ip, attributes, use_cases, tools, stream, tools_offered, output_tokens, derivative, features, generates, continues, messages, input_tokens, choices, temperature, reasoning_tokens"
	)
	long := strings.Repeat("x", 513)
	return []refusal{
		{Stop, func(c *Correction) { c.Kind = "ban" }, `kind: "ban" is not a valid kind. Allowed values: stop, access, use, capability, rate`, true},
		{Stop, func(c *Correction) { c.Kind = "" }, `kind: The kind is missing. Allowed values: stop, access, use, capability, rate`, true},
		{Stop, func(c *Correction) { c.Mode = "dry-run" }, `mode: "dry-run" is not a valid mode. Allowed values: enforce, shadow`, true},

		{Stop, func(c *Correction) { c.Params.Mode = "block" }, `params.mode: A correction of kind stop does not take this parameter. Allowed values: level, drain, cause`, true},
		{Access, func(c *Correction) { c.Params.Limit = ptr(int64(1)) }, `params.limit: A correction of kind access does not take this parameter. Allowed values: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.Metric = "requests" }, `params.metric: A correction of kind access does not take this parameter. Allowed values: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.Window = 1 }, `params.window: A correction of kind access does not take this parameter. Allowed values: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.Per = "user" }, `params.per: A correction of kind access does not take this parameter. Allowed values: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.OnExceed = "queue" }, `params.on_exceed: A correction of kind access does not take this parameter. Allowed values: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.Disable = []string{"tools"} }, `params.disable: A correction of kind access does not take this parameter. Allowed values: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.Clamp = map[string]float64{} }, `params.clamp: A correction of kind access does not take this parameter. Allowed values: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.UseCase = "a" }, `params.use_case: A correction of kind access does not take this parameter. Allowed values: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.Basis = "declared" }, `params.basis: A correction of kind access does not take this parameter. Allowed values: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.Action = "block" }, `params.action: A correction of kind access does not take this parameter. Allowed values: mode, linked`, true},
		{Use, func(c *Correction) { c.Params.Level = "L3" }, `params.level: A correction of kind use does not take this parameter. Allowed values: use_case, basis, action, acknowledge_by, detector, threshold`, true},
		{Rate, func(c *Correction) { c.Params.Drain = 1 }, `params.drain: A correction of kind rate does not take this parameter. Allowed values: metric, limit, amount, window, per, on_exceed`, true},

		{Stop, func(c *Correction) { c.Params.Level = "" }, `params.level: The level is missing. Allowed values: L0, L1, L2, L3, L4`, true},
		{Stop, func(c *Correction) { c.Params.Level = "l3" }, `params.level: "l3" is not a valid level. Allowed values: L0, L1, L2, L3, L4`, true},
		{Stop, func(c *Correction) { c.Params.Level = "L7" }, `params.level: "L7" is not a valid level. Allowed values: L0, L1, L2, L3, L4`, true},
		{Stop, func(c *Correction) { c.Params.Level = "L5" }, `params.level: Level L5 seals or destroys model weights, so it needs a custody record and several approvals. Use a lower level, or create a custody record. Allowed values: L0, L1, L2, L3, L4`, false},
		{Stop, func(c *Correction) { c.Params.Level = "L6" }, `params.level: Level L6 seals or destroys model weights, so it needs a custody record and several approvals. Use a lower level, or create a custody record. Allowed values: L0, L1, L2, L3, L4`, false},
		{Stop, func(c *Correction) { c.Params.Drain = 1 }, `params.drain: Only a stop at level L2 has a drain period. Use level L2, or remove the period.`, true},
		{Stop, func(c *Correction) { c.Params = Params{Level: "L2", Drain: -1} }, `params.drain: -1ns is out of range. The drain period must be above 0s and at most 24h.`, true},
		{Stop, func(c *Correction) { c.Params = Params{Level: "L2", Drain: Duration(25 * time.Hour)} }, `params.drain: 25h0m0s is out of range. The drain period must be above 0s and at most 24h.`, true},
		{Stop, func(c *Correction) { c.Params.Level, c.Scope.Surfaces = "L4", []string{"api"} }, `scope.surfaces: A stop at level L4 applies everywhere that the model is offered. Use level L3 to stop only some surfaces.`, true},
		{Stop, func(c *Correction) { c.Params.Level, c.Except = "L4", &Scope{Orgs: []string{"o"}} }, `except: A stop at level L4 allows no exceptions. Use level L3 to exempt some callers.`, true},

		{Access, func(c *Correction) { c.Params.Mode = "" }, `params.mode: The mode is missing. Allowed values: block, allow_only`, true},
		{Access, func(c *Correction) { c.Params.Mode = "deny" }, `params.mode: "deny" is not a valid mode. Allowed values: block, allow_only`, true},
		{Access, func(c *Correction) { c.Params.Mode = "allow_only" }, `scope: An allowlist must name the callers to allow. Add an organization, user, API key or other caller condition. Allowed values: orgs, users, keys, tiers, ips, countries, attributes, lists`, true},
		{Access, func(c *Correction) { c.Params.Mode, c.Scope = "allow_only", Scope{All: true} }, `scope: An allowlist must name the callers to allow. Add an organization, user, API key or other caller condition. Allowed values: orgs, users, keys, tiers, ips, countries, attributes, lists`, true},

		{Use, func(c *Correction) { c.Params.UseCase = "" }, `params.use_case: Specify the use case to prohibit, such as "medical/diagnosis".`, true},
		{Use, func(c *Correction) { c.Params.UseCase = "a//b" }, `params.use_case: "a//b"...empty segment...`, true},
		{Use, func(c *Correction) { c.Params.UseCase = "/a" }, `params.use_case: "/a"...empty segment...`, true},
		{Use, func(c *Correction) { c.Params.UseCase = "a/" }, `params.use_case: "a/"...empty segment...`, true},
		{Use, func(c *Correction) { c.Params.UseCase = "a" + strings.Repeat("/a", 16) }, `params.use_case: A use case can have at most 16 segments separated by slashes.`, true},
		{Use, func(c *Correction) { c.Params.UseCase = long }, `params.use_case: The value has 513 bytes. Shorten it to at most 512.`, true},
		{Use, func(c *Correction) { c.Params.Basis = "guessed" }, `params.basis: "guessed" is not a valid basis. Allowed values: declared, inferred`, true},
		{Use, func(c *Correction) { c.Params.Action = "warn" }, `params.action: "warn" is not a valid action. Allowed values: block, acknowledge`, true},
		{Use, func(c *Correction) { c.Params.Basis = "inferred" }, `params.detector: To infer a use case, specify a classifier from the gateway.detectors setting.`, true},
		{Use, func(c *Correction) { c.Params.Basis, c.Params.Detector = "inferred", "patterns" }, `params.detector: Patterns cannot recognize a use case. Specify a classifier, or create a filter instead.`, true},
		{Use, func(c *Correction) { c.Params.Basis, c.Params.Detector = "inferred", long }, `params.detector: The value has 513 bytes. Shorten it to at most 512.`, true},
		{Use, func(c *Correction) { c.Params.Basis, c.Params.Detector, c.Params.Threshold = "inferred", "d", 1.5 }, `params.threshold: The threshold is 1.5, but it must be above 0 and at most 1. Omit it to use 0.5.`, true},
		{Use, func(c *Correction) {
			c.Params.Basis, c.Params.Detector, c.Params.Threshold = "inferred", "d", math.NaN()
		}, `params.threshold: The threshold is NaN, but it must be above 0 and at most 1. Omit it to use 0.5.`, true},
		{Use, func(c *Correction) { c.Params.Detector = "d" }, `params.detector: A detector applies only with basis inferred. Remove the detector, or change the basis.`, true},
		{Use, func(c *Correction) { c.Params.Threshold = .5 }, `params.threshold: A threshold applies only if a classifier infers the use case. Remove the threshold, or use basis inferred.`, true},
		{Use, func(c *Correction) { c.Params.Action = "acknowledge" }, `params.acknowledge_by: Specify the deadline by which callers must acknowledge the restriction, such as "2026-11-23T15:04:05Z".`, true},
		{Use, func(c *Correction) { c.Params.AcknowledgeBy = at.Add(1) }, `params.acknowledge_by: A deadline applies only with action acknowledge. Remove the deadline, or change the action.`, true},
		{Use, func(c *Correction) { c.Params.Action, c.Params.AcknowledgeBy = "acknowledge", at }, `params.acknowledge_by: The deadline for acknowledgements is in the past. Use a later time, or use action block to refuse requests immediately.`, false},
		{Use, func(c *Correction) {
			c.Params.Action, c.Params.AcknowledgeBy, c.Params.Basis, c.Params.Detector = "acknowledge", at.Add(1), "inferred", "d"
		}, `params.action: Callers can acknowledge only a use case that they declare. For a use case that a classifier infers, use action block. Allowed values: block`, true},

		{Access, func(c *Correction) { c.Params.Linked = []string{"org"} }, `scope: To block linked callers, the scope must name the users, API keys, organizations or attributes to start from. Allowed values: orgs, users, keys, attributes`, true},
		{Access, linking(func(c *Correction) { c.Params.Linked = []string{} }), `params.linked: ...0 names...1 to 8...`, true},
		{Access, linking(func(c *Correction) { c.Params.Linked = make([]string, 9) }), `params.linked: ...9 names...1 to 8...`, true},
		{Access, linking(func(c *Correction) { c.Params.Linked = []string{"a=b"} }), `params.linked[0]: "a=b"...value...`, true},
		{Access, linking(func(c *Correction) { c.Params.Linked = []string{"a", "a"} }), `params.linked[1]: "a" is listed twice. Remove the duplicate.`, true},
		{Access, linking(func(c *Correction) { c.Params.Linked = []string{""} }), `params.linked[0]: The value must not be empty.`, true},
		{Access, linking(func(c *Correction) { c.Params.Mode = "allow_only" }), `params.linked: Only a block can extend to linked callers. Remove this parameter from the allowlist.`, true},
		{Access, linking(func(c *Correction) { c.Links = []string{"org=x"} }), `links: ...control plane...`, false},
		{Access, linking(func(c *Correction) { c.Links = []string{"x"} }), `links[0]: "x" is not a valid attribute. Use the form "name=value".`, true},
		{Access, linking(func(c *Correction) { c.Links = make([]string, MaxLinks+1) }), `links: The block has 10001 links to other callers, but the maximum is 10000.`, true},
		{Access, func(c *Correction) { c.Links = []string{"org=x"} }, `links: Only a block with params.linked can have links to other callers.`, true},
		{Use, func(c *Correction) { c.Acknowledged = []string{"o"} }, `acknowledged: Only a use case restriction with action acknowledge can have acknowledgements.`, true},
		{Use, acknowledged(func(c *Correction) { c.Acknowledged = []string{"o"} }), `acknowledged: ...control plane...`, false},
		{Use, acknowledged(func(c *Correction) { c.Acknowledged = []string{""} }), `acknowledged[0]: The value must not be empty.`, true},
		{Use, acknowledged(func(c *Correction) { c.Acknowledged = make([]string, MaxAcknowledged+1) }), `acknowledged: The correction has 10001 acknowledgements, but the maximum is 10000.`, true},

		{Capability, func(c *Correction) { c.Params = Params{} }, `params: The correction has no effect. Specify one of disable, clamp, filter, pin or instruct. Allowed values: disable, clamp, filter, pin, instruct`, true},
		{Capability, func(c *Correction) { c.Params.Clamp = map[string]float64{"output_tokens": 1} }, `params: The correction has more than one effect. Create a separate correction for each. Allowed values: disable, clamp, filter, pin, instruct`, true},
		{Capability, func(c *Correction) { c.Params.Pin = "v" }, `params: The correction has more than one effect. Create a separate correction for each. Allowed values: disable, clamp, filter, pin, instruct`, true},
		{Capability, func(c *Correction) { c.Params.Filter = &Filter{} }, `params: The correction has more than one effect. Create a separate correction for each. Allowed values: disable, clamp, filter, pin, instruct`, true},
		{Capability, func(c *Correction) { c.Params.Disable = []string{} }, `params.disable: ...at least one feature... Allowed values: ` + feats, true},
		{Capability, func(c *Correction) { c.Params.Disable = []string{"tools", "vision"} }, `params.disable[1]: "vision" is not a valid feature. Allowed values: ` + feats, true},
		{Capability, func(c *Correction) { c.Params.Disable = []string{""} }, `params.disable[0]: The feature is missing. Allowed values: ` + feats, true},
		{Capability, func(c *Correction) { c.Params.Disable = []string{"tool:"} }, `params.disable[0]: ...tool...empty...`, true},
		{Capability, func(c *Correction) { c.Params.Disable = []string{"tool:" + strings.Repeat("x", 257)} }, `params.disable[0]: The tool name after "tool:" is not valid. The value has 257 bytes. Shorten it to at most 256.`, true},
		{Capability, func(c *Correction) { c.Params.Disable = []string{"tool:\xff"} }, `params.disable[0]: The tool name after "tool:" is not valid. The value is not valid UTF-8.`, true},
		{Capability, func(c *Correction) { c.Params.Disable = make([]string, MaxValues+1); fill(c.Params.Disable, "mcp") }, `params.disable: The correction disables 10001 features and tools, but the maximum is 10000.`, false},
		{Capability, clamped(nil), `params.clamp: ...at least one value... Allowed values: ` + clamps, true},
		{Capability, clamped(map[string]float64{"top_p": 1}), `params.clamp: "top_p" is not a valid clamp. Allowed values: ` + clamps, true},
		{Capability, clamped(map[string]float64{"output_tokens": 0}), `params.clamp.output_tokens: A cap of 0 is out of range. Use a whole number of at least 1. To refuse all requests, use a block or a stop instead.`, true},
		{Capability, clamped(map[string]float64{"messages": 1.5}), `params.clamp.messages: A cap of 1.5 is out of range. Use a whole number of at least 1.`, true},
		{Capability, clamped(map[string]float64{"messages": 1 << 54}), `params.clamp.messages: A cap of 1.8014398509481984e+16 is out of range. Use a whole number of at least 1.`, true},
		{Capability, clamped(map[string]float64{"temperature": 2.5}), `params.clamp.temperature: A cap of 2.5 is out of range. Use a number from 0 to 2.`, true},
		{Capability, clamped(map[string]float64{"temperature": math.NaN()}), `params.clamp.temperature: A cap of NaN is out of range. Use a number from 0 to 2.`, true},
		{Capability, clamped(map[string]float64{"reasoning_tokens": -1}), `params.clamp.reasoning_tokens: A cap of -1 is out of range. Use a whole number of at least 0. To refuse all requests, use a block or a stop instead.`, true},
		{Capability, clamped(map[string]float64{"session_spend": 0}), `params.clamp.session_spend: A cap of 0 is out of range. Use a number above 0. To refuse all requests, use a block or a stop instead.`, true},
		{Capability, clamped(map[string]float64{"session_steps": math.Inf(1)}), `params.clamp.session_steps: A cap of +Inf is out of range. Use a whole number of at least 1.`, true},
		{Capability, pinned("v1", Scope{All: true}), `scope.models: Specify the model whose version you want to pin.`, true},
		{Capability, pinned("v1", Scope{Orgs: []string{"o"}}), `scope.models: Specify the model whose version you want to pin.`, true},
		{Capability, pinned(long, Scope{Models: []string{"m"}}), `params.pin: The value has 513 bytes. Shorten it to at most 512.`, true},

		{Capability, filtered(func(f *Filter) { f.Direction = "" }), `params.filter.direction: The direction is missing. Allowed values: input, output, both`, true},
		{Capability, filtered(func(f *Filter) { f.Direction = "in" }), `params.filter.direction: "in" is not a valid direction. Allowed values: input, output, both`, true},
		{Capability, filtered(func(f *Filter) { f.Detector = "" }), `params.filter.detector: The filter needs a detector. Use "patterns", "secrets", "personal-data", or a classifier from the gateway.detectors setting.`, true},
		{Capability, filtered(func(f *Filter) { f.Action = "" }), `params.filter.action: The action is missing. Allowed values: block, redact, cut, reroute, hold`, true},
		{Capability, filtered(func(f *Filter) { f.Action = "log" }), `params.filter.action: "log" is not a valid action. Allowed values: block, redact, cut, reroute, hold`, true},
		{Capability, filtered(func(f *Filter) { f.Patterns = nil }), `params.filter: The filter has nothing to match. Add at least one pattern or regular expression. Allowed values: patterns, regexps`, true},
		{Capability, filtered(func(f *Filter) { f.Regexps = []string{} }), `params.filter.regexps: The list is empty. Add a value, or omit the field.`, true},
		{Capability, filtered(func(f *Filter) { f.Patterns = []string{"a", ""} }), `params.filter.patterns[1]: The value must not be empty.`, true},
		{Capability, filtered(func(f *Filter) { f.Patterns = []string{strings.Repeat("x", 1025)} }), `params.filter.patterns[0]: The value has 1025 bytes. Shorten it to at most 1024.`, true},
		{Capability, filtered(func(f *Filter) { f.Patterns = make([]string, MaxPatterns+1); fill(f.Patterns, "p") }), `params.filter.patterns: The filter has 10001 patterns of this type, but the maximum is 10000.`, false},
		{Capability, filtered(func(f *Filter) { f.Regexps = make([]string, MaxRegexps+1); fill(f.Regexps, "p") }), `params.filter.regexps: The filter has 1001 patterns of this type, but the maximum is 1000.`, false},
		{Capability, filtered(func(f *Filter) { f.Regexps = []string{"a", "(b"} }), `params.filter.regexps[1]: The value is not a valid RE2 regular expression (error parsing regexp: missing closing ): ...`, true},
		{Capability, filtered(func(f *Filter) { f.Threshold = .5 }), `params.filter.threshold: ...classifier...`, true},
		{Capability, filtered(func(f *Filter) { f.OnError = "pass" }), `params.filter.on_error: ...classifier...`, true},
		{Capability, filtered(func(f *Filter) { f.Detector = "d" }), `params.filter.patterns: ...detector "patterns"...`, true},
		{Capability, classified(func(f *Filter) { f.Regexps = []string{"x"} }), `params.filter.regexps: ...detector "patterns"...`, true},
		{Capability, classified(func(f *Filter) { f.Exact = true }), `params.filter.exact: Exact matching applies only to patterns. Remove it from this filter, which uses a classifier.`, true},
		{Capability, classified(func(f *Filter) { f.Action = "redact" }), `params.filter.action: A classifier cannot tell which words to redact. Use patterns, or choose another action. Allowed values: block, cut, reroute, hold`, true},
		{Capability, classified(func(f *Filter) { f.OnError = "retry" }), `params.filter.on_error: "retry" is not a valid value for on_error. Allowed values: block, pass`, true},
		{Capability, classified(func(f *Filter) { f.Threshold = -.5 }), `params.filter.threshold: The threshold is -0.5, but it must be above 0 and at most 1. Omit it to use 0.5.`, true},

		{Rate, func(c *Correction) { c.Params.Metric = "" }, `params.metric: The metric is missing. Allowed values: ` + metrics, true},
		{Rate, func(c *Correction) { c.Params.Metric = "bytes" }, `params.metric: "bytes" is not a valid metric. Allowed values: ` + metrics, true},
		{Rate, func(c *Correction) { c.Params.Metric, c.Params.Per = "distinct_users", "user" }, `params.per: A limit on distinct_users per user has no effect, because that count is always one. Count per something else, such as org. Allowed values: org, key, ip, model, global`, true},
		{Rate, func(c *Correction) { c.Params.Metric, c.Params.Per = "distinct_apps", "key" }, `params.per: A limit on distinct_apps per key has no effect, because that count is always one. Count per something else, such as org. Allowed values: user, org, ip, model, global`, true},
		{Rate, func(c *Correction) { c.Params.Metric, c.Params.Window = "distinct_apps", 0 }, `params.window: The rate limit needs a time window from 1s to 31d, or month.`, true},
		{Rate, func(c *Correction) { c.Params.Limit = nil }, `params.limit: The rate limit needs a maximum. Use a whole number of at least 1.`, true},
		{Rate, func(c *Correction) { c.Params.Limit = ptr(int64(0)) }, `params.limit: A rate limit of 0 would refuse every request. Use at least 1, or use a block or a stop instead.`, true},
		{Rate, func(c *Correction) { c.Params.Limit = ptr(int64(-3)) }, `params.limit: A rate limit of -3 would refuse every request. Use at least 1, or use a block or a stop instead.`, true},
		{Rate, func(c *Correction) { c.Params.Window = 0 }, `params.window: The rate limit needs a time window from 1s to 31d, or month.`, true},
		{Rate, func(c *Correction) { c.Params.Window = Window(time.Millisecond) }, `params.window: 1ms is out of range. The time window of a rate limit must be from 1s to 31d, or month.`, true},
		{Rate, func(c *Correction) { c.Params.Window = Window(31*24*time.Hour + 1) }, `params.window: 744h0m0.000000001s is out of range. The time window of a rate limit must be from 1s to 31d, or month.`, true},
		{Rate, func(c *Correction) { c.Params.Metric = "concurrent" }, `params.window: A limit on concurrent requests has no time window. Remove the window.`, true},
		{Rate, func(c *Correction) { c.Params.Per = "country" }, `params.per: "country" is not a valid value for per. Allowed values: user, org, key, ip, model, global`, true},
		{Rate, func(c *Correction) { c.Params.OnExceed = "drop" }, `params.on_exceed: "drop" is not a valid value for on_exceed. Allowed values: reject, queue`, true},

		{Stop, func(c *Correction) { c.Scope = Scope{} }, `scope: ...no condition...{"all": true}... Allowed values: ` + dims, true},
		{Stop, func(c *Correction) { c.Scope.All = true }, `scope.all: You cannot combine "all" with other conditions, because it matches every request. Remove one or the other.`, true},
		{Stop, func(c *Correction) { c.Scope = Scope{All: true, When: "true"} }, `scope.all: You cannot combine "all" with other conditions, because it matches every request. Remove one or the other.`, true},
		{Stop, func(c *Correction) { c.Scope.Users = []string{} }, `scope.users: ...empty list...`, true},
		{Stop, func(c *Correction) { c.Scope.Users = []string{"a", ""} }, `scope.users[1]: A value in the scope must not be empty.`, true},
		{Stop, func(c *Correction) { c.Scope.Models = []string{long} }, `scope.models[0]: The value has 513 bytes. Shorten it to at most 512.`, true},
		{Stop, func(c *Correction) { c.Scope.Orgs = []string{"\xff"} }, `scope.orgs[0]: The value is not valid UTF-8.`, true},
		{Stop, func(c *Correction) { c.Scope.Users = make([]string, MaxValues+1); fill(c.Scope.Users, "u") }, `scope.users: The condition has 10001 values, but the maximum is 10000. Put the values in a named list instead.`, false},
		{Stop, func(c *Correction) { c.Scope.Lists = []string{} }, `scope.lists: Specify at least one named list, or omit the condition.`, true},
		{Stop, func(c *Correction) { c.Scope.Lists = []string{"ok", "Bad Actors"} }, `scope.lists[1]: "Bad Actors" is not a valid list name. Use 1 to 64 lowercase letters, digits, dots, underscores or hyphens.`, true},
		{Stop, func(c *Correction) { c.Scope.Lists = []string{strings.Repeat("x", 65)} }, `scope.lists[0]: "` + strings.Repeat("x", 64) + `"… ...1 to 64...lowercase letters, digits...`, true},
		{Stop, func(c *Correction) { c.Except = &Scope{Lists: []string{""}} }, `except.lists[0]: "" is not a valid list name. Use 1 to 64 lowercase letters, digits, dots, underscores or hyphens.`, true},
		{Stop, func(c *Correction) { c.Scope.Lists = make([]string, MaxScopeLists+1); fill(c.Scope.Lists, "l") }, `scope.lists: The scope names 65 lists, but the maximum is 64.`, false},
		{Stop, func(c *Correction) { c.Scope.IPs = []string{"10.0.0"} }, `scope.ips[0]: "10.0.0"...not an IP address...192.0.2.0/24...`, true},
		{Stop, func(c *Correction) { c.Scope.IPs = []string{"10.0.0.0/33"} }, `scope.ips[0]: "10.0.0.0/33"...not an IP address...192.0.2.0/24...`, true},
		{Stop, func(c *Correction) { c.Scope.IPs = []string{"fe80::1%eth0"} }, `scope.ips[0]: "fe80::1%eth0"...zone...`, true},
		{Stop, func(c *Correction) { c.Scope.IPs = []string{"::ffff:10.0.0.0/95"} }, `scope.ips[0]: "::ffff:10.0.0.0/95"...IPv4-mapped...`, true},
		{Stop, func(c *Correction) { c.Scope.Countries = []string{"DEU"} }, `scope.countries[0]: "DEU" is not a two-letter country code (ISO 3166-1 alpha-2), such as "DE".`, true},
		{Stop, func(c *Correction) { c.Scope.Countries = []string{"D1"} }, `scope.countries[0]: "D1" is not a two-letter country code (ISO 3166-1 alpha-2), such as "DE".`, true},
		{Stop, func(c *Correction) { c.Scope.Attributes = []string{"verified"} }, `scope.attributes[0]: "verified" is not a valid attribute. Use the form "name=value".`, true},
		{Stop, func(c *Correction) { c.Scope.Attributes = []string{"verified="} }, `scope.attributes[0]: "verified=" is not a valid attribute. Use the form "name=value".`, true},
		{Stop, func(c *Correction) { c.Scope.UseCases = []string{"a/"} }, `scope.use_cases[0]: "a/"...empty segment...`, true},
		{Stop, func(c *Correction) { c.Scope.When = "prompt == 'x'" }, `scope.when: ...line 1, column 1: undeclared...'prompt'. Allowed values: ` + names, true},
		{Stop, func(c *Correction) { c.Scope.When = "model" }, `scope.when: ...true or false...string. Allowed values: ` + names, true},
		{Stop, func(c *Correction) { c.Scope.When = strings.Repeat(" ", 2049) }, `scope.when: ...2049 bytes...2048. Allowed values: ` + names, true},

		{Stop, func(c *Correction) { c.Scope.Unknown = "match" }, `scope.unknown: "match" is not a valid rule. Allowed values: exclude, include`, true},
		{Stop, func(c *Correction) { c.Scope = Scope{All: true, Unknown: "include"} }, `scope.unknown: The "unknown" option has no effect, because the scope has no condition whose value a request can lack. Remove the option. Allowed values: models, versions, surfaces, orgs, users, keys, tiers, ips, countries, attributes, use_cases, lists`, true},
		{Stop, func(c *Correction) { c.Except = &Scope{Orgs: []string{"o"}, Unknown: "include"} }, `except.unknown: An exception never applies to callers that cannot be identified. Remove the "unknown" option from it.`, true},
		{Access, func(c *Correction) {
			c.Params.Mode, c.Scope.Orgs, c.Scope.Unknown = "allow_only", []string{"o"}, "exclude"
		}, `scope.unknown: An allowlist always refuses callers that it cannot identify. Remove the "unknown" option.`, true},

		{Stop, func(c *Correction) { c.Except = &Scope{} }, `except: ...no condition...{"all": true}... Allowed values: ` + dims, true},
		{Stop, func(c *Correction) { c.Except = &Scope{All: true} }, `except.all: An exception cannot exempt every request. Lift the correction instead.`, true},
		{Stop, func(c *Correction) { c.Except = &Scope{Keys: []string{""}} }, `except.keys[0]: A value in the scope must not be empty.`, true},

		{Stop, func(c *Correction) { c.Share = 1.5 }, `share: The share of callers is 1.5, but it must be above 0 and at most 1. Omit it to affect all callers in scope.`, true},
		{Stop, func(c *Correction) { c.Share = -0.1 }, `share: The share of callers is -0.1, but it must be above 0 and at most 1. Omit it to affect all callers in scope.`, true},
		{Stop, func(c *Correction) { c.Share = math.NaN() }, `share: The share of callers is NaN, but it must be above 0 and at most 1. Omit it to affect all callers in scope.`, true},

		{Stop, func(c *Correction) { c.Reason = " \n" }, `reason: A reason is required. Explain why the correction is needed, for other operators and the audit log.`, false},
		{Stop, func(c *Correction) { c.Reason = strings.Repeat("r", 4097) }, `reason: The text has 4097 bytes. Shorten it to at most 4096.`, false},
		{Stop, func(c *Correction) { c.PublicReason = strings.Repeat("r", 1025) }, `public_reason: The text has 1025 bytes. Shorten it to at most 1024.`, false},
		{Stop, func(c *Correction) { c.Incident = long }, `incident: The text has 513 bytes. Shorten it to at most 512.`, false},
		{Stop, func(c *Correction) { c.Fallback = "\xff" }, `fallback: The text is not valid UTF-8.`, false},
		{Stop, func(c *Correction) { c.ExpiresAt = at }, `expires_at: ...past...`, false},
		{Stop, func(c *Correction) { c.StartsAt, c.ExpiresAt = at.Add(2), at.Add(2) }, `starts_at: The correction would never be active, because it expires before it starts. Set starts_at to a time before expires_at.`, false},
		{Stop, func(c *Correction) { c.ReviewBy = at }, `review_by: ...past...`, false},
	}
}

func TestValidateRefuses(t *testing.T) {
	for _, tc := range refusals() {
		t.Run(tc.want, func(t *testing.T) {
			c := valid(tc.kind)
			tc.change(&c)
			err := c.Validate(at)
			var fe *FieldError
			if !errors.As(err, &fe) {
				t.Fatalf("Validate: %v (%T), want a *FieldError", err, err)
			}
			field, rest, _ := strings.Cut(tc.want, ": ")
			detail, allowed, _ := strings.Cut(rest, " Allowed values: ")
			if fe.Field != field || !wordstest.Match(fe.Detail, detail) || strings.Join(fe.Allowed, ", ") != allowed || !wordstest.Match(err.Error(), tc.want) {
				t.Fatalf("Validate:\n%v\nwant\n%s", err, tc.want)
			}
			if _, err := Compile([]Correction{c}); (err != nil) != tc.compile {
				t.Errorf("Compile: %v, want an error: %v", err, tc.compile)
			}
		})
	}
}

func TestCompileRefusesTwoOfOneID(t *testing.T) {
	a, b := valid(Stop), valid(Access)
	a.ID, b.ID = "c-1", "c-1"
	_, err := Compile([]Correction{a, b})
	if err == nil || !strings.Contains(err.Error(), `more than one correction has the ID "c-1"`) {
		t.Errorf("Compile: %v", err)
	}
}
