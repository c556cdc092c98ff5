package effect

import (
	"strings"
	"testing"

	"andon/correction"
)

func TestExceptsAll(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, scope, except string
		want                bool
	}{
		{"the same org", onAcme, onAcme, true},
		{"another org", onAcme, onGlobex, false},
		{"a later alternative", onAcme, `{"orgs":["globex"],"or":[{"orgs":["acme"]}]}`, true},
		{"one of two orgs", `{"orgs":["acme","globex"]}`, onAcme, false},
		{"the scope names no org", onBig, onAcme, false},
		{"an expression", onAcme, `{"orgs":["acme"],"when":"stream"}`, false},
		{"a list", onAcme, `{"orgs":["acme"],"lists":["partners"]}`, false},
		{"a request can have several users", `{"users":["u-1"]}`, `{"users":["u-1"]}`, false},
		{"unknown orgs stay in scope", `{"orgs":["acme"],"unknown":"include"}`, onAcme, false},
		{"a model is never unknown", `{"models":["big"],"orgs":["acme"],"unknown":"include"}`, onBig, true},
		{"a country in lower case", `{"countries":["de"]}`, `{"countries":["DE"]}`, true},
		{"the same network", `{"ips":["192.0.2.0/24"]}`, `{"ips":["192.0.2.0/24"]}`, true},
		{"a wider network", `{"ips":["192.0.2.7"]}`, `{"ips":["192.0.2.0/24"]}`, true},
		{"a narrower network", `{"ips":["192.0.2.0/24"]}`, `{"ips":["192.0.2.7"]}`, false},
		{"another network", `{"ips":["192.0.2.7"]}`, `{"ips":["198.51.100.0/24"]}`, false},
	} {
		checkEqual(t, tc.name, ExceptsAll(parsed(t, "c-1", block+tc.scope), parseScope(t, tc.except)), tc.want)
	}
}

func TestOutsideScope(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name             string
		dimension        correction.Dimension
		scoped, excepted string
		want             string
	}{
		{"the scope names no org", correction.DimOrgs, "", "acme", ""},
		{"one org is outside", correction.DimOrgs, "acme", "acme globex", "globex"},
		{"lists cannot be compared", correction.DimLists, "a", "b", ""},
		{"a derivative is within its base", correction.DimModels, "big", "big-med small", "small"},
		{"a base is outside its derivative", correction.DimModels, "big-med", "big", "big"},
		{"two versions of base models", correction.DimVersions, "big-1", "big-2", "big-2"},
		{"a fine-tune may be made from the version", correction.DimVersions, "big-1", "big-med", ""},
		{"the scope's version is unknown", correction.DimVersions, "big-9", "big-1", ""},
		{"another user", correction.DimUsers, "u-1", "u-2", "u-2"},
		{"another user beside one in scope", correction.DimUsers, "u-1", "U-1 u-2", ""},
		{"a pseudonym may be any user", correction.DimUsers, "~0123456789abcdef", "u-2", ""},
		{"networks", correction.DimIPs, "192.0.2.0/24", "192.0.2.7 198.51.100.7", "198.51.100.7"},
		{"a narrower use case", correction.DimUseCases, "legal", "legal/advice", ""},
		{"a session may have started another", correction.DimSessions, "s-1", "s-2", ""},
		{"the same attribute", correction.DimAttributes, "plan=free", "plan=free", ""},
		{"another value of the attribute", correction.DimAttributes, "plan=free", "plan=paid", "plan=paid"},
		{"another attribute", correction.DimAttributes, "plan=free", "region=eu", ""},
	} {
		var scope, exception correction.Scope
		*scope.Values(tc.dimension) = strings.Fields(tc.scoped)
		*exception.Values(tc.dimension) = strings.Fields(tc.excepted)
		checkEqual(t, tc.name, strings.Join(testModels.OutsideScope(tc.dimension, &scope, &exception), " "), tc.want)
	}
	withUnknown := parseScope(t, `{"attributes":["plan=free"],"unknown":"include"}`)
	outside := testModels.OutsideScope(correction.DimAttributes, withUnknown, parseScope(t, `{"attributes":["plan=paid"]}`))
	checkEqual(t, "with unknown values", len(outside), 0)
}

func TestExempted(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ name, correction, except, want string }{
		{"everything", block + onAll, onAcme, block + onAcme},
		{"another dimension", stop + onBig, onAcme, stop + onBigAcme},
		{"common values", block + `{"orgs":["acme","initech"]}`, `{"orgs":["acme","globex"]}`, block + onAcme},
		{"a derivative stays", stop + onBig, `{"models":["big","big-med"]}`, stop + `{"models":["big","big-med"]}`},
		{"an allowlist becomes a block", allow + `{"models":["big"],"tiers":["paid"]}`, onAcme, block + onBigAcme},
		{"a list", block + onAll, `{"lists":["a"]}`, block + `{"lists":["a"]}`},
		{"the scope keeps its list", block + `{"lists":["a"]}`, onAcme, block + `{"lists":["a"],"orgs":["acme"]}`},
		{"the scope's expression", block + `{"when":"stream"}`, onAcme, block + `{"orgs":["acme"],"when":"stream"}`},
		{"the exception's expression", block + onAll, `{"when":"stream"}`, block + `{"when":"stream"}`},
		{"two expressions", block + `{"when":"stream"}`, `{"when":"generates"}`, block + `{"when":"(stream) && (generates)"}`},
		{"only overlapping exceptions stay", block + onAll + except + `{"orgs":["globex"],"or":[{"tiers":["paid"]}]}`, onAcme,
			block + onAcme + except + `{"tiers":["paid"]}`},
	} {
		got := testModels.Exempted(parsed(t, "c-1", tc.correction), parseScope(t, tc.except))
		checkEqual(t, tc.name, formatJSON(t, got), formatJSON(t, parsed(t, "c-1", tc.want)))
	}
}

func TestAddExcept(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ name, old, more, want string }{
		{"nothing", "", "", ""},
		{"the first exception", "", onAcme, onAcme},
		{"the same org", onAcme, onAcme, onAcme},
		{"orgs are joined", onAcme, onGlobex, `{"orgs":["acme","globex"]}`},
		{"another dimension", onAcme, onBig, `{"orgs":["acme"],"or":[{"models":["big"]}]}`},
		{"users stay apart", `{"users":["u-1"]}`, `{"users":["u-2"]}`, `{"users":["u-1"],"or":[{"users":["u-2"]}]}`},
		{"the same user", `{"users":["u-1"]}`, `{"users":["u-1"]}`, `{"users":["u-1"]}`},
		{"two conditions stay apart", onBigAcme, onSmall, `{"models":["big"],"orgs":["acme"],"or":[{"models":["small"]}]}`},
		{"expressions stay apart", `{"when":"stream"}`, onBig, `{"when":"stream","or":[{"models":["big"]}]}`},
	} {
		union, added := AddExcept(parseScope(t, tc.old), parseScope(t, tc.more))
		checkEqual(t, tc.name, union, parseScope(t, tc.want))
		checkEqual(t, tc.name+", added", added, tc.want != tc.old)
	}
}
