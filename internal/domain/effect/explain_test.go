package effect

import (
	"strings"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/order"
)

// newCaller returns user u-1 of acme, of whom only some dimensions are known.
func newCaller(known string) *Caller {
	caller := &Caller{
		Org: "acme", User: "u-1",
		Known: map[string]bool{},
		Lists: map[string]string{"orgs-list": "orgs", "keys-list": "keys"},
	}
	for dimension := range strings.FieldsSeq(known) {
		caller.Known[dimension] = true
	}
	return caller
}

func newExplainer(t *testing.T, caller *Caller, models Catalog, bodies ...string) *Explainer {
	t.Helper()
	explainer, err := Explain(caller, numbered(t, bodies...), models, nil, correction.Span{})
	if err != nil {
		t.Fatalf("%s: %v", bodies, err)
	}
	return explainer
}

func TestExplain_OneCorrection(t *testing.T) {
	t.Parallel()
	withStage := func(fields string) string {
		return block + onAll + `,"returned":[{"stage":"s","seed":"x","scope":` + fields + `}]`
	}
	const links = `{"users":["u-2"]},"links":`
	for _, tc := range []struct{ name, body, outcome, dependsOn string }{
		{"a block", block + onAcme, "refused", ""},
		{"a block of others", block + onGlobex, "served", ""},
		{"a stop", stop + onBig, "fallback", ""},
		{"a freeze", freezeOn + onBig, "restricted", ""},
		{"a clamp", clampOn + onBig, "restricted", ""},
		{"a limit", limitOn + onBig, "restricted", ""},
		{"a pin", pinOldOn + onBig, "restricted", ""},
		{"an inferred use", inferOn + onBig, "restricted", ""},
		{"an instruction", instructOn + onBig, "restricted", ""},
		{"a declared use", prohibitOn + onBig, "served", "use_cases"},
		{"an unknown tier", block + `{"tiers":["free"]}`, "served", "tiers"},
		{"an unknown tier of another org", block + `{"tiers":["free"],"orgs":["globex"]}`, "served", ""},
		{"a tier or none", block + `{"tiers":["free"],"unknown":"include"}`, "served", "tiers"},
		{"a surface of the caller's keys", block + `{"surfaces":["api"]}`, "served", "surfaces"},
		{"a surface of no key", block + `{"surfaces":["chat"]}`, "served", ""},
		{"a surface of no key, or none", block + `{"surfaces":["chat"],"unknown":"include"}`, "served", "surfaces"},
		{"an expression on the org", block + `{"when":"org == 'acme'"}`, "refused", ""},
		{"an expression on the tier", block + `{"when":"tier != 'paid'"}`, "served", "tiers"},
		{"an expression on requests", block + `{"when":"stream"}`, "served", "requests"},
		{"a false expression beside a tier", block + `{"tiers":["free"],"when":"org == 'globex'"}`, "served", ""},
		{"a list of keys", block + `{"lists":["keys-list"]}`, "served", "keys"},
		{"a list of orgs", block + `{"lists":["orgs-list"]}`, "served", ""},
		{"a missing list", block + `{"lists":["gone"]}`, "served", ""},
		{"an exception by tier", block + onAll + except + `{"tiers":["paid"]}`, "served", "tiers"},
		{"an exception for the org", block + `{"tiers":["free"]}` + except + onAcme, "served", ""},
		{"an allowlist of tiers", allow + `{"tiers":["paid"]}`, "served", "tiers"},
		{"an allowlist of the org's tiers", allow + `{"orgs":["acme"],"tiers":["paid"]}`, "served", "tiers"},
		{"an allowlist of another org's tiers", allow + `{"orgs":["globex"],"tiers":["paid"]}`, "refused", ""},
		{"an allowlist for some requests", allow + `{"orgs":["globex"],"when":"stream"}`, "served", "requests"},
		{"a linked attribute", linkedOn + links + `["device=d-1"]`, "served", "attributes"},
		{"another linked org", linkedOn + links + `["org=globex"]` + except + `{"tiers":["paid"]}`, "served", ""},
		{"the linked org", linkedOn + links + `["org=acme"]` + except + `{"tiers":["paid"]}`, "served", "tiers"},
		{"a stage for the org", withStage(onAcme), "served", ""},
		{"a stage for a tier", withStage(`{"tiers":["paid"]}`), "served", "tiers"},
		{"a stage for another org's tier", withStage(`{"orgs":["globex"],"tiers":["paid"]}`), "refused", ""},
		{"a stage with a cap", withStage(onAll + `,"cap":{"metric":"concurrent","limit":1}`), "restricted", ""},
		{"a limit with a stage", limitOn + onAll + restored, "served", ""},
		{"a session that the caller's has started", limitOn + `{"sessions":["s-0"]},"reached_sessions":[{"org":"acme","id":"s-1"}]`, "restricted", ""},
	} {
		caller := newCaller("models versions orgs users sessions")
		caller.Session = "s-1"
		caller.Possible = map[string][]string{"surfaces": {"api"}}
		explainer := newExplainer(t, caller, testModels, tc.body)
		got := explainer.Model(testModels.Model("big"), caller.Request())
		var dependsOn []string
		for _, d := range explainer.Depending(got) {
			dependsOn = append(dependsOn, d.On...)
		}
		checkEqual(t, tc.name+", entries", len(got), 1)
		checkEqual(t, tc.name, got[0].Outcome, tc.outcome)
		checkEqual(t, tc.name+", depends on", strings.Join(dependsOn, " "), tc.dependsOn)
	}
}

func TestCaller_WhatAShareOfAStageDependsOn(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		share     float64
		by, known string
		verified  bool
		want      string
	}{
		{0, "", "", false, ""},
		{1, "", "", false, ""},
		{0.5, "org", "", false, "orgs"},
		{0.5, "org", "orgs", false, ""},
		{0.5, "key", "keys", false, ""},
		{0.5, "key", "orgs", true, "keys"},
		{0.5, "user", "orgs", true, ""},
		{0.5, "user", "users", true, "keys"},
		{0.5, "user", "orgs", false, "keys users"},
	} {
		caller := newCaller(tc.known)
		caller.Verified = tc.verified
		got := caller.unknownInStage(&correction.Clause{Scope: correction.Scope{All: true}, Share: tc.share, By: tc.by})
		if strings.Join(got, " ") != tc.want {
			t.Errorf("%+v: got %q", tc, got)
		}
	}
}

func TestCaller_UnknownFor(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ name, body, known, misleading, missing string }{
		{"a share", block + onAll + forHalf, "", "users", ""},
		{"a share of a known user", block + onAll + forHalf, "users", "", ""},
		{"a known use case", prohibitOn + onAll, "use_cases", "", ""},
		{"a stage for an unknown tier", block + onAll + `,"returned":[{"stage":"s","scope":{"orgs":["acme"],"tiers":["paid"]}}]`, "orgs keys", "tiers", ""},
		{"an inferred use", inferOn + onAll, "", "", ""},
		{"a list without a dimension", block + `{"lists":["gone"]}`, "", "", ""},
	} {
		misleading, missing := newCaller(tc.known).unknownFor(parsed(t, "c-1", tc.body))
		checkEqual(t, tc.name+", misleading", strings.Join(misleading, " "), tc.misleading)
		checkEqual(t, tc.name+", missing", strings.Join(missing, " "), tc.missing)
	}
}

func TestCaller_Request(t *testing.T) {
	t.Parallel()
	caller := newCaller("")
	want := correction.Request{Org: "acme", Users: []string{"u-1"}, ClaimedUsers: 1, Generates: true, Brings: true}
	checkEqual(t, "a claimed user", caller.Request(), want)
	caller.Verified = true
	want.ClaimedUsers = 0
	checkEqual(t, "a verified user", caller.Request(), want)
}

func TestExplain_ChannelsAndSessions(t *testing.T) {
	t.Parallel()
	const replaceOn = `"kind":"capability","params":{"instruct":{"replace":[{"old":"a","new":"b"}]}},"scope":`
	proxy := []string{order.EndpointProxy}
	guardrail := []string{order.EndpointGuardrail}
	first := []string{"c-1"}
	for _, tc := range []struct {
		name, body string
		want       []api.ExplainedModel
	}{
		{"all channels agree", limitOn + onBig, []api.ExplainedModel{{Outcome: "restricted", Change: first}}},
		{"a replacement needs no rewrite by itself", replaceOn + onBig, []api.ExplainedModel{{Outcome: "restricted", Change: first}}},
		{"known sessions go on", stopNewOn + onBig + noFallback, []api.ExplainedModel{
			{Outcome: "refused", Refuse: first},
			{Outcome: "served", KnownSessions: true},
		}},
		{"a guardrail cannot reroute", stop + onBig, []api.ExplainedModel{
			{Outcome: "fallback", By: "small", Refuse: first, Channels: proxy},
			{Outcome: "refused", Refuse: first, Channels: guardrail},
		}},
		{"a guardrail skips clamps", clampOn + onBig, []api.ExplainedModel{
			{Outcome: "restricted", Change: first, Channels: proxy},
			{Outcome: "served", Change: first, Unenforced: true, Channels: guardrail},
		}},
		{"a guardrail cannot add an instruction", instructOn + onBig, []api.ExplainedModel{
			{Outcome: "restricted", Change: first, Channels: proxy},
			{Outcome: "refused", Refuse: first, Channels: guardrail},
		}},
		{"a guardrail sees no tier", block + `{"tiers":["free"]}`, []api.ExplainedModel{
			{Outcome: "refused", Refuse: first, Channels: proxy},
			{Outcome: "served", Channels: guardrail},
		}},
	} {
		caller := newCaller("models tiers")
		caller.Tier = "free"
		models := newGuardedCatalog()
		checkEqual(t, tc.name, newExplainer(t, caller, models, tc.body).Model(models.Model("big"), caller.Request()), tc.want)
	}
}

func TestExplain_Failovers(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name     string
		failover api.Failover
		want     api.ExplainedModel
	}{
		{"the current version", api.Failover{Fallback: "small"}, api.ExplainedModel{Outcome: "fallback", By: "small", Failover: order.CauseFailing}},
		{"another version", api.Failover{Fallback: "small", Version: "big-1"}, api.ExplainedModel{Outcome: "served"}},
		{"an unknown fallback", api.Failover{Fallback: "gone"}, api.ExplainedModel{Outcome: "served"}},
	} {
		explainer := newExplainer(t, newCaller(""), testModels)
		tc.failover.Model = "big"
		tc.failover.Cause = order.CauseFailing
		explainer.Failovers = map[string]*api.Failover{"big": &tc.failover}
		checkEqual(t, tc.name, explainer.Model(testModels.Model("big"), plainRequest), []api.ExplainedModel{tc.want})
	}
}

func TestExplain_ARefusedRequestListsTheRestrictionsOfEveryModel(t *testing.T) {
	t.Parallel()
	explainer := newExplainer(t, newCaller("models"), testModels, stop+onAll, clampOn+onBig)
	want := []api.ExplainedModel{{Outcome: "refused", Refuse: []string{"c-1"}, Change: []string{"c-2"}}}
	checkEqual(t, "big", explainer.Model(testModels.Model("big"), plainRequest), want)
}

func TestExplainer_DependingGroupsByCorrection(t *testing.T) {
	t.Parallel()
	explainer := newExplainer(t, newCaller(""), testModels, block+onAcme, block+`{"tiers":["free"]}`)
	got := explainer.Depending([]api.ExplainedModel{
		{Model: "big", Depends: []string{"c-1", "c-2"}},
		{Model: "big", Depends: []string{"c-1"}},
		{Model: "small", Depends: []string{"c-1"}},
	})
	checkEqual(t, "corrections", got, []api.Depending{
		{ID: "c-1", On: []string{"orgs"}, Models: []string{"big", "small"}},
		{ID: "c-2", On: []string{"tiers"}, Models: []string{"big"}},
	})
}

func TestExplain_RefusesAnInvalidCorrection(t *testing.T) {
	t.Parallel()
	invalid := numbered(t, block+`{"ips":["invalid"]}`)
	if _, err := Explain(newCaller("ips"), invalid, testModels, nil, correction.Span{}); err == nil {
		t.Error("got no error")
	}
}
