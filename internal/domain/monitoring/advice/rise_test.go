package advice

import "testing"

func TestChooseForRises(t *testing.T) {
	t.Parallel()
	rise := func(org string, change func(*Rise)) Rise {
		r := Rise{Mark: "rated_bad", Model: "big", Org: org, Key: "k-1", Rates: "worse"}
		change(&r)
		return r
	}
	afterChange := func(r *Rise) { r.Change, r.CanRollBack = "ch-1", true }
	for want, rises := range map[string][]Rise{
		"andon rollback ch-1 --org acme --reason worse":              {rise("acme", afterChange)},
		"andon rollback ch-1 --reason worse":                         {rise("acme", afterChange), rise("globex", afterChange)},
		"andon pin big big-1 --reason worse":                         {rise("acme", func(r *Rise) { r.GoodVersion, r.IsShared = "big-1", true })},
		"andon failover big --to west --org acme --reason worse":     {rise("acme", func(r *Rise) { r.Deployment = "west" })},
		"andon requests list --model big --key k-1 --mark rated_bad": {rise("acme", func(r *Rise) { r.Fallback = "small" })},
		"andon cases show t-1": {
			rise("acme", func(r *Rise) { r.Correction, r.HasHelped = "c-1", true }),
			rise("globex", func(r *Rise) { r.Correction = "c-1" }),
		},
		"andon cases close t-1 true_positive": {rise("acme", func(r *Rise) { r.Correction, r.HasHelped = "c-1", true })},
	} {
		if got := ChooseForRises("t-1", rises).Action.Command(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
