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
		c.Params = Params{Metric: "requests", Limit: ptr(int64(10)), Window: Duration(time.Minute)}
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
		"widest window": with(Rate, func(c *Correction) { c.Params.Window = Duration(31 * 24 * time.Hour) }),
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
// allowed. want reads "field: detail; allowed: a, b": the field and the allowed values are
// compared in full, and the detail is a pattern of package wordstest.
func refusals() []refusal {
	const (
		dims    = "models, versions, surfaces, orgs, users, keys, tiers, ips, countries, attributes, tools, use_cases, sessions, lists, when, all"
		feats   = "tools, streaming, function_tools, web_search, code_execution, computer_use, file_search, mcp, parallel_tool_calls, image_input, audio_input, file_input, image_output, audio_output, system_prompt, stored_conversations, batch, files, fine_tune_create, fine_tune_serve, embeddings, logprobs, reasoning_effort, structured_output, realtime, shell, tool:NAME"
		clamps  = "context_tokens, output_tokens, messages, choices, temperature, reasoning_tokens, session_steps, session_tool_calls, session_seconds, session_spend, session_parallel"
		metrics = "requests, input_tokens, uncached_input_tokens, output_tokens, total_tokens, tool_calls, concurrent, distinct_users, distinct_apps"
		names   = "model, version, surface, org, user, users, key, tier, country, ip, attributes, use_cases, tools, stream, tools_offered, output_tokens, derivative, features, generates, continues, messages, input_tokens, choices, temperature, reasoning_tokens"
	)
	long := strings.Repeat("x", 513)
	return []refusal{
		{Stop, func(c *Correction) { c.Kind = "ban" }, `kind: unknown kind "ban"; allowed: stop, access, use, capability, rate`, true},
		{Stop, func(c *Correction) { c.Kind = "" }, `kind: missing kind; allowed: stop, access, use, capability, rate`, true},
		{Stop, func(c *Correction) { c.Mode = "dry-run" }, `mode: unknown mode "dry-run"; allowed: enforce, shadow`, true},

		{Stop, func(c *Correction) { c.Params.Mode = "block" }, `params.mode: ...parameter of stop; allowed: level, drain`, true},
		{Access, func(c *Correction) { c.Params.Limit = ptr(int64(1)) }, `params.limit: ...parameter of access; allowed: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.Metric = "requests" }, `params.metric: ...parameter of access; allowed: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.Window = 1 }, `params.window: ...parameter of access; allowed: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.Per = "user" }, `params.per: ...parameter of access; allowed: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.OnExceed = "queue" }, `params.on_exceed: ...parameter of access; allowed: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.Disable = []string{"tools"} }, `params.disable: ...parameter of access; allowed: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.Clamp = map[string]float64{} }, `params.clamp: ...parameter of access; allowed: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.UseCase = "a" }, `params.use_case: ...parameter of access; allowed: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.Basis = "declared" }, `params.basis: ...parameter of access; allowed: mode, linked`, true},
		{Access, func(c *Correction) { c.Params.Action = "block" }, `params.action: ...parameter of access; allowed: mode, linked`, true},
		{Use, func(c *Correction) { c.Params.Level = "L3" }, `params.level: ...parameter of use; allowed: use_case, basis, action, acknowledge_by, detector, threshold`, true},
		{Rate, func(c *Correction) { c.Params.Drain = 1 }, `params.drain: ...parameter of rate; allowed: metric, limit, window, per, on_exceed`, true},

		{Stop, func(c *Correction) { c.Params.Level = "" }, `params.level: missing level; allowed: L0, L1, L2, L3, L4`, true},
		{Stop, func(c *Correction) { c.Params.Level = "l3" }, `params.level: unknown level "l3"; allowed: L0, L1, L2, L3, L4`, true},
		{Stop, func(c *Correction) { c.Params.Level = "L7" }, `params.level: unknown level "L7"; allowed: L0, L1, L2, L3, L4`, true},
		{Stop, func(c *Correction) { c.Params.Level = "L5" }, `params.level: L5...quorum...; allowed: L0, L1, L2, L3, L4`, false},
		{Stop, func(c *Correction) { c.Params.Level = "L6" }, `params.level: L6...quorum...; allowed: L0, L1, L2, L3, L4`, false},
		{Stop, func(c *Correction) { c.Params.Drain = 1 }, `params.drain: only L2...`, true},
		{Stop, func(c *Correction) { c.Params = Params{Level: "L2", Drain: -1} }, `params.drain: -1ns...more than 0s...24h`, true},
		{Stop, func(c *Correction) { c.Params = Params{Level: "L2", Drain: Duration(25 * time.Hour)} }, `params.drain: 25h0m0s...more than 0s...24h`, true},
		{Stop, func(c *Correction) { c.Params.Level, c.Scope.Surfaces = "L4", []string{"api"} }, `scope.surfaces: L4...L3...`, true},
		{Stop, func(c *Correction) { c.Params.Level, c.Except = "L4", &Scope{Orgs: []string{"o"}} }, `except: L4...L3...`, true},

		{Access, func(c *Correction) { c.Params.Mode = "" }, `params.mode: missing mode; allowed: block, allow_only`, true},
		{Access, func(c *Correction) { c.Params.Mode = "deny" }, `params.mode: unknown mode "deny"; allowed: block, allow_only`, true},
		{Access, func(c *Correction) { c.Params.Mode = "allow_only" }, `scope: allow_only needs...; allowed: orgs, users, keys, tiers, ips, countries, attributes, lists`, true},
		{Access, func(c *Correction) { c.Params.Mode, c.Scope = "allow_only", Scope{All: true} }, `scope: allow_only needs...; allowed: orgs, users, keys, tiers, ips, countries, attributes, lists`, true},

		{Use, func(c *Correction) { c.Params.UseCase = "" }, `params.use_case: missing..."medical/diagnosis"`, true},
		{Use, func(c *Correction) { c.Params.UseCase = "a//b" }, `params.use_case: "a//b"...empty segment...`, true},
		{Use, func(c *Correction) { c.Params.UseCase = "/a" }, `params.use_case: "/a"...empty segment...`, true},
		{Use, func(c *Correction) { c.Params.UseCase = "a/" }, `params.use_case: "a/"...empty segment...`, true},
		{Use, func(c *Correction) { c.Params.UseCase = "a" + strings.Repeat("/a", 16) }, `params.use_case: ...16 segments`, true},
		{Use, func(c *Correction) { c.Params.UseCase = long }, `params.use_case: ...513 bytes...512`, true},
		{Use, func(c *Correction) { c.Params.Basis = "guessed" }, `params.basis: unknown basis "guessed"; allowed: declared, inferred`, true},
		{Use, func(c *Correction) { c.Params.Action = "warn" }, `params.action: unknown action "warn"; allowed: block, acknowledge`, true},
		{Use, func(c *Correction) { c.Params.Basis = "inferred" }, `params.detector: missing...classifier...`, true},
		{Use, func(c *Correction) { c.Params.Basis, c.Params.Detector = "inferred", "patterns" }, `params.detector: patterns...classifier...filter`, true},
		{Use, func(c *Correction) { c.Params.Basis, c.Params.Detector = "inferred", long }, `params.detector: ...513 bytes...512`, true},
		{Use, func(c *Correction) { c.Params.Basis, c.Params.Detector, c.Params.Threshold = "inferred", "d", 1.5 }, `params.threshold: 1.5 ...0 < threshold <= 1...0.5`, true},
		{Use, func(c *Correction) {
			c.Params.Basis, c.Params.Detector, c.Params.Threshold = "inferred", "d", math.NaN()
		}, `params.threshold: NaN ...0 < threshold <= 1...0.5`, true},
		{Use, func(c *Correction) { c.Params.Detector = "d" }, `params.detector: only basis inferred...`, true},
		{Use, func(c *Correction) { c.Params.Threshold = .5 }, `params.threshold: only basis inferred...`, true},
		{Use, func(c *Correction) { c.Params.Action = "acknowledge" }, `params.acknowledge_by: missing..."2026-11-23T15:04:05Z"`, true},
		{Use, func(c *Correction) { c.Params.AcknowledgeBy = at.Add(1) }, `params.acknowledge_by: only action acknowledge...`, true},
		{Use, func(c *Correction) { c.Params.Action, c.Params.AcknowledgeBy = "acknowledge", at }, `params.acknowledge_by: ...past...action block`, false},
		{Use, func(c *Correction) {
			c.Params.Action, c.Params.AcknowledgeBy, c.Params.Basis, c.Params.Detector = "acknowledge", at.Add(1), "inferred", "d"
		}, `params.action: ...declared...inferred...; allowed: block`, true},

		{Access, func(c *Correction) { c.Params.Linked = []string{"org"} }, `scope: linked needs...; allowed: orgs, users, keys, attributes`, true},
		{Access, linking(func(c *Correction) { c.Params.Linked = []string{} }), `params.linked: ...0 names...1 to 8...`, true},
		{Access, linking(func(c *Correction) { c.Params.Linked = make([]string, 9) }), `params.linked: ...9 names...1 to 8...`, true},
		{Access, linking(func(c *Correction) { c.Params.Linked = []string{"a=b"} }), `params.linked[0]: "a=b"...value...`, true},
		{Access, linking(func(c *Correction) { c.Params.Linked = []string{"a", "a"} }), `params.linked[1]: "a"...twice`, true},
		{Access, linking(func(c *Correction) { c.Params.Linked = []string{""} }), `params.linked[0]: ...empty text`, true},
		{Access, linking(func(c *Correction) { c.Params.Mode = "allow_only" }), `params.linked: only block...`, true},
		{Access, linking(func(c *Correction) { c.Links = []string{"org=x"} }), `links: ...control plane...`, false},
		{Access, linking(func(c *Correction) { c.Links = []string{"x"} }), `links[0]: "x"..."name=value"`, true},
		{Access, linking(func(c *Correction) { c.Links = make([]string, MaxLinks+1) }), `links: ...10001 values...10000`, true},
		{Access, func(c *Correction) { c.Links = []string{"org=x"} }, `links: ...params.linked`, true},
		{Use, func(c *Correction) { c.Acknowledged = []string{"o"} }, `acknowledged: ...action acknowledge`, true},
		{Use, acknowledged(func(c *Correction) { c.Acknowledged = []string{"o"} }), `acknowledged: ...control plane...`, false},
		{Use, acknowledged(func(c *Correction) { c.Acknowledged = []string{""} }), `acknowledged[0]: ...empty text`, true},
		{Use, acknowledged(func(c *Correction) { c.Acknowledged = make([]string, MaxAcknowledged+1) }), `acknowledged: ...10001 values...10000`, true},

		{Capability, func(c *Correction) { c.Params = Params{} }, `params: ...nothing...; allowed: disable, clamp, filter, pin`, true},
		{Capability, func(c *Correction) { c.Params.Clamp = map[string]float64{"output_tokens": 1} }, `params: ...more than one...; allowed: disable, clamp, filter, pin`, true},
		{Capability, func(c *Correction) { c.Params.Pin = "v" }, `params: ...more than one...; allowed: disable, clamp, filter, pin`, true},
		{Capability, func(c *Correction) { c.Params.Filter = &Filter{} }, `params: ...more than one...; allowed: disable, clamp, filter, pin`, true},
		{Capability, func(c *Correction) { c.Params.Disable = []string{} }, `params.disable: ...empty list...; allowed: ` + feats, true},
		{Capability, func(c *Correction) { c.Params.Disable = []string{"tools", "vision"} }, `params.disable[1]: unknown feature "vision"; allowed: ` + feats, true},
		{Capability, func(c *Correction) { c.Params.Disable = []string{""} }, `params.disable[0]: missing feature; allowed: ` + feats, true},
		{Capability, func(c *Correction) { c.Params.Disable = []string{"tool:"} }, `params.disable[0]: ...tool...empty...`, true},
		{Capability, func(c *Correction) { c.Params.Disable = []string{"tool:" + strings.Repeat("x", 257)} }, `params.disable[0]: ...tool...257 bytes...256`, true},
		{Capability, func(c *Correction) { c.Params.Disable = []string{"tool:\xff"} }, `params.disable[0]: ...tool...UTF-8`, true},
		{Capability, func(c *Correction) { c.Params.Disable = make([]string, MaxValues+1); fill(c.Params.Disable, "mcp") }, `params.disable: ...10001 values...10000`, false},
		{Capability, clamped(nil), `params.clamp: ...empty...; allowed: ` + clamps, true},
		{Capability, clamped(map[string]float64{"top_p": 1}), `params.clamp: unknown clamp "top_p"; allowed: ` + clamps, true},
		{Capability, clamped(map[string]float64{"output_tokens": 0}), `params.clamp.output_tokens: 0 ...whole number...at least 1...andon block...andon stop...`, true},
		{Capability, clamped(map[string]float64{"messages": 1.5}), `params.clamp.messages: 1.5 ...whole number...at least 1`, true},
		{Capability, clamped(map[string]float64{"messages": 1 << 54}), `params.clamp.messages: 1.8014398509481984e+16 ...whole number...at least 1`, true},
		{Capability, clamped(map[string]float64{"temperature": 2.5}), `params.clamp.temperature: 2.5 ...0 to 2`, true},
		{Capability, clamped(map[string]float64{"temperature": math.NaN()}), `params.clamp.temperature: NaN ...0 to 2`, true},
		{Capability, clamped(map[string]float64{"reasoning_tokens": -1}), `params.clamp.reasoning_tokens: -1 ...whole number...at least 0...andon block...andon stop...`, true},
		{Capability, clamped(map[string]float64{"session_spend": 0}), `params.clamp.session_spend: 0 ...above 0...andon block...andon stop...`, true},
		{Capability, clamped(map[string]float64{"session_steps": math.Inf(1)}), `params.clamp.session_steps: +Inf ...whole number...at least 1`, true},
		{Capability, pinned("v1", Scope{All: true}), `scope.models: missing...pin...`, true},
		{Capability, pinned("v1", Scope{Orgs: []string{"o"}}), `scope.models: missing...pin...`, true},
		{Capability, pinned(long, Scope{Models: []string{"m"}}), `params.pin: ...513 bytes...512`, true},

		{Capability, filtered(func(f *Filter) { f.Direction = "" }), `params.filter.direction: missing direction; allowed: input, output, both`, true},
		{Capability, filtered(func(f *Filter) { f.Direction = "in" }), `params.filter.direction: unknown direction "in"; allowed: input, output, both`, true},
		{Capability, filtered(func(f *Filter) { f.Detector = "" }), `params.filter.detector: missing..."patterns"...classifier...`, true},
		{Capability, filtered(func(f *Filter) { f.Action = "" }), `params.filter.action: missing action; allowed: block, redact, cut, reroute, hold`, true},
		{Capability, filtered(func(f *Filter) { f.Action = "log" }), `params.filter.action: unknown action "log"; allowed: block, redact, cut, reroute, hold`, true},
		{Capability, filtered(func(f *Filter) { f.Patterns = nil }), `params.filter: ..."patterns" needs...; allowed: patterns, regexps`, true},
		{Capability, filtered(func(f *Filter) { f.Regexps = []string{} }), `params.filter.regexps: ...empty list...`, true},
		{Capability, filtered(func(f *Filter) { f.Patterns = []string{"a", ""} }), `params.filter.patterns[1]: ...empty text`, true},
		{Capability, filtered(func(f *Filter) { f.Patterns = []string{strings.Repeat("x", 1025)} }), `params.filter.patterns[0]: ...1025 bytes...1024`, true},
		{Capability, filtered(func(f *Filter) { f.Patterns = make([]string, MaxPatterns+1); fill(f.Patterns, "p") }), `params.filter.patterns: ...10001 values...10000`, false},
		{Capability, filtered(func(f *Filter) { f.Regexps = make([]string, MaxRegexps+1); fill(f.Regexps, "p") }), `params.filter.regexps: ...1001 values...1000`, false},
		{Capability, filtered(func(f *Filter) { f.Regexps = []string{"a", "(b"} }), "params.filter.regexps[1]: ...RE2...missing closing ): `(b`", true},
		{Capability, filtered(func(f *Filter) { f.Threshold = .5 }), `params.filter.threshold: ...classifier...`, true},
		{Capability, filtered(func(f *Filter) { f.OnError = "pass" }), `params.filter.on_error: ...classifier...`, true},
		{Capability, filtered(func(f *Filter) { f.Detector = "d" }), `params.filter.patterns: ...detector "patterns"...`, true},
		{Capability, classified(func(f *Filter) { f.Regexps = []string{"x"} }), `params.filter.regexps: ...detector "patterns"...`, true},
		{Capability, classified(func(f *Filter) { f.Exact = true }), `params.filter.exact: ...detector "patterns"...`, true},
		{Capability, classified(func(f *Filter) { f.Action = "redact" }), `params.filter.action: ...redact..."patterns"...; allowed: block, cut, reroute, hold`, true},
		{Capability, classified(func(f *Filter) { f.OnError = "retry" }), `params.filter.on_error: unknown on_error "retry"; allowed: block, pass`, true},
		{Capability, classified(func(f *Filter) { f.Threshold = -.5 }), `params.filter.threshold: -0.5 ...0 < threshold <= 1...0.5`, true},

		{Rate, func(c *Correction) { c.Params.Metric = "" }, `params.metric: missing metric; allowed: ` + metrics, true},
		{Rate, func(c *Correction) { c.Params.Metric = "bytes" }, `params.metric: unknown metric "bytes"; allowed: ` + metrics, true},
		{Rate, func(c *Correction) { c.Params.Metric, c.Params.Per = "distinct_users", "user" }, `params.per: distinct_users...each user...; allowed: org, key, ip, model, global`, true},
		{Rate, func(c *Correction) { c.Params.Metric, c.Params.Per = "distinct_apps", "key" }, `params.per: distinct_apps...each key...; allowed: user, org, ip, model, global`, true},
		{Rate, func(c *Correction) { c.Params.Metric, c.Params.Window = "distinct_apps", 0 }, `params.window: missing...1s to 31d`, true},
		{Rate, func(c *Correction) { c.Params.Limit = nil }, `params.limit: missing...at least 1`, true},
		{Rate, func(c *Correction) { c.Params.Limit = ptr(int64(0)) }, `params.limit: 0 ...andon block...andon stop...at least 1`, true},
		{Rate, func(c *Correction) { c.Params.Limit = ptr(int64(-3)) }, `params.limit: -3 ...andon block...andon stop...at least 1`, true},
		{Rate, func(c *Correction) { c.Params.Window = 0 }, `params.window: missing...1s to 31d`, true},
		{Rate, func(c *Correction) { c.Params.Window = Duration(time.Millisecond) }, `params.window: 1ms...1s to 31d`, true},
		{Rate, func(c *Correction) { c.Params.Window = Duration(31*24*time.Hour + 1) }, `params.window: 744h0m0.000000001s...1s to 31d`, true},
		{Rate, func(c *Correction) { c.Params.Metric = "concurrent" }, `params.window: concurrent...no window...`, true},
		{Rate, func(c *Correction) { c.Params.Per = "country" }, `params.per: unknown per "country"; allowed: user, org, key, ip, model, global`, true},
		{Rate, func(c *Correction) { c.Params.OnExceed = "drop" }, `params.on_exceed: unknown on_exceed "drop"; allowed: reject, queue`, true},

		{Stop, func(c *Correction) { c.Scope = Scope{} }, `scope: no condition...{"all": true}...; allowed: ` + dims, true},
		{Stop, func(c *Correction) { c.Scope.All = true }, `scope.all: ...combined...`, true},
		{Stop, func(c *Correction) { c.Scope = Scope{All: true, When: "true"} }, `scope.all: ...combined...`, true},
		{Stop, func(c *Correction) { c.Scope.Users = []string{} }, `scope.users: ...empty list...`, true},
		{Stop, func(c *Correction) { c.Scope.Users = []string{"a", ""} }, `scope.users[1]: ...empty text...`, true},
		{Stop, func(c *Correction) { c.Scope.Models = []string{long} }, `scope.models[0]: ...513 bytes...512`, true},
		{Stop, func(c *Correction) { c.Scope.Orgs = []string{"\xff"} }, `scope.orgs[0]: ...UTF-8`, true},
		{Stop, func(c *Correction) { c.Scope.Users = make([]string, MaxValues+1); fill(c.Scope.Users, "u") }, `scope.users: ...10001 values...10000...named list`, false},
		{Stop, func(c *Correction) { c.Scope.Lists = []string{} }, `scope.lists: ...empty list...`, true},
		{Stop, func(c *Correction) { c.Scope.Lists = []string{"ok", "Bad Actors"} }, `scope.lists[1]: "Bad Actors"...1 to 64...a-z, 0-9...`, true},
		{Stop, func(c *Correction) { c.Scope.Lists = []string{strings.Repeat("x", 65)} }, `scope.lists[0]: "` + strings.Repeat("x", 64) + `"… ...1 to 64...a-z, 0-9...`, true},
		{Stop, func(c *Correction) { c.Except = &Scope{Lists: []string{""}} }, `except.lists[0]: ""...1 to 64...a-z, 0-9...`, true},
		{Stop, func(c *Correction) { c.Scope.Lists = make([]string, MaxScopeLists+1); fill(c.Scope.Lists, "l") }, `scope.lists: ...65 lists...64`, false},
		{Stop, func(c *Correction) { c.Scope.IPs = []string{"10.0.0"} }, `scope.ips[0]: "10.0.0"...not an address...192.0.2.0/24...`, true},
		{Stop, func(c *Correction) { c.Scope.IPs = []string{"10.0.0.0/33"} }, `scope.ips[0]: "10.0.0.0/33"...not an address...192.0.2.0/24...`, true},
		{Stop, func(c *Correction) { c.Scope.IPs = []string{"fe80::1%eth0"} }, `scope.ips[0]: "fe80::1%eth0"...zone...`, true},
		{Stop, func(c *Correction) { c.Scope.IPs = []string{"::ffff:10.0.0.0/95"} }, `scope.ips[0]: "::ffff:10.0.0.0/95"...IPv4-mapped...`, true},
		{Stop, func(c *Correction) { c.Scope.Countries = []string{"DEU"} }, `scope.countries[0]: "DEU"...ISO 3166-1..."DE"`, true},
		{Stop, func(c *Correction) { c.Scope.Countries = []string{"D1"} }, `scope.countries[0]: "D1"...ISO 3166-1..."DE"`, true},
		{Stop, func(c *Correction) { c.Scope.Attributes = []string{"verified"} }, `scope.attributes[0]: "verified"..."name=value"`, true},
		{Stop, func(c *Correction) { c.Scope.Attributes = []string{"verified="} }, `scope.attributes[0]: "verified="..."name=value"`, true},
		{Stop, func(c *Correction) { c.Scope.UseCases = []string{"a/"} }, `scope.use_cases[0]: "a/"...empty segment...`, true},
		{Stop, func(c *Correction) { c.Scope.When = "prompt == 'x'" }, `scope.when: line 1, column 1: undeclared...'prompt'; allowed: ` + names, true},
		{Stop, func(c *Correction) { c.Scope.When = "model" }, `scope.when: ...true or false...string; allowed: ` + names, true},
		{Stop, func(c *Correction) { c.Scope.When = strings.Repeat(" ", 2049) }, `scope.when: ...2049 bytes...2048; allowed: ` + names, true},

		{Stop, func(c *Correction) { c.Scope.Unknown = "match" }, `scope.unknown: unknown rule "match"; allowed: exclude, include`, true},
		{Stop, func(c *Correction) { c.Scope.Unknown = "include" }, `scope.unknown: ...no dimension...; allowed: versions, surfaces, orgs, users, keys, tiers, ips, countries, attributes, use_cases, lists`, true},
		{Stop, func(c *Correction) { c.Except = &Scope{Orgs: []string{"o"}, Unknown: "include"} }, `except.unknown: ...never spares...`, true},
		{Access, func(c *Correction) {
			c.Params.Mode, c.Scope.Orgs, c.Scope.Unknown = "allow_only", []string{"o"}, "exclude"
		}, `scope.unknown: allow_only refuses...`, true},

		{Stop, func(c *Correction) { c.Except = &Scope{} }, `except: no condition...{"all": true}...; allowed: ` + dims, true},
		{Stop, func(c *Correction) { c.Except = &Scope{All: true} }, `except.all: ...every request...lift...`, true},
		{Stop, func(c *Correction) { c.Except = &Scope{Keys: []string{""}} }, `except.keys[0]: ...empty text...`, true},

		{Stop, func(c *Correction) { c.Share = 1.5 }, `share: 1.5 ...0 < share <= 1...`, true},
		{Stop, func(c *Correction) { c.Share = -0.1 }, `share: -0.1 ...0 < share <= 1...`, true},
		{Stop, func(c *Correction) { c.Share = math.NaN() }, `share: NaN ...0 < share <= 1...`, true},

		{Stop, func(c *Correction) { c.Reason = " \n" }, `reason: missing...`, false},
		{Stop, func(c *Correction) { c.Reason = strings.Repeat("r", 4097) }, `reason: ...4097 bytes...4096`, false},
		{Stop, func(c *Correction) { c.PublicReason = strings.Repeat("r", 1025) }, `public_reason: ...1025 bytes...1024`, false},
		{Stop, func(c *Correction) { c.Incident = long }, `incident: ...513 bytes...512`, false},
		{Stop, func(c *Correction) { c.Fallback = "\xff" }, `fallback: ...UTF-8`, false},
		{Stop, func(c *Correction) { c.ExpiresAt = at }, `expires_at: ...past...`, false},
		{Stop, func(c *Correction) { c.StartsAt, c.ExpiresAt = at.Add(2), at.Add(2) }, `starts_at: ...not before expires_at...`, false},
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
			detail, allowed, _ := strings.Cut(rest, "; allowed: ")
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
	if err == nil || !strings.Contains(err.Error(), `id "c-1" is used more than once`) {
		t.Errorf("Compile: %v", err)
	}
}
