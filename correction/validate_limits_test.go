package correction

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestValidate_NamesTheWrongField(t *testing.T) {
	t.Parallel()
	const (
		patterns = `"direction":"output","detector":"patterns","patterns":["a"],"action":"hold",`
		topics   = `"direction":"output","detector":"topics","action":"block",`
		input    = `"direction":"input","detector":"patterns","patterns":["a"],"action":`
		applied  = `,"applied_at":"2026-11-23T11:00:00Z"`
		inADay   = `,"expires_at":"2026-11-24T12:00:00Z"`
		session  = `{"sessions":["s-1"]}`
	)
	fingerprint := `"fingerprint":"` + strings.Repeat("0", 64) + `"`
	like := `"direction":"input","detector":"fingerprint","action":"block","like":"r-1",` + fingerprint
	likeWith := func(old, replacement string) string {
		return withFilter(strings.Replace(like, old, replacement, 1)) + inADay
	}
	stage := func(fields string) string { return stopOn + onAll + applied + withStages(onAll+fields) }
	for _, tc := range []struct{ name, fields, want string }{
		{"an unknown mode", stopOn + onAll + `,"mode":"dry"`, "mode"},
		{"a start without an end", stopOn + onAll + `,"starts_at":"2027-01-01T00:00:00Z"`, ""},
		{"a later reminder", stopOn + onAll + `,"review_by":"2027-01-01T00:00:00Z"`, ""},
		{"an https ticket", stopOn + onAll + `,"ticket":"https://example.com/7"`, ""},
		{"an http ticket", stopOn + onAll + `,"ticket":"http://example.com/7"`, ""},
		{"a ticket with another scheme", stopOn + onAll + `,"ticket":"ftp://example.com/7"`, "ticket"},
		{"a ticket without a host", stopOn + onAll + `,"ticket":"https:///7"`, "ticket"},
		{"a ticket with a password", stopOn + onAll + `,"ticket":"https://a:b@example.com"`, "ticket"},
		{"a ticket that is no URL", stopOn + onAll + `,"ticket":"https://%"`, "ticket"},

		{"alternatives in a scope", stopOn + `{"orgs":["acme"],"or":[` + onBig + `]}`, "scope.or"},
		{"no alternatives", stopOn + onAll + exceptFor + `{"orgs":["acme"],"or":[]}`, "except.or"},
		{"an alternative for all", stopOn + onAll + exceptFor + `{"orgs":["acme"],"or":[` + onAll + `]}`, "except.or[0].all"},
		{"nested alternatives", stopOn + onAll + exceptFor + `{"orgs":["acme"],"or":[{"tiers":["a"],"or":[` + onBig + `]}]}`, "except.or[0].or"},
		{"an empty alternative", stopOn + onAll + exceptFor + `{"orgs":["acme"],"or":[{}]}`, "except.or[0]"},
		{"an attribute without a name", stopOn + `{"attributes":["=a"]}`, "scope.attributes[0]"},
		{"every kind of character in a list's name", stopOn + `{"lists":["az09._-"]}`, ""},
		{"a list with a colon", stopOn + `{"lists":["a:"]}`, "scope.lists[0]"},
		{"a list with a slash", stopOn + `{"lists":["a/"]}`, "scope.lists[0]"},
		{"a list with a tilde", stopOn + `{"lists":["a~"]}`, "scope.lists[0]"},
		{"the first and last letters of countries", stopOn + `{"countries":["AZ","ZA"]}`, ""},
		{"a country that begins with a digit", stopOn + `{"countries":["1A"]}`, "scope.countries[0]"},
		{"a country that begins with a bracket", stopOn + `{"countries":["[A"]}`, "scope.countries[0]"},
		{"a country that ends with a bracket", stopOn + `{"countries":["A["]}`, "scope.countries[0]"},
		{"a pseudonym in an exception", stopOn + onAll + exceptFor + `{"users":["` + somePseudonym + `"]}`, "except.users[0]"},
		{"linked sessions", linkedOn + `{"users":["u-1"],"sessions":["s-1"]}`, "params.linked"},
		{"reached sessions", stopOn + session + `,"reached_sessions":[{"id":"s-2"}]`, ""},
		{"a reached session without an ID", stopOn + session + `,"reached_sessions":[{"id":""}]`, "reached_sessions"},
		{"reached sessions without sessions", stopOn + onAll + `,"reached_sessions":[{"id":"s-2"}]`, "reached_sessions"},

		{"a quiet block", blockOn + onAcme + quietly + `,"fallback":"none"`, ""},
		{"a quiet use", prohibitOn + onAll + quietly, ""},
		{"a quiet acknowledgement", acknowledgeOn + onAll + quietly, "quiet"},
		{"a quiet filter", withFilter(input+`"block"`) + quietly, ""},

		{"a spend limit", spendOn + onAll, ""},
		{"a spend limit with a limit", withParams(Rate, `"metric":"spend","amount":"5","limit":5,"window":"1d"`), "params.limit"},
		{"an amount of requests", withParams(Rate, `"metric":"requests","amount":"5","limit":5,"window":"1d"`), "params.amount"},
		{"the shortest window", withParams(Rate, `"metric":"requests","limit":5,"window":"1s"`), ""},
		{"the longest window", withParams(Rate, `"metric":"requests","limit":5,"window":"31d"`), ""},

		{"the shortest hold", withFilter(patterns + `"hold_for":"1s"`), ""},
		{"the longest hold", withFilter(patterns + `"hold_for":"1h"`), ""},
		{"too short a hold", withFilter(patterns + `"hold_for":"999ms"`), "params.filter.hold_for"},
		{"parts for a classifier", withFilter(topics + `"in":["text"]`), "params.filter.in"},
		{"arguments for a classifier", withFilter(topics + `"arguments":["to"]`), "params.filter.arguments"},
		{"no parts", withFilter(patterns + `"in":[]`), "params.filter.in"},
		{"a part twice", withFilter(patterns + `"in":["text","text"]`), "params.filter.in[1]"},
		{"no arguments", withFilter(patterns + `"arguments":[]`), "params.filter.arguments"},
		{"an empty argument", withFilter(patterns + `"arguments":["to",""]`), "params.filter.arguments[1]"},
		{"arguments of prompts", withFilter(input + `"block","arguments":["to"]`), "params.filter.arguments"},
		{"a built-in detector can redact", withFilter(`"direction":"output","detector":"secrets","action":"redact"`), ""},

		{"similar prompts", withFilter(like) + inADay, ""},
		{"a fingerprint without a request", likeWith(`"like":"r-1",`, ""), "params.filter.fingerprint"},
		{"a request without a fingerprint", likeWith(","+fingerprint, ""), "params.filter.fingerprint"},
		{"a fingerprint with other letters", likeWith("00", "0g"), "params.filter.fingerprint"},
		{"similar prompts with a classifier", likeWith(`:"fingerprint"`, `:"topics"`), "params.filter.like"},
		{"similar prompts with patterns", withFilter(like+`,"patterns":["a"]`) + inADay, "params.filter.like"},
		{"similar prompts with expressions", withFilter(like+`,"regexps":["a"]`) + inADay, "params.filter.like"},
		{"similar prompts with a threshold", withFilter(like+`,"threshold":0.5`) + inADay, "params.filter.like"},
		{"similar prompts with on_error", withFilter(like+`,"on_error":"pass"`) + inADay, "params.filter.like"},
		{"similar responses", likeWith("input", "output"), "params.filter.direction"},
		{"similar prompts for ever", withFilter(like), "expires_at"},
		{"similar prompts for 30 days", withFilter(like) + `,"expires_at":"2026-12-23T12:00:00Z"`, ""},
		{"similar prompts for longer", withFilter(like) + `,"expires_at":"2026-12-23T12:01:00Z"`, "expires_at"},
		{"similar prompts from a later start", withFilter(like) + `,"starts_at":"2027-01-01T00:00:00Z","expires_at":"2027-01-02T00:00:00Z"`, ""},

		{"a stage for all", stage(`,"share":1`), ""},
		{"a negative share", stage(`,"share":-0.1`), "returned[0].share"},
		{"a share above 1", stage(`,"share":1.1`), "returned[0].share"},
		{"a long seed", stage(`,"seed":"` + strings.Repeat("x", MaxValueBytes+1) + `"`), "returned[0].seed"},
		{"a cap on spend", stage(`,"cap":{"metric":"spend","limit":1,"window":"1d"}`), "returned[0].cap.metric"},
		{"the shortest patience", stage(`,"unwatched":"2s"`), ""},
		{"the longest patience", stage(`,"unwatched":"24h"`), ""},
		{"too much patience", stage(`,"unwatched":"25h"`), "returned[0].unwatched"},
	} {
		checkEqual(t, tc.name, findWrongField(parseFields(t, tc.fields).Validate(at)), tc.want)
	}
}

func TestValidate_AcceptsTheMaximumAndNoMore(t *testing.T) {
	t.Parallel()
	hold := withFilter(`"direction":"output","detector":"patterns","patterns":["a"],"action":"hold"`)
	for _, tc := range []struct {
		field, base string
		maximum     int
		// Whether gateways accept more, which the control plane may send in a stand-in.
		compiles bool
		set      func(c *Correction, n int)
	}{
		{"reason", stopOn + onAll, MaxReasonBytes, true, func(c *Correction, n int) { c.Reason = strings.Repeat("r", n) }},
		{"scope.when", stopOn + onBig, MaxWhenBytes, false, func(c *Correction, n int) { c.Scope.When = "true" + strings.Repeat(" ", n-4) }},
		{"scope.orgs", stopOn + onBig, MaxValues, true, func(c *Correction, n int) { c.Scope.Orgs = slices.Repeat([]string{"a"}, n) }},
		{"scope.lists", stopOn + onBig, MaxScopeLists, true, func(c *Correction, n int) { c.Scope.Lists = listNumbered("l%d", n) }},
		{"scope.lists[0]", stopOn + onBig, MaxListName, false, func(c *Correction, n int) { c.Scope.Lists = []string{strings.Repeat("l", n)} }},
		{"except.or", stopOn + onAll + exceptFor + onAcme, MaxOr, true, func(c *Correction, n int) { c.Except.Or = slices.Repeat([]Scope{*c.Except}, n) }},
		{"params.linked", linkedOn + onUser, MaxLinked, false, func(c *Correction, n int) { c.Params.Linked = listNumbered("a%d", n) }},
		{"links", linkedOn + onUser, MaxLinks, false, func(c *Correction, n int) { c.Links = slices.Repeat([]string{"org=a"}, n) }},
		{"acknowledged", acknowledgeOn + onAll, MaxAcknowledged, false, func(c *Correction, n int) { c.Acknowledged = slices.Repeat([]string{"a"}, n) }},
		{"params.disable", toolsOffOn + onAll, MaxValues, true, func(c *Correction, n int) { c.Params.Disable = slices.Repeat([]string{"tools"}, n) }},
		{"params.filter.regexps", hold, MaxRegexps, true, func(c *Correction, n int) { c.Params.Filter.Regexps = slices.Repeat([]string{"a"}, n) }},
		{"params.filter.arguments", hold, maxArguments, false, func(c *Correction, n int) { c.Params.Filter.Arguments = listNumbered("a%d", n) }},
		{"reached_sessions", stopOn + `{"sessions":["s"]}`, MaxReached, false, func(c *Correction, n int) { c.Reached = slices.Repeat([]Session{{ID: "s"}}, n) }},
		{"returned[0].watch", stopOn + onAll + withStages(onAll), MaxWatched, false, func(c *Correction, n int) { c.Returned[0].Watch = listNumbered("d%d", n) }},
		{"returned", stopOn + onAll, MaxClauses, false, func(c *Correction, n int) {
			for _, name := range listNumbered("s-%d", n) {
				c.Returned = append(c.Returned, part(name, 0, ""))
			}
		}},
		{"params.instruct.replace", withParams(Capability, `"instruct":{}`), MaxReplacements, false, func(c *Correction, n int) {
			for _, old := range listNumbered("a%d", n) {
				c.Params.Instruct.Replace = append(c.Params.Instruct.Replace, Replacement{Old: old, New: "b"})
			}
		}},
		{"params.instruct.replace[0].new", withParams(Capability, `"instruct":{}`), MaxInstructionBytes, false, func(c *Correction, n int) {
			c.Params.Instruct.Replace = []Replacement{{Old: "a", New: strings.Repeat("b", n)}}
		}},
	} {
		build := func(n int) *Correction {
			c := parseFields(t, tc.base)
			c.AppliedAt = at.Add(-time.Hour)
			tc.set(c, n)
			return c
		}
		checkEqual(t, tc.field+" at the maximum", findWrongField(build(tc.maximum).Validate(at)), "")
		beyond := build(tc.maximum + 1)
		checkEqual(t, tc.field+" beyond it", findWrongField(beyond.Validate(at)), tc.field)
		checkEqual(t, tc.field+" at gateways", beyond.check(false) == nil, tc.compiles)
	}
}

func TestCheckReturned_NoStagesFromL5On(t *testing.T) {
	t.Parallel()
	for level, want := range map[string]string{"L4": "", "L5": "returned"} {
		c := parseFields(t, withParams(Stop, `"level":"`+level+`"`)+withStages(onAcme))
		checkEqual(t, level, findWrongField(c.CheckReturned()), want)
	}
	checkEqual(t, "a valid stage", new(part("s", 0, "")).Validate(), nil)
	checkEqual(t, "a stage without a name", findWrongField(new(part("", 0, "")).Validate()), "stage")
}

func TestParse_RefusesOnlyZerosThatMeanTheDefault(t *testing.T) {
	t.Parallel()
	for params, want := range map[string]string{
		`"drain":"1s","threshold":0.5,"filter":{"hold_for":"1s"}`: "",
		`"filter":{"hold_for":"0s"}`:                              "params.filter.hold_for",
	} {
		_, err := Parse([]byte("{" + withParams(Stop, params) + "}"))
		checkEqual(t, params, findWrongField(err), want)
	}
}
