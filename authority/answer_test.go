package authority

import (
	"slices"
	"testing"
)

func TestBuiltInRules_ApprovalsWithAndWithoutAPlan(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		act                   Act
		withoutPlan, withPlan int
	}{
		{Tighten, 0, 0}, {Decide, 0, 0}, {Staff, 0, 0},
		{Loosen, 0, 1}, {Instruct, 0, 1}, {Disclose, 0, 1}, {Unmask, 0, 1}, {ApplyPlan, 0, 1}, {Rekey, 0, 1},
		{Irreversible, 2, 2},
	} {
		i := slices.Index(Acts, tc.act)
		if got := BuiltInRules()[i].Approvals; got != tc.withoutPlan {
			t.Errorf("%s needs %d approvals without a plan, want %d", tc.act, got, tc.withoutPlan)
		}
		if got := BuiltInRulesOfPlan()[i].Approvals; got != tc.withPlan {
			t.Errorf("%s needs %d approvals with a plan, want %d", tc.act, got, tc.withPlan)
		}
	}
}

func TestAsk_RulesThatDisagreeAboutTheOutcome(t *testing.T) {
	t.Parallel()
	for act, want := range map[Act]string{Tighten: Stay, Loosen: Lapse} {
		stay := Rule{Name: Stay, Acts: []Act{act}, Then: Stay}
		lapse := Rule{Name: Lapse, Acts: []Act{act}, Then: Lapse}
		for _, rules := range [][]Rule{{stay, lapse}, {lapse, stay}} {
			answer, from := Explain(rules, true, Question{Act: act})
			if answer.Then != want || from.Then != want {
				t.Errorf("%s, beginning with %s: got %s from the rule %s, want %s", act, rules[0].Name, answer.Then, from.Then, want)
			}
		}
	}
}

func TestExplain_NamesTheFirstRuleThatDecides(t *testing.T) {
	t.Parallel()
	first := Rule{Name: "first", Acts: []Act{Loosen}, Approvals: 1, Approvers: []Role{Auditor, Approver}, Within: 2 * hour, Then: Lapse}
	same := first
	same.Name = "same"
	stricter := Rule{Name: "stricter", Acts: []Act{Loosen}, Approvals: 2, Approvers: []Role{Auditor}, Within: hour}
	for _, tc := range []struct {
		second Rule
		want   Sources
	}{
		{same, Sources{Approvals: "first", Approvers: "first", Within: "first", Then: "first"}},
		{stricter, Sources{Approvals: "stricter", Approvers: "stricter", Within: "stricter", Then: "first"}},
	} {
		if _, got := Explain([]Rule{first, tc.second}, true, Question{Act: Loosen}); got != tc.want {
			t.Errorf("with the rule %s: got %+v, want %+v", tc.second.Name, got, tc.want)
		}
	}
}

func TestAskMore_ApproversOfAnAnswerWithoutApprovalsDoNotCount(t *testing.T) {
	t.Parallel()
	question := Question{Act: Loosen}
	earlier := Ask(nil, false, question)
	later := Rule{Name: "audited", Acts: []Act{Loosen}, Roles: []Role{Commander}, Approvals: 1, Approvers: []Role{Auditor}}
	got := AskMore(earlier, []Rule{later}, true, question)
	if got.Approvals != 1 || !slices.Equal(got.Approvers, []Role{Auditor}) {
		t.Errorf("got %+v, want one approval by an auditor", got)
	}
}

func TestFits(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		pattern, kind, level string
		want                 bool
	}{
		{"access", "access", "", true},
		{"access", "rate", "", false},
		{"stop", "stop", "L2", true},
		{"L3", "stop", "L3", true},
		{"L3", "stop", "L4", false},
		{"L3+", "stop", "L2", false},
		{"L3+", "stop", "L3", true},
		{"L3+", "stop", "L6", true},
		{"L3", "stop", "", true},
		{"L3", "access", "", false},
	} {
		if got := Fits([]string{tc.pattern}, tc.kind, tc.level); got != tc.want {
			t.Errorf("%+v: got %t", tc, got)
		}
	}
}

func TestConsent_WordsNameTheMissingRole(t *testing.T) {
	t.Parallel()
	consent := Consent{Roles: SetOf(Commander, Approver)}
	for why, want := range map[Refusal]string{
		NoRole: "acts without the role commander or approver",
		Asked:  "asked for it",
	} {
		if got := consent.Words(why); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAsk_RuleAboutTermsAppliesOnlyIfTheyForbidTheAction(t *testing.T) {
	t.Parallel()
	rules := []Rule{{Name: "terms", Acts: []Act{Tighten}, TermsForbid: true}}
	for forbidden, want := range map[bool]string{true: "terms", false: BuiltIn} {
		if got := Ask(rules, true, Question{Act: Tighten, TermsForbid: forbidden}).Rules; !slices.Equal(got, []string{want}) {
			t.Errorf("forbidden %t: got the rules %q", forbidden, got)
		}
	}
}
