package correction

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// A reachCase says whether a correction refuses a request.
type reachCase struct {
	name, fields string
	request      Request
	refused      bool
}

// checkReach decides each case twice: alone, where the index finds the rule by one of its conditions, and with a
// condition on the key, which the index prefers, so that the rule itself has to check all others.
func checkReach(t *testing.T, lists Lists, cases []reachCase) {
	t.Helper()
	for _, tc := range cases {
		c := parseFields(t, tc.fields)
		tc.request.Key = "k-1"
		checkEqual(t, tc.name, !decide(compileWith(t, lists, *c), &tc.request).Allowed(), tc.refused)
		if c.Links == nil && !c.allowOnly() {
			c.Scope.All = false
			c.Scope.Keys = []string{"k-1"}
			checkEqual(t, tc.name+", indexed by key", !decide(compileWith(t, lists, *c), &tc.request).Allowed(), tc.refused)
		}
	}
}

func TestDecide_NamesOfModels(t *testing.T) {
	t.Parallel()
	renamed := Request{Model: "big", Version: "big-2", Former: &FormerName{"v3", "v3-2", "v3-latest"}}
	tuned := Request{Model: "big", Derivative: "big-med", Version: "ft:big:x:ckpt-7", BaseVersion: "big-1", Org: "acme"}
	const onTuned = `{"models":["big-med"]}`
	checkReach(t, nil, []reachCase{
		{"a former model", stopOn + `{"models":["v3"]}`, renamed, true},
		{"a former base as a model", stopOn + `{"models":["v3-latest"]}`, renamed, true},
		{"a former version", stopOn + `{"versions":["v3-2"]}`, renamed, true},
		{"a former base as a version", stopOn + `{"versions":["v3-latest"]}`, renamed, true},
		{"the current version", stopOn + `{"versions":["big-2"]}`, renamed, true},
		{"another model", stopOn + `{"models":["small"]}`, renamed, false},
		{"another version", stopOn + `{"versions":["big-1"]}`, renamed, false},
		{"a former version is exempt", stopOn + onAll + exceptFor + `{"versions":["v3-2"]}`, renamed, false},
		{"another version is exempt", stopOn + onAll + exceptFor + `{"versions":["v3-1"]}`, renamed, true},
		{"an expression with the former name", stopOn + `{"when":"model == \"v3\""}` + exceptFor + onAcme, renamed, true},
		{"an expression with the current name", stopOn + `{"when":"model == 'big'"}`, renamed, true},
		{"an expression with an empty text", stopOn + `{"when":"model == 'big' && org == ''"}`, Request{Model: "big", Former: &FormerName{Model: "v3"}}, true},
		{"an exception with the former name", stopOn + onAll + exceptFor + `{"when":"version == 'v3-2'"}`, renamed, false},
		{"the version behind an alias", stopOn + `{"versions":["big-2"]}`, Request{Version: "big-latest", BaseVersion: "big-2"}, true},
		{"a checkpoint of a fine-tune", stopOn + `{"versions":["ft:big:x"]}`, tuned, true},
		{"a base does not exempt a named derivative", stopOn + onTuned + exceptFor + onBig, tuned, true},
		{"a base exempts other derivatives", stopOn + onBig + exceptFor + onBig, tuned, false},
		{"a named derivative exempts itself", stopOn + onTuned + exceptFor + `{"models":["big-med"],"orgs":["acme"]}`, tuned, false},
		{"a base does not restore a named derivative", stopOn + onTuned + withStages(onBig), tuned, true},
		{"a base restores other derivatives", stopOn + onBig + withStages(onBig), tuned, false},
	})
}

func TestDecide_Claims(t *testing.T) {
	t.Parallel()
	claiming := func(users ...string) (r Request) {
		for _, user := range users {
			r.AddUser(user)
		}
		return r
	}
	when := func(expression string) string { return blockOn + `{"when":"` + expression + `"}` }
	unless := func(expression string) string { return blockOn + onAll + exceptFor + `{"when":"` + expression + `"}` }
	verified := Request{Users: []string{"u-1"}, Org: "acme"}
	offering := Request{Tools: []string{"a"}, ClaimedTools: true, Features: Tools, Org: "acme"}
	const session = "user_d-1_account_a-1_session_s-1"
	checkReach(t, nil, []reachCase{
		{"a user in another spelling", blockOn + onUser, claiming("U-1"), true},
		{"another user", blockOn + onUser, claiming("U-2"), false},
		{"equal to a user in another spelling", when("user == 'u-1'"), claiming("U-1"), true},
		{"the same, reversed", when("'U-1' == user"), claiming("u-1"), true},
		{"among users in another spelling", when("user in ['u-1']"), claiming("U-1"), true},
		{"one of the users in another spelling", when("'u-1' in users"), claiming("U-1"), true},
		{"within a conjunction", when("!stream && user == 'u-1'"), claiming("U-1"), true},
		{"within a disjunction", when("stream || user == 'u-1'"), claiming("U-1"), true},
		{"beyond the first users", when("user == 'u-1'"), claiming("a", "b", "c", "d", "u-1"), true},
		{"a later user", when("user.startsWith('u')"), claiming("a", "u-1"), true},
		{"no later user", when("user.startsWith('u')"), claiming("a", "b"), false},
		{"the text that the client sent", when("user.startsWith('user_')"), claiming(session), true},
		{"a verified user differs from nothing", when("user != 'u-1'"), verified, false},
		{"the same, reversed", when("'u-1' != user"), verified, false},
		{"a verified user is one of the users", when("!('u-1' in users)"), verified, false},
		{"an order of texts is not a comparison of users", when("user < 'u-1' || 'u-1' < user"), verified, false},
		{"a user's name is not an org", when("org == 'u-1' || 'u-1' == org || 'u-1' in tools"), verified, false},
		{"a claimed user frees nobody", when("user != 'u-1'"), claiming("u-1"), true},
		{"a negation of two claims", when("!(user == 'u-1' || user.startsWith('u'))"), claiming("u-1"), true},
		{"an offered tool frees nobody", when("!('a' in tools)"), offering, true},
		{"a tool that is not claimed", when("!('a' in tools)"), Request{Tools: []string{"a"}}, false},
		{"a verified user is exempt", unless("user == 'u-1'"), verified, false},
		{"a claimed user is not", unless("user == 'u-1'"), claiming("u-1"), true},
		{"an offered tool is not", unless("'a' in tools"), offering, true},
		{"an offered tool does not matter", unless("org == 'acme'"), offering, false},
		{"a tool exempts from no block", blockOn + onAll + exceptFor + `{"tools":["a"]}`, offering, true},
		{"an org exempts beside tools", blockOn + onAll + exceptFor + onAcme, offering, false},
		{"a tool exempts from a disable", toolsOffOn + onAll + exceptFor + `{"tools":["a"],"orgs":["acme"]}`, offering, false},
		{"a use case or none", blockOn + `{"use_cases":["Legal"],"unknown":"include"}`, Request{UseCases: []string{"legal"}}, true},
		{"a version or none", blockOn + `{"versions":["big-001"],"unknown":"include"}`, Request{Version: "big@001"}, true},
		{"missing tools are not unknown", blockOn + `{"tools":["a"],"orgs":["acme"],"unknown":"include"}`, verified, false},
		{"a tool beside values that may be unknown", blockOn + `{"tools":["a"],"orgs":["acme"],"unknown":"include"}`, offering, true},
		{"an address or none", blockOn + `{"ips":["192.0.2.7"],"unknown":"include"}`, Request{IP: addr("192.0.2.8")}, false},
		{"a country in lower case", blockOn + `{"countries":["de"]}`, Request{Country: "DE"}, true},
		{"an unknown address is empty", when("ip == ''"), Request{}, true},
		{"an attribute beside another", blockOn + onAll + exceptFor + `{"attributes":["plan=paid"]}`, Request{Attributes: []string{"plan=paid", "region=eu"}}, false},
		{"the longest use case", `"kind":"use","params":{"use_case":"` + strings.Repeat("a", MaxValueBytes) + `"},"scope":` + onAll,
			Request{UseCases: []string{strings.Repeat("a", MaxValueBytes)}}, true},
	})
}

func TestDecide_ListsAndLinks(t *testing.T) {
	t.Parallel()
	lists := Lists{
		"users":      &testList{dimension: "users", values: []string{"u-1", ""}},
		"orgs":       &testList{dimension: "orgs", values: []string{"acme", ""}},
		"ips":        &testList{dimension: "ips", values: []string{"192.0.2.7"}},
		"attributes": &testList{dimension: "attributes", values: []string{"plan=paid"}},
	}
	on := func(list string) string { return blockOn + `{"lists":["` + list + `"]}` }
	unless := func(list string) string { return allowOn + `{"lists":["` + list + `"]}` }
	const linked = linkedOn + `{"models":["big"],"users":["u-1"],"tiers":["free"]},"links":["org=acme","device=d-1"]`
	checkReach(t, lists, []reachCase{
		{"a probe counts as listed", on("users"), Request{Listed: []string{"users"}}, true},
		{"a probe counts as allowed", unless("users"), Request{Listed: []string{"users"}}, false},
		{"another address", on("ips"), Request{IP: addr("192.0.2.8")}, false},
		{"another org", on("orgs"), Request{Org: "globex"}, false},
		{"an unknown org is on no list", on("orgs"), Request{}, false},
		{"an unknown user is on no list", on("users"), Request{Users: []string{""}}, false},
		{"an unknown user is not allowed", unless("users"), Request{Users: []string{""}}, true},
		{"an attribute beside another", unless("attributes"), Request{Attributes: []string{"plan=paid", "region=eu"}}, false},
		{"two values of an attribute", unless("attributes"), Request{Attributes: []string{"plan=paid", "plan=free"}}, true},
		{"no listed attribute", unless("attributes"), Request{Attributes: []string{"region=eu"}}, true},
		{"the subject", linked, Request{Model: "big", Users: []string{"u-1"}, Tier: "free"}, true},
		{"the subject in another tier", linked, Request{Model: "big", Users: []string{"u-1"}}, false},
		{"a linked org", linked, Request{Model: "big", Org: "acme"}, true},
		{"a linked attribute", linked, Request{Model: "big", Attributes: []string{"device=d-1"}}, true},
		{"a linked org on another model", linked, Request{Model: "small", Org: "acme"}, false},
		{"only links remain to check", linkedOn + `{"users":["u-1"],"tiers":["free"]},"links":["org=acme"]`, Request{Users: []string{"u-1"}}, false},
	})
}

func TestRequest_AddUser(t *testing.T) {
	t.Parallel()
	const first, second = "user_d_account_a_session_1", "user_d_account_b_session_2"
	for _, tc := range []struct{ name, added, users, folded, sent string }{
		{"plain users", "a b a", "a b", "", ""},
		{"another spelling", "A", "A", "a", ""},
		{"a text after a user", "c " + first, "c a", first, "c " + first},
		{"two texts and a user", first + " " + second + " c c", "a b c", first + " " + second, first + " " + second + " c"},
		{"too many users", "a b c d e a", "a b c d", "e", ""},
		{"no account", "user_d_session_1 user_d_account_a", "user_d_session_1 user_d_account_a", "", ""},
	} {
		var r Request
		r.AddUser("")
		for text := range strings.FieldsSeq(tc.added) {
			r.AddUser(text)
		}
		got := []string{strings.Join(r.Users, " "), strings.Join(r.Folded, " "), strings.Join(r.Sent, " ")}
		checkEqual(t, tc.name, got, []string{tc.users, tc.folded, tc.sent})
	}

	var crowded Request
	for _, user := range listNumbered("u-%d", 50) {
		crowded.AddUser(user)
	}
	checkEqual(t, "further users are bounded", len(crowded.Folded), maxFolded)

	var verified Request
	verified.AddVerified(first)
	checkEqual(t, "the account in a verified text", verified.Folded, []string{"a"})
}

func TestEndUser_ReadsOnlyShortJSON(t *testing.T) {
	t.Parallel()
	const object = `{"account_uuid":"a"}`
	longest := object + strings.Repeat(" ", 4*MaxValueBytes-len(object))
	user, _ := EndUser(longest)
	checkEqual(t, "the longest text", user, "a")
	user, _ = EndUser(longest + " ")
	checkEqual(t, "a longer text stays whole", user == longest+" ", true)
}

func TestClause_WhichSubjectIsDrawn(t *testing.T) {
	t.Parallel()
	// Two requests have the same subject if they are drawn alike with every seed.
	draw := func(by string, r Request) (inside []bool) {
		for _, seed := range listNumbered("seed-%d", 32) {
			inside = append(inside, drawOf(&Clause{Share: 0.5, Seed: seed, By: by}).inside(&r))
		}
		return inside
	}
	user := []string{"u-1"}
	for _, tc := range []struct {
		name, by string
		request  Request
		sameBy   string
		same     Request
	}{
		{"the user without a key or an org", ByKey, Request{Users: user}, ByUser, Request{Users: user}},
		{"the key before the user", ByOrg, Request{Users: user, Key: "k-1"}, ByKey, Request{Key: "k-1"}},
		{"the org before the user", ByKey, Request{Users: user, Org: "acme"}, ByOrg, Request{Org: "acme"}},
		{"the key without a user", ByUser, Request{Key: "k-1", Org: "acme"}, ByKey, Request{Key: "k-1"}},
	} {
		got := draw(tc.by, tc.request)
		checkEqual(t, tc.name, got, draw(tc.sameBy, tc.same))
		checkEqual(t, tc.name+", ever inside", slices.Contains(got, true), true)
	}
	checkEqual(t, "a share of all needs no subject", drawOf(&Clause{}).inside(&Request{}), true)
}

func TestClause_SameCallers(t *testing.T) {
	t.Parallel()
	half := part("a", 0.5, "")
	for _, tc := range []struct {
		name string
		a, b Clause
		want bool
	}{
		{"the default subject", half, part("b", 0.5, ByUser), true},
		{"another share", half, part("b", 0.6, ""), false},
		{"another subject", half, part("b", 0.5, ByOrg), false},
		{"another seed", half, Clause{Scope: half.Scope, Share: 0.5, Seed: "other"}, false},
		{"all callers are not drawn", part("a", 0, ""), part("b", 1, ByOrg), true},
	} {
		checkEqual(t, tc.name, tc.a.sameCallers(tc.b), tc.want)
	}
}

func TestNanos_FarTimesMeanAlwaysOrNever(t *testing.T) {
	t.Parallel()
	for year, exact := range map[int]bool{1677: false, 1678: true, 2261: true, 2262: false} {
		moment := time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
		checkEqual(t, moment.String(), nanos(moment) == moment.UnixNano(), exact)
	}
}

func TestDecide_AStartBeforeAcceptanceDoesNotWaitForASlowClock(t *testing.T) {
	t.Parallel()
	policy := compileFields(t, stopOn+onAll+`,"starts_at":"2027-01-01T00:00:00Z","applied_at":"2027-01-01T00:00:00Z"`)
	checkEqual(t, "allowed", decide(policy, &Request{}).Allowed(), false)
}
