package correction

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestAction_Refuses(t *testing.T) {
	t.Parallel()
	checkPredicate(t, func(c *Correction) bool { return c.Action().Refuses() },
		[]string{stopOn + onAll, blockOn + onAll, allowOn + onAcme, prohibitOn + onAll},
		[]string{toolsOffOn + onAll, spendOn + onAll})
	checkEqual(t, "an unknown kind", Kind("future").Commands(), []string{"future"})
}

func TestStatus_LegalOrders(t *testing.T) {
	t.Parallel()
	const legal = `,"legal_order":"order 7"`
	checkEqual(t, "a block", parseFields(t, blockOn+onAll+legal).Status(), 451)
	checkEqual(t, "a rate limit", parseFields(t, spendOn+onAll+legal).Status(), 429)
}

func TestCoversWholeModels(t *testing.T) {
	t.Parallel()
	checkPredicate(t, (*Correction).CoversWholeModels,
		[]string{stopOn + onBig, stopOn + onBig + `,"share":1`},
		[]string{stopOn + onAcme, stopOn + onBig + exceptFor + onAcme, stopOn + onBig + `,"share":0.5`, stopOn + onBig + withStages(onAcme)})
}

func TestReachesByClaim(t *testing.T) {
	t.Parallel()
	checkPredicate(t, (*Correction).ReachesByClaim,
		[]string{
			pinOn + onList,
			pinOn + `{"use_cases":["legal"]}`,
			pinOn + `{"tools":["a"]}`,
			pinOn + `{"when":"'a' in tools"}`,
			pinOn + onBig + exceptFor + onUser,
			pinOn + onBig + exceptFor + onList,
		},
		[]string{pinOn + onBig + exceptFor + onAcme, toolsOffOn + `{"tools":["a"]}`, toolsOffOn + `{"when":"'a' in tools"}`})
}

func TestNamesTools(t *testing.T) {
	t.Parallel()
	checkPredicate(t, (*Correction).NamesTools,
		[]string{withParams(Capability, `"disable":["tool:a"]`), withParams(Capability, `"disable":["shell"]`)},
		[]string{toolsOffOn + onAll})
}

func TestFilter_BuffersToolCalls(t *testing.T) {
	t.Parallel()
	checkPredicate(t, func(c *Correction) bool { return c.Params.Filter.BuffersToolCalls() },
		[]string{withFilter(`"arguments":["to"]`), withFilter(`"in":["tool-calls"]`)},
		[]string{withFilter(``), withFilter(`"in":["text"]`)})
}

func TestIsPseudonym_OnlyATildeAndSixteenDigits(t *testing.T) {
	t.Parallel()
	for user, want := range map[string]bool{" ~0123456789ABCDEF": true, somePseudonym + "0": false, "~0123456789abcdeg": false} {
		checkEqual(t, user, IsPseudonym(user), want)
	}
}

func TestRequest_CountedAs(t *testing.T) {
	t.Parallel()
	request := Request{Model: "big", Derivative: "big-med"}
	checkEqual(t, "the model is named", request.CountedAs(parseFields(t, spendOn+onBig)), "big")
	checkEqual(t, "the derivative is named", request.CountedAs(parseFields(t, spendOn+`{"models":["big-med"]}`)), "big-med")
}

func TestUsersTakenOut(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, kind, users, reason string
		want                      []string
	}{
		{"one is taken out", blockOn, "a b", "test", []string{"c"}},
		{"an allowlist", allowOn, "a b", "test", nil},
		{"another correction", blockOn, "a b", "other", nil},
		{"no users are left", blockOn, "", "test", nil},
		{"the same users", blockOn, "a b c", "test", nil},
		{"a new user", blockOn, "a d", "test", nil},
	} {
		later := Correction{Reason: tc.reason, Scope: Scope{Users: strings.Fields(tc.users)}}
		checkEqual(t, tc.name, parseFields(t, tc.kind+`{"users":["a","b","c"]}`).UsersTakenOut(&later), tc.want)
	}
}

func TestOrdered(t *testing.T) {
	t.Parallel()
	const applied = `,"applied_at":"2026-11-23T12:00:00Z"`
	checkEqual(t, "a drain", parseFields(t, withParams(Stop, `"level":"L2"`)+applied).Ordered().AppliedAt, at)
	checkEqual(t, "a hard stop", parseFields(t, stopOn+onAll+applied).Ordered().AppliedAt, time.Time{})
	for fields, want := range map[string][]string{
		``:                              nil,
		`,"needs":["quiet"]`:            {"quiet"},
		`,"needs":["returned"]`:         nil,
		`,"needs":["returned","quiet"]`: {"quiet"},
		withStages(onAcme):              {"returned"},
		`,"needs":["returned"]` + withStages(onAcme): {"returned"},
	} {
		checkEqual(t, fields, parseFields(t, stopOn+onAll+fields).Ordered().Needs, want)
	}
}

func TestKeeping(t *testing.T) {
	t.Parallel()
	c := parseFields(t, stopOn+onAll+withStages(onAcme, onGlobex))
	checkEqual(t, "all", c.Keeping(func(*Clause) bool { return true }) == c, true)
	checkEqual(t, "one", c.Keeping(func(cl *Clause) bool { return cl.Stage == "s-2" }).Returned, c.Returned[1:])
}

func TestBackTo_CapsAndAllowlists(t *testing.T) {
	t.Parallel()
	const capped = `,"cap":{"metric":"concurrent","limit":1}`
	for fields, want := range map[string]Back{
		allowOn + onAcme + withStages(onAcme):             BackToSome,
		stopOn + onAll + withStages(onAcme+capped):        BackToSome,
		stopOn + onAll + withStages(onAll, onAcme+capped): BackCapped,
	} {
		checkEqual(t, fields, parseFields(t, fields).BackTo(), want)
	}
}

func TestTexts_YieldsWhatOperatorsCanSet(t *testing.T) {
	t.Parallel()
	var names []string
	for field := range new(Correction).Texts() {
		names = append(names, field.Name)
		if len(names) == 2 {
			break
		}
	}
	checkEqual(t, "the first two", names, []string{"reason", "public_reason"})
}

func TestFilter_SingleBlanks(t *testing.T) {
	t.Parallel()
	patterns := []string{"a", "b \t c", "\xff  d", "e\nf"}
	f := &Filter{Patterns: slices.Clone(patterns)}
	checkEqual(t, "the result", f.SingleBlanks().Patterns, []string{"a", "b c", "\xff  d", "e f"})
	checkEqual(t, "the original", f.Patterns, patterns)
	for name, same := range map[string]*Filter{"nil": nil, "exact": {Patterns: patterns, Exact: true}, "plain": {Patterns: []string{"a b"}}} {
		checkEqual(t, name, same.SingleBlanks() == same, true)
	}
}

func TestSplitWhen_LeavesSimilarExpressionsAlone(t *testing.T) {
	t.Parallel()
	for _, when := range []string{
		`(model != "big")`,
		`(model != "" || version in ["big-1"])`,
		`(model != "big" || version in ["big-1"] || version == "")`,
		`(model != "big" || version in ["big-latest"] || version.endsWith("x"))`,
	} {
		checkEqual(t, when, (&Scope{When: when}).GivenWhen(), when)
	}
}

func TestParams_Maximum(t *testing.T) {
	t.Parallel()
	checkEqual(t, "a limit", (&Params{Limit: new(int64(7))}).Maximum(), int64(7))
	checkEqual(t, "an amount", (&Params{Amount: "0.25"}).Maximum(), int64(250_000))
}

func TestDrawnBy_RemovesOnlyRevisions(t *testing.T) {
	t.Parallel()
	for id, want := range map[string]string{"c-7-r90-r91": "c-7", "c-7-r": "c-7-r"} {
		checkEqual(t, id, drawnBy(id), want)
	}
}
