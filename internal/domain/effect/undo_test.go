package effect

import (
	"math/rand/v2"
	"testing"

	"andon/correction"
)

// deployedModels has a model with three versions, two more deployments of it, a fine-tune and a fallback.
var deployedModels = NewCatalog([]Entry{
	{Name: "big", Version: "big-2", Versions: map[string]string{"big-1": "", "big-3": ""}, Fallback: "small"},
	{Name: "east", SameAs: "big", Version: "big-2", Versions: map[string]string{"big-1": "", "big-3": ""}},
	{Name: "west", SameAs: "big", Version: "big-2", Versions: map[string]string{"big-1": "", "big-3": ""}},
	{Name: "big-med", TunedFrom: "big"},
	{Name: "small", Version: "small-1"},
})

const failOverEast = `"kind":"stop","params":{"level":"L2","cause":"outage"},"scope":{"models":["east"]},"fallback":"west"`

func TestUndoes(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, older, newer string
		want               bool
	}{
		{"a narrower pin", pinOldOn + onBig, pinCurrentOn + onBigAcme, true},
		{"an expression", pinOldOn + onBig, pinCurrentOn + `{"models":["big"],"when":"messages >= 0"}`, true},
		{"another deployment", pinOldOn + `{"models":["west"]}`, pinCurrentOn + `{"models":["east"]}`, true},
		{"an unknown deployment", pinOldOn + onBig, pinCurrentOn + `{"models":["north"]}`, true},
		{"the same version", pinOldOn + onBig, pinOldOn + onBigAcme, false},
		{"another organization", pinOldOn + `{"models":["big"],"orgs":["globex"]}`, pinCurrentOn + onBigAcme, false},
		{"exempt callers", pinOldOn + onBig + except + onAcme, pinCurrentOn + onBigAcme, false},
		{"another model", pinOldOn + onBig, pinCurrentOn + onSmall, false},
		{"a fine-tune", pinOldOn + onBig, pinCurrentOn + `{"models":["big-med"]}`, false},
		{"a version that was not kept", pinOldOn + `{"models":["big"],"versions":["big-3"]}`, pinCurrentOn + onBig, false},
		{"shadow mode", pinOldOn + onBig, pinCurrentOn + onBig + inShadow, false},
		{"a stop", pinOldOn + onBig, stop + onBig + toSmall, false},
		{"a pin after a failover", failOverEast, pinCurrentOn + onBig, false},
	} {
		both := numbered(t, tc.older, tc.newer)
		checkEqual(t, tc.name, deployedModels.Undoes(&both[1], &both[0]), tc.want)
		checkEqual(t, tc.name+", reversed", deployedModels.Undoes(&both[0], &both[1]), false)
	}
}

// drawRival returns a random correction that can change which version a caller gets.
func drawRival(random *rand.Rand) string {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	kind := pick(pinOldOn, pinOldOn, pinCurrentOn, pinCurrentOn, `"kind":"capability","params":{"pin":"big-3"},"scope":`, stop, block)
	scope := `{"models":["` + pick("big", "big", "east", "west", "big-med", "small") + `"]` +
		pick("", "", "", `,"versions":["big-2"]`, `,"versions":["big-1","big-3"]`) +
		pick("", "", `,"orgs":["acme"]`, `,"orgs":["globex"]`, `,"orgs":["acme"],"unknown":"include"`, `,"orgs":["globex"],"unknown":"include"`) +
		pick("", "", "", `,"users":["u-1"]`, `,"users":["u-2"]`, `,"attributes":["team=a"]`, `,"attributes":["team=b"]`, `,"when":"messages >= 0"`) + `}`
	exception := pick("", "", "", except+onAcme, except+`{"users":["u-1"]}`, except+`{"models":["west"]}`, except+`{"versions":["big-2"],"orgs":["acme"]}`)
	return kind + scope + exception + pick("", "", "", forHalf, inShadow, toSmall, `,"fallback":"west"`, noFallback)
}

// reachedVersion is a version of a deployment that one of the test's callers gets.
type reachedVersion struct {
	org            string
	identity       int
	model, version string
}

// resolveEverything returns what each caller gets by asking for each version of each model.
func resolveEverything(w *World) map[reachedVersion]bool {
	reached := map[reachedVersion]bool{}
	identities := []correction.Request{{}, {Users: []string{"u-1"}}, {Users: []string{"u-1", "u-2"}, Attributes: []string{"team=a", "team=b"}}}
	for _, org := range []string{"acme", "globex", ""} {
		for identity, request := range identities {
			request.Org = org
			for _, m := range w.Models {
				for _, version := range append([]string{m.Version}, m.Versions...) {
					route := NewRoute(m.AtVersion(version), Constraints{})
					if w.Serves(&route, &Trial{Request: request}) {
						reached[reachedVersion{org, identity, route.Model.Name, route.Model.Version}] = true
					}
				}
			}
		}
	}
	return reached
}

func TestUndoes_AgreesWithTheEvaluatorOnRandomPairs(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	loosening := 0
	for range 4000 {
		older := drawRival(random)
		newer := drawRival(random)
		both := numbered(t, older, newer)
		after := []string{older, newer}
		if random.IntN(2) == 0 { // Anyone can add a failover later.
			after = append(after, failOverEast)
		}
		before := resolveEverything(worldWith(t, deployedModels, older))
		for reached := range resolveEverything(worldWith(t, deployedModels, after...)) {
			if before[reached] {
				continue
			}
			if !deployedModels.Undoes(&both[1], &both[0]) {
				t.Fatalf("Undoes misses that a caller newly gets %+v with %q", reached, after)
			}
			loosening++
			break
		}
	}
	if loosening < 50 {
		t.Errorf("only %d pairs loosened anything, which is too few for a test", loosening)
	}
}
