package effect

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/correction"
)

func TestPopulation_RefusedBy(t *testing.T) {
	t.Parallel()
	const (
		acmeOrUnknown   = `{"orgs":["acme"],"unknown":"include"}`
		globexOrUnknown = `{"orgs":["globex"],"unknown":"include"}`
		links           = `{"users":["u-1"]},"links":["org=acme","device=d-1"]`
	)
	for _, tc := range []struct {
		name, population, refusing string
		want                       Extent
	}{
		{"a drain", block + onAcme, drainOn + onAll, All},
		{"a freeze refuses no plain request", block + onAcme, freezeOn + onAll, None},
		{"a freeze covers another", freezeOn + onBig, freezeOn + onAll, All},
		{"a limit covers no stop", stop + onBig, limitOn + onAll, None},
		{"an inferred use", prohibitOn + onAll, inferOn + onAll, Some},
		{"a use that callers can acknowledge", prohibitOn + onAll, acknowledgeOn + onAll, Some},
		{"a declared use", prohibitOn + onAll, block + `{"use_cases":["medical"]}`, All},
		{"an inferred use is not declared", inferOn + onAll, block + `{"use_cases":["medical"]}`, Some},
		{"a use in a narrower scope", prohibitOn + `{"use_cases":["medical/advice"]}`, block + `{"use_cases":["medical/advice"]}`, All},
		{"only a use has a use case", disableOn + onAll, block + `{"use_cases":["legal"]}`, Some},
		{"a disable affects other tools", disableOn + `{"tools":["a"]}`, block + `{"tools":["a"]}`, Some},
		{"a request can offer both tools", block + `{"tools":["a"]}`, block + `{"tools":["b"]}`, Some},
		{"the same version", block + `{"versions":["big-1"]}`, block + `{"versions":["big-1"]}`, All},
		{"an unknown version", block + `{"versions":["big-9"]}`, block + `{"versions":["big-1"]}`, Some},
		{"another version", block + `{"versions":["big-2"]}`, block + `{"versions":["big-1"]}`, None},
		{"attributes of two names", block + `{"attributes":["a=1","b=1"]}`, block + `{"attributes":["a=2"]}`, Some},
		{"both include unknown values", block + acmeOrUnknown, block + globexOrUnknown, Some},
		{"both include the same values", block + acmeOrUnknown, block + acmeOrUnknown, All},
		{"only the population includes unknown values", block + acmeOrUnknown, block + onGlobex, None},
		{"only the correction includes unknown values", block + onAcme, block + globexOrUnknown, None},
		{"unknown values escape", block + acmeOrUnknown, block + onAcme, Some},
		{"unknown values do not escape a stop of everything", block + acmeOrUnknown, stop + onAll, All},
		{"unknown values are not on an allowlist", block + acmeOrUnknown, allow + onAcme, Some},
		{"the population exempts them", block + onAll + except + onAcme, block + onAcme, None},
		{"two equal allowlists", allow + onAcme, allow + onAcme, All},
		{"an allowlist with an expression", block + onAcme, allow + `{"orgs":["acme"],"when":"stream"}`, Some},
		{"the same expression admits", block + `{"orgs":["acme"],"when":"stream"}`, allow + `{"orgs":["acme"],"when":"stream"}`, None},
		{"a plain allowlist admits", block + `{"orgs":["acme"],"when":"stream"}`, allow + onAcme, None},
		{"an expression", block + onAcme, block + `{"when":"stream"}`, Some},
		{"the same expression", block + `{"when":"stream"}`, block + `{"when":"stream"}`, All},
		{"the population has an expression", block + `{"when":"stream"}`, block + onAll, All},
		{"a list", block + onAcme, block + `{"lists":["a"]}`, Some},
		{"a share of 1", block + onAcme, block + onAll + `,"share":1`, All},
		{"access is restored", block + onAcme, block + onAll + restored, None},
		{"a linked org", block + onAcme, linkedOn + links, All},
		{"a linked attribute", block + `{"attributes":["device=d-1"]}`, linkedOn + links, All},
		{"no link matches", block + `{"users":["u-2"],"orgs":["globex"]}`, linkedOn + `{"users":["u-1"]},"links":["org=acme"]`, None},
	} {
		population := testModels.AffectedBy(parsed(t, "c-1", tc.population))
		checkEqual(t, tc.name, population.RefusedBy(parsed(t, "c-2", tc.refusing)), tc.want)
	}
}

func TestPopulation_ComparesOnlyALimitedNumberOfPairs(t *testing.T) {
	t.Parallel()
	var models []string
	for i := range 257 {
		models = append(models, fmt.Sprint("m", i))
	}
	large := blockOf(correction.Scope{Models: models})
	checkEqual(t, "the extent", testModels.AffectedBy(large).RefusedBy(large), Some)
}

func TestAffectsOrg(t *testing.T) {
	t.Parallel()
	orgOfKey := func(id string) string { return map[string]string{"k-1": "acme", "k-2": "globex"}[id] }
	const session = `{"sessions":["s-1"]},"reached_sessions":`
	checkPredicate(t, func(c *correction.Correction) bool { return AffectsOrg(c, "acme", orgOfKey) },
		[]string{
			block + onAll,
			block + onAcme,
			block + onAll + except + onGlobex,
			block + onAll + except + onBigAcme,
			block + `{"keys":["k-1"]}`,
			block + session + `[{"org":"acme","id":"s-1"}]`,
			allow + onGlobex,
			allow + `{"orgs":["acme"],"tiers":["paid"]}`,
			allow + `{"orgs":["acme"],"when":"stream"}`,
		},
		[]string{
			block + onGlobex,
			block + onAll + except + onAcme,
			block + `{"keys":["k-2"]}`,
			block + session + `[{"org":"globex","id":"s-1"}]`,
			allow + onAcme,
		})
	checkEqual(t, "an unknown key belongs to no org", AffectsOrg(parsed(t, "c-1", block+`{"keys":["k-9"]}`), "", orgOfKey), false)
	checkEqual(t, "an empty scope names no orgs", OnlyOrgs(new(correction.Scope)), false)
}

func TestCanFollowToOrg(t *testing.T) {
	t.Parallel()
	checkPredicate(t, func(c *correction.Correction) bool { return CanFollowToOrg(c, "acme") },
		[]string{linkedOn + onGlobex},
		[]string{block + onGlobex, linkedOn + onGlobex + except + onAcme})
}

func TestPopulation_Remaining(t *testing.T) {
	t.Parallel()
	const both = `{"orgs":["acme","globex"]}`
	for _, tc := range []struct {
		name, ending        string
		active              []string
		all, some, restrict string
	}{
		{"the first that refuses all", block + onAcme, []string{stop + onAll, block + onAcme}, "c-1", "", "c-1 c-2"},
		{"one refuses all beside two parts", block + both, []string{block + onAcme, block + onGlobex, stop + onAll}, "c-3", "c-1 c-2", "c-1 c-2 c-3"},
		{"a limit restricts", block + onAcme, []string{limitOn + onAll, limitOn + onGlobex, limitOn + onAll + inShadow, limitOn + onAll + restored}, "", "", "c-1"},
		{"a linked block restricts", block + onAcme, []string{linkedOn + onGlobex + `,"links":["org=acme"]`}, "c-1", "", "c-1"},
		{"one org is left", block + both, []string{block + onAcme, block + onBig}, "", "c-1 c-2", "c-1 c-2"},
		{"each is named once", block + `{"orgs":["acme","globex","initech"]}`, []string{block + both, block + `{"orgs":["initech"]}`}, "c-1 c-2", "c-1 c-2", "c-1 c-2"},
		{"an allowlist is not split by its callers", allow + both, []string{allow + `{"orgs":["acme","initech"]}`, block + onBig}, "", "c-1 c-2", "c-1 c-2"},
		{"an allowlist is split by its models", allow + `{"orgs":["acme"],"models":["big","small"]}`, []string{stop + onBig, stop + onSmall}, "c-1 c-2", "c-1 c-2", "c-1 c-2"},
		{"at most five restrict", block + onAcme, strings.Fields(strings.Repeat(limitOn+onAll+" ", 6)), "", "", "c-1 c-2 c-3 c-4 c-5"},
	} {
		var active []*correction.Correction
		for _, c := range numbered(t, tc.active...) {
			active = append(active, &c)
		}
		got := testModels.AffectedBy(parsed(t, "c-9", tc.ending)).Remaining(active)
		var restrict []string
		for _, c := range got.Restrict {
			restrict = append(restrict, c.ID)
		}
		checkEqual(t, tc.name+", all", strings.Join(got.All, " "), tc.all)
		checkEqual(t, tc.name+", some", strings.Join(got.Some, " "), tc.some)
		checkEqual(t, tc.name+", restrict", strings.Join(restrict, " "), tc.restrict)
	}
}

func TestCompare_DetailsDecide(t *testing.T) {
	t.Parallel()
	spend := func(amount string) string {
		return `"kind":"rate","params":{"metric":"spend","window":"1d","amount":"` + amount + `"},"scope":` + onAll
	}
	for _, tc := range []struct {
		name, a, b string
		want       Relation
	}{
		{"two ways to write an amount", spend("50"), spend("50.00"), Equal},
		{"a block has no fallback", block + onBig, block + onBig + noFallback, Equal},
		{"another fallback", stop + onBig, stop + onBig + `,"fallback":"claude"`, Overlapping},
		{"each model has its own fallback", stop + `{"models":["big","claude"]}`, stop + `{"models":["big","claude"]}` + toSmall, Overlapping},
		{"a block ignores the case of users", block + `{"users":["U-1"]}`, block + `{"users":["u-1"]}`, Equal},
		{"an allowlist does not", allow + `{"users":["U-1"]}`, allow + `{"users":["u-1"]}`, Overlapping},
		{"each has its own stages", block + onAll + restored, block + onAll + restored, Overlapping},
		{"a higher level", stop + onBig, drainOn + onBig, Stricter},
		{"a stop covers a limit", stop + onBig, limitOn + onBig, Stricter},
		{"a linked block reaches further", block + onAcme, linkedOn + onAcme, Weaker},
	} {
		checkEqual(t, tc.name, Compare(testModels, parsed(t, "c-1", tc.a), parsed(t, "c-2", tc.b)), tc.want)
	}
}

func TestDoesAlready_ComparesSchedules(t *testing.T) {
	t.Parallel()
	schedule := func(p Period) correction.Correction {
		c := parsed(t, "c-1", stop+onBig)
		c.StartsAt = p.From
		c.ExpiresAt = p.Until
		return *c
	}
	now := atHour(2)
	for _, tc := range []struct {
		name           string
		existing, next Period
		want           bool
	}{
		{"neither has a schedule", Period{}, Period{}, true},
		{"it has started", newPeriod(1, 0), Period{}, true},
		{"it starts later", newPeriod(3, 0), Period{}, false},
		{"it starts before the next", newPeriod(3, 0), newPeriod(4, 0), true},
		{"it never ends", Period{}, newPeriod(0, 5), true},
		{"only it ends", newPeriod(0, 5), Period{}, false},
		{"it ends earlier", newPeriod(0, 5), newPeriod(0, 6), false},
		{"both end together", newPeriod(0, 5), newPeriod(0, 5), true},
	} {
		checkEqual(t, tc.name, DoesAlready(testModels, schedule(tc.existing), schedule(tc.next), now), tc.want)
	}
	checkEqual(t, "another effect", DoesAlready(testModels, schedule(Period{}), *parsed(t, "", stop+onSmall), time.Time{}), false)
}

func TestRefusesWithoutFallback(t *testing.T) {
	t.Parallel()
	checkPredicate(t, func(c *correction.Correction) bool { return RefusesWithoutFallback(testModels, c) },
		[]string{block + onBig, stop + onSmall, disableOn + onBig},
		[]string{stop + onBig, freezeOn + onSmall, limitOn + onBig})
}

func TestConflict(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, a, b string
		want       bool
	}{
		{"two pins", pinOldOn + onBig, pinCurrentOn + onBig, true},
		{"pins of different scopes", pinOldOn + onBig, pinCurrentOn + onBigAcme, false},
		{"a pin and a stop", pinOldOn + onBig, stop + onBig, false},
		{"two allowlists", allow + onAcme, allow + onGlobex, true},
		{"allowlists of different models", allow + onBigAcme, allow + onGlobex, false},
		{"an allowlist and a block", allow + onAcme, block + onGlobex, false},
		{"shadow mode", allow + onAcme + inShadow, allow + onGlobex, false},
		{"a share", allow + onAcme + forHalf, allow + onGlobex, false},
		{"an exception", allow + onAcme + except + onBig, allow + onGlobex, false},
	} {
		a := parsed(t, "c-1", tc.a)
		b := parsed(t, "c-2", tc.b)
		checkEqual(t, tc.name, Conflict(a, b), tc.want)
		checkEqual(t, tc.name+", reversed", Conflict(b, a), tc.want)
		checkEqual(t, tc.name+", with itself", Conflict(a, a), false)
	}
}
