package effect

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/lib/golden"
)

func TestForecast_Impact(t *testing.T) {
	t.Parallel()
	const (
		mixedWhen     = `{"when":"model == 'big' && org == 'acme'"}`
		claimedOnBig  = `{"models":["big"],"users":["u-1"]}`
		globexOnBig   = `{"models":["big"],"orgs":["globex"]}`
		acmeOnSmall   = `{"models":["small"],"orgs":["acme"]}`
		onOldVersion  = `{"versions":["big-1"]}`
		streamsOfBig  = `{"when":"model == 'big' && stream"}`
		medicalOfAcme = `{"orgs":["acme"],"use_cases":["medical"]}`
	)
	// Without a refusing correction, the forecast is about all requests to big.
	for _, tc := range []struct {
		name, refusing string
		active         []string
	}{
		{"nothing is active", "", nil},
		{"a limit refuses nothing", "", []string{limitOn + onBig}},
		{"a stop with a fallback", "", []string{stop + onBig}},
		{"a stop for some", "", []string{stop + onBigAcme}},
		{"a stop of new sessions", "", []string{stopNewOn + onBig + noFallback}},
		{"a stop whose fallback is unknown", "", []string{stop + onBig + `,"fallback":"gone"`}},
		{"a stop and a block", "", []string{stop + onBig, block + onBig}},
		{"a block of all and one of some", "", []string{block + onBig, block + onBigAcme}},
		{"blocks of two orgs", "", []string{block + onAcme, block + onGlobex}},
		{"blocks with different exceptions", "", []string{block + onAcme + except + onBig, block + onGlobex + except + onSmall}},
		{"blocks with different fallbacks", "", []string{block + onBigAcme + toSmall, block + globexOnBig + `,"fallback":"claude"`}},
		{"a block beside one with a fallback", "", []string{block + onBigAcme, block + globexOnBig + toSmall}},
		{"a prohibited use", "", []string{prohibitOn + onBig}},
		{"an expression on the model", "", []string{block + `{"when":"model == 'big'"}`}},
		{"an expression on another version", "", []string{block + `{"when":"version == 'big-1'"}`}},
		{"an expression on the model and the org", "", []string{block + mixedWhen}},
		{"an expression on the model and the request", "", []string{block + streamsOfBig}},
		{"the model is exempt", "", []string{block + onAll + except + onBig}},
		{"an org is exempt", "", []string{block + onAll + except + onAcme}},
		{"an org is exempt on the model", "", []string{block + onAll + except + onBigAcme}},
		{"an org is exempt on another model", "", []string{block + onAll + except + acmeOnSmall}},
		{"an expression exempts some", "", []string{block + onAll + except + mixedWhen}},
		{"an expression exempts some on the model", "", []string{block + onAll + except + `{"models":["big"],"when":"version == 'big-2' && stream"}`}},
		{"a pin to a stopped version", "", []string{pinOldOn + onBig, stop + onOldVersion}},
		{"a pin to a stopped version for some", "", []string{pinOldOn + onBigAcme, stop + onOldVersion}},
		{"a pin to a blocked version for some", "", []string{pinOldOn + onBigAcme, block + onOldVersion}},
		{"pins that may conflict", "", []string{pinOldOn + onBigAcme, pinCurrentOn + claimedOnBig}},
		{"a certain pin that may conflict", "", []string{pinOldOn + onBig, pinCurrentOn + claimedOnBig}},
		{"the fallback is blocked for some", "", []string{stop + onBig, block + acmeOnSmall}},
		{"the fallback is stopped, and some are blocked", "", []string{stop + onBig, stop + onSmall, block + onBigAcme}},
		{"the fallback leads back", "", []string{stop + onBig, stop + onSmall + toBig}},
		{"an expression on the org", "", []string{block + `{"when":"org == 'acme'"}`}},
		{"the model is stopped, except for an org", "", []string{stop + onBig + except + onAcme}},
		{"stops of two levels for some", "", []string{stop + onBigAcme + noFallback, drainOn + globexOnBig + noFallback}},
		{"a pin for some, and a stop for others", "", []string{pinOldOn + onBigAcme, stop + globexOnBig}},
		{"only those whom a stop reroutes are served", "", []string{stop + onBigAcme, block + onOldVersion, pinOldOn + onBig}},
		{"refused by a block", block + onBig, nil},
		{"refused by a limit with a fallback", limitOn + onBig + toSmall, nil},
		{"refused beside another stop", stop + onBig, []string{stop + onBig + noFallback}},
		{"refused by an expression", stop + mixedWhen, nil},
		{"refused by an expression, beside a block", stop + mixedWhen, []string{block + onAcme}},
		{"refused, except an org on the fallback", stop + `{"models":["big","small"]}` + except + acmeOnSmall, nil},
		{"refused on an unlisted version", stop + `{"models":["big"],"versions":["big-9"]}`, nil},
		{"refused on another model's version", stop + `{"models":["big"],"versions":["small-1"]}`, nil},
		{"refused for a prohibited use", stop + medicalOfAcme, []string{prohibitOn + onAll}},
		{"an invalid correction is active", "", []string{block + `{"models":[""]}`}},
	} {
		s := newSnapshot(t, testModels, tc.active...)
		got := s.Forecast(testModels.Requests(correction.Scope{All: true}), nil).Impact(testModels.Model("big"))
		if tc.refusing != "" {
			got = s.ForecastRefused(parsed(t, "c-9", tc.refusing)).Total()
		}
		checkEqual(t, tc.name+", empty", got.Empty(), formatJSON(t, got) == "{}")
		golden.Record(t, tc.name, formatJSON(t, got))
	}
}

func TestForecast_NamesTheChannelsThatRefuse(t *testing.T) {
	t.Parallel()
	got := newSnapshot(t, newGuardedCatalog()).ForecastRefused(parsed(t, "c-1", stop+onBig)).Total()
	checkEqual(t, "with a fallback", got, Impact{Refused: Some, ServedBy: []string{"small"}, Usual: "small", API: AllAPIs, RefusedOn: []string{"guardrail"}})
}

func TestForecast_AnActiveCorrectionKeepsWhatItReplaces(t *testing.T) {
	t.Parallel()
	s := newSnapshot(t, testModels, stop+onBig+noFallback, stop+onBigAcme+toSmall)
	s.Active[1].Replaces = "c-1"
	checkEqual(t, "fallbacks", s.ForecastRefused(s.Active[1].Correction).Total().ServedBy, []string{"small"})
}

func TestForecast_PrefersTheFallbackOfAnOrganizationAsAGatewayDoes(t *testing.T) {
	t.Parallel()
	s := newSnapshot(t, testModels, stop+onBig+`,"fallback":"claude"`, stop+onBigAcme+toSmall)
	for org, want := range map[string]string{"acme": "small", "globex": "claude"} {
		requests := testModels.Requests(correction.Scope{Orgs: []string{org}})
		checkEqual(t, org, s.Forecast(requests, nil).Impact(testModels.Model("big")).ServedBy, []string{want})
	}
}

func TestForecast_Versions(t *testing.T) {
	t.Parallel()
	forecast := newSnapshot(t, testModels).ForecastRefused(parsed(t, "c-1", stop+`{"versions":["big-9","small-1"]}`))
	for name, want := range map[string][]string{"big": {"big-1", "big-2", "big-9"}, "big-med": {"big-med"}} {
		var got []string
		for _, m := range forecast.Versions(testModels[name]) {
			got = append(got, m.Version)
		}
		checkEqual(t, name, got, want)
	}
}

func TestSnapshot_FallbacksFor(t *testing.T) {
	t.Parallel()
	acme := testModels.Requests(*parseScope(t, onAcme))
	for body, want := range map[string][]string{
		stop + onBig:              {"small"},
		stop + onBig + noFallback: nil,
		stop + `{"models":["big"],"orgs":["globex"]}`: nil,
	} {
		checkEqual(t, body, newSnapshot(t, testModels).FallbacksFor(acme, parsed(t, "c-1", body)), want)
	}
}

func TestSnapshot_ByOrg(t *testing.T) {
	t.Parallel()
	narrow := newSnapshot(t, testModels,
		block+onAll,
		block+onAcme,
		block+`{"users":["u-1"]}`,
		stop+onAcme,
		pinOldOn+onBigAcme,
		linkedOn+`{"users":["u-1"]},"links":["org=globex"]`,
	).ByOrg()
	for org, want := range map[string]string{"": "c-1 c-4 c-5", "acme": "c-1 c-4 c-5 c-2", "globex": "c-1 c-4 c-5 c-6"} {
		var got []string
		for _, a := range narrow(org).Active {
			got = append(got, a.ID)
		}
		checkEqual(t, org, strings.Join(got, " "), want)
	}
}

func TestSnapshot_ObstacleTo(t *testing.T) {
	t.Parallel()
	const onCurrent = `{"versions":["big-2"]}`
	first := []string{"c-1"}
	for _, tc := range []struct {
		name, pin, org string
		active         []string
		want           PinObstacle
	}{
		{"not a pin", limitOn + onBig, "", []string{stop + onAll}, PinObstacle{}},
		{"a block of all", pinOldOn + onBig, "", []string{block + onBig}, PinObstacle{All, first, nil}},
		{"a block of some", pinOldOn + onBig, "", []string{block + onAcme}, PinObstacle{}},
		{"a block of the org", pinOldOn + onBig, "acme", []string{block + onAcme}, PinObstacle{All, first, nil}},
		{"a stop for some", pinOldOn + onBig, "", []string{stop + onBigAcme}, PinObstacle{Some, first, nil}},
		{"stops for all and some", pinOldOn + onBig, "", []string{stop + onBig, stop + onBigAcme}, PinObstacle{All, []string{"c-1", "c-2"}, []string{"small"}}},
		{"one of two models", pinOldOn + `{"models":["big","small"]}`, "", []string{block + onBig}, PinObstacle{Some, first, nil}},
		{"the version that is asked for", pinOldOn + `{"models":["big"],"versions":["big-2"]}`, "", []string{block + onCurrent}, PinObstacle{All, first, nil}},
		{"a version that is not asked for", pinOldOn + `{"models":["big"],"versions":["big-0"]}`, "", []string{block + onCurrent}, PinObstacle{}},
		{"pins that conflict", pinOldOn + onBig, "", []string{pinOldOn + onBig, pinCurrentOn + `{"models":["big"],"users":["u-1"]}`}, PinObstacle{}},
		{"an invalid correction", pinOldOn + onBig, "", []string{block + `{"models":[""]}`}, PinObstacle{}},
	} {
		checkEqual(t, tc.name, newSnapshot(t, testModels, tc.active...).ObstacleTo(parsed(t, "c-9", tc.pin), tc.org), tc.want)
	}
}

func TestKept_JoinsOnlyRefusalsThatStayWithTheModel(t *testing.T) {
	t.Parallel()
	policy := worldWith(t, testModels, disableOn+onBig, disableOn+onAll, block+onBig).Policy
	request := correction.Request{Model: "small", Tools: []string{"send_email"}}
	var v correction.Verdict
	policy.Decide(&request, correction.Span{}, &v)
	Kept{{Model: testModels.Model("big")}}.Join(policy, &request, correction.Span{}, &v)
	checkEqual(t, "count", len(v.Refused), 2)
	checkEqual(t, "refusals", idsOf(v.Refused, nil), []string{"c-2", "c-1"})
}

func TestKept_ListCounted(t *testing.T) {
	t.Parallel()
	limit := &correction.Rule{Correction: &correction.Correction{ID: "c-1"}}
	for body, want := range map[string]string{limitOn + onAll: "small big", limitOn + onBig: "big", clampOn + onAll: "small"} {
		policy := worldWith(t, testModels, body).Policy
		var got []string
		for _, q := range (Kept{{Model: testModels.Model("big")}}).ListCounted(policy, &correction.Request{Model: "small"}, correction.Span{}, limit) {
			got = append(got, q.Model)
		}
		checkEqual(t, body, strings.Join(got, " "), want)
	}
}

func TestForecast_PinsOfDifferentCallers(t *testing.T) {
	t.Parallel()
	on := func(conditions string) string { return `{"models":["big"],` + conditions + `}` }
	for _, tc := range []struct {
		name         string
		old, current string // The conditions of the pins to these two versions.
		want         Extent
	}{
		{"two orgs", `"orgs":["acme"]`, `"orgs":["globex"]`, None},
		{"callers with both pins get the later one", `"orgs":["acme"]`, `"orgs":["acme","globex"]`, None},
		{"a claim in another org", `"orgs":["acme"]`, `"orgs":["globex"],"users":["u-1"]`, None},
		{"a claim in the same org", `"orgs":["acme"]`, `"orgs":["acme"],"users":["u-1"]`, Some},
		{"a circle across two orgs", `"orgs":["acme"],"versions":["big-2"]`, `"orgs":["globex"],"versions":["big-1"]`, None},
		{"a circle within one org", `"orgs":["acme"],"versions":["big-2"]`, `"orgs":["acme"],"versions":["big-1"]`, Some},
		{"a circle in expressions", `"when":"version == 'big-2' && org == 'acme'"`, `"when":"version == 'big-1' && org == 'acme'"`, Some},
	} {
		s := newSnapshot(t, testModels, pinOldOn+on(tc.old), pinCurrentOn+on(tc.current))
		got := s.Forecast(testModels.Requests(correction.Scope{All: true}), nil).Impact(testModels.Model("big"))
		checkEqual(t, tc.name, got.Refused, tc.want)
	}
}
