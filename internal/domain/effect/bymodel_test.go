package effect

import "testing"

func TestModelIndex(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, body string
		// Whether the index has the correction, and whether it possibly and certainly restricts the model big.
		indexed, possible, certain bool
	}{
		{"the model", limitOn + onBig, true, true, true},
		{"its version", limitOn + `{"versions":["big-2"]}`, true, true, true},
		{"another model", limitOn + onSmall, true, false, false},
		{"all models", limitOn + onAcme + except + `{"tiers":["paid"]}`, false, false, false},
		{"shadow mode", limitOn + onBig + inShadow, false, false, false},
		{"an expression on callers", limitOn + `{"when":"org == 'acme'"}`, false, false, false},
		{"an expression on models", limitOn + `{"when":"model == 'big'"}`, true, true, false},
		{"an expression on versions", limitOn + `{"when":"version == 'big-2'"}`, true, true, false},
		{"the model is exempt", limitOn + onAll + except + onBig, true, false, false},
		{"another model is exempt", limitOn + onAll + except + onSmall, true, true, true},
		{"some callers are exempt", limitOn + onBig + except + onAcme, true, true, true},
		{"the model is exempt for some", limitOn + onAll + except + onBigAcme, true, true, false},
		{"an expression exempts models", limitOn + onBig + except + `{"when":"model == 'big'","or":[{"orgs":["acme"]}]}`, true, true, false},
	} {
		index, err := IndexByModel(worldWith(t, testModels, tc.body).Policy)
		if err != nil {
			t.Fatalf("%s: %v", tc.name, err)
		}
		big := testModels.Model("big")
		got := []bool{index.Has("c-1"), index.ListPossible(big) != nil, index.ListCertain(big) != nil}
		checkEqual(t, tc.name, got, []bool{tc.indexed, tc.possible, tc.certain})
	}
}

func TestListScopedModels_LeavesOutShadowMode(t *testing.T) {
	t.Parallel()
	policy := worldWith(t, testModels, stop+onBig, stop+onSmall+inShadow).Policy
	checkEqual(t, "models", ListScopedModels(policy), []string{"big"})
}
