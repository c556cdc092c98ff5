package authority

import (
	"slices"
	"strings"
	"testing"

	"andon/correction"
)

const minute = hour / 60

// listFields returns the fields that the faults are about, separated by spaces.
func listFields(faults []Fault) string {
	var fields []string
	for _, fault := range faults {
		fields = append(fields, fault.Field)
	}
	return strings.Join(fields, " ")
}

func TestCheck_BoundsOfARule(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		change func(*Rule)
		field  string // "" if the rule is valid
	}{
		{"reserved name", func(r *Rule) { r.Name = BuiltIn }, "name"},
		{"longest name", func(r *Rule) { r.Name = strings.Repeat("n", 100) }, ""},
		{"name too long", func(r *Rule) { r.Name = strings.Repeat("n", 101) }, "name"},
		{"name with a space", func(r *Rule) { r.Name = "on call" }, ""},
		{"name with a delete character", func(r *Rule) { r.Name = "on\x7fcall" }, "name"},
		{"negative share", func(r *Rule) { r.ShareOver = -0.1 }, "share_over"},
		{"share of nearly all traffic", func(r *Rule) { r.ShareOver = 0.99 }, ""},
		{"share that nothing exceeds", func(r *Rule) { r.ShareOver = 1 }, "share_over"},
		{"highest and lowest severity", func(r *Rule) { r.Severities = []int{1, 4} }, ""},
		{"severity 5", func(r *Rule) { r.Severities = []int{4, 5} }, "severities[1]"},
		{"negative approvals", func(r *Rule) { r.Approvals = -1 }, "approvals"},
		{"most approvals", func(r *Rule) { r.Approvals = MaxApprovals }, ""},
		{"shortest deadline", func(r *Rule) { r.Within = MinWithin }, ""},
		{"deadline too short", func(r *Rule) { r.Within = MinWithin - 1 }, "within"},
		{"longest deadline", func(r *Rule) { r.Within = MaxWithin }, ""},
		{"deadline too long", func(r *Rule) { r.Within = MaxWithin + 1 }, "within"},
		{"lowest and highest level", func(r *Rule) { r.Kinds = []string{"L0", "L0+", "L6"} }, ""},
		{"level with another letter", func(r *Rule) { r.Kinds = []string{"M3"} }, "kinds[0]"},
		{"level without a digit", func(r *Rule) { r.Kinds = []string{"L+"} }, "kinds[0]"},
		{"level with two digits", func(r *Rule) { r.Kinds = []string{"L33"} }, "kinds[0]"},
		{"actuators", func(r *Rule) { r.Kinds = []string{KindActuator} }, ""},
	} {
		rule := Rule{Name: "rule", Acts: []Act{Tighten}, Roles: []Role{Responder}}
		tc.change(&rule)
		if faults := Check([]Rule{rule}); listFields(faults) != tc.field || (len(faults) == 0) != (tc.field == "") {
			t.Errorf("%s: got %+v, want a fault in %q", tc.name, faults, tc.field)
		}
	}
}

func TestCheck_IrreversibleActionsNeedTwoApprovals(t *testing.T) {
	t.Parallel()
	for approvals, want := range map[int]string{1: "approvals", 2: ""} {
		rule := Rule{Name: "rule", Acts: []Act{Irreversible}, Roles: []Role{Commander}, Approvals: approvals}
		if got := listFields(Check([]Rule{rule})); got != want {
			t.Errorf("%d approvals: got faults in %q, want %q", approvals, got, want)
		}
	}
}

func TestCheckLimits_Bounds(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name  string
		count int
		per   correction.Duration
		field string
	}{
		{"smallest values", 1, minute, ""},
		{"largest values", 10_000, MaxWithin, ""},
		{"no corrections", 0, hour, "count"},
		{"too many corrections", 10_001, hour, "count"},
		{"period too short", 5, minute - 1, "per"},
		{"period too long", 5, MaxWithin + 1, "per"},
	} {
		faults := CheckLimits([]Limit{{Name: "limit", Count: tc.count, Per: tc.per}})
		if got := listFields(faults); got != tc.field {
			t.Errorf("%s: got faults in %q, want %q", tc.name, got, tc.field)
		}
	}
}

func TestContradicts(t *testing.T) {
	t.Parallel()
	commanders := []Role{Commander}
	auditors := []Role{Auditor}
	for _, tc := range []struct {
		name string
		a, b Rule
		want string // part of the explanation; "" if both rules can be met
	}{
		{"different roles", Rule{Roles: commanders}, Rule{Roles: auditors}, "no role in common"},
		{"missing roles, which are a fault of their own", Rule{}, Rule{Roles: auditors}, ""},
		{"one rule for all severities", Rule{Roles: commanders, Severities: []int{1}}, Rule{Roles: auditors}, "no role in common"},
		{"a common severity", Rule{Roles: commanders, Severities: []int{1, 2}}, Rule{Roles: auditors, Severities: []int{2}}, "no role in common"},
		{"different severities", Rule{Roles: commanders, Severities: []int{1}}, Rule{Roles: auditors, Severities: []int{2}}, ""},
		{"different approvers", Rule{Approvers: commanders, Approvals: 1}, Rule{Approvers: auditors}, "no approver role"},
		{"different approvers who are never needed", Rule{Approvers: commanders}, Rule{Approvers: auditors}, ""},
		{"default approvers", Rule{Approvals: 1}, Rule{Approvers: auditors}, ""},
		{"a common approver", Rule{Approvers: auditors, Approvals: 1}, Rule{Approvers: auditors}, ""},
		{"different outcomes", Rule{Then: Stay}, Rule{Then: Lapse}, `sets "then"`},
		{"the same outcome", Rule{Then: Stay}, Rule{Then: Stay}, ""},
		{"default outcome", Rule{Then: Stay}, Rule{}, ""},
	} {
		tc.a.Acts = []Act{Loosen}
		tc.b.Acts = []Act{Loosen}
		for _, got := range []string{contradicts(&tc.a, &tc.b), contradicts(&tc.b, &tc.a)} {
			if !strings.Contains(got, tc.want) || (got == "") != (tc.want == "") {
				t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
			}
		}
	}
}

func TestCheck_NamesTheActionThatNobodyCouldTake(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		act  Act
		want string
	}{
		{Loosen, "(loosen by access without an incident)"},
		{Irreversible, "(irreversible by stop L5 without an incident)"},
		{Decide, "(decide without an incident)"},
		{Unmask, "(unmask)"},
		{Staff, "(staff)"},
		{Rekey, "(rekey)"},
		{ApplyPlan, "(plan)"},
	} {
		acts := []Act{tc.act}
		faults := Check([]Rule{
			{Name: "a", Acts: acts, Approvals: 2, Roles: []Role{Commander, Approver}},
			{Name: "b", Acts: acts, Approvals: 2, Roles: []Role{Approver, Auditor}},
			{Name: "c", Acts: acts, Approvals: 2, Roles: []Role{Auditor, Commander}},
		})
		if len(faults) != 1 || !strings.Contains(faults[0].Detail, tc.want) {
			t.Errorf("%s: got %+v, want one fault about %s", tc.act, faults, tc.want)
		}
	}
}

func TestUncovered_ListsEachKindAndSeverity(t *testing.T) {
	t.Parallel()
	rules := []Rule{{Name: "most", Acts: Acts, Kinds: []string{"access", "rate", "capability", "L1+"}}}
	var got []string
	for _, q := range Uncovered(rules) {
		got = append(got, strings.TrimSpace(string(q.Act)+" "+q.Kind+" "+q.Level))
	}
	want := []string{"tighten use", "tighten stop L0", "loosen use", "loosen stop L0"}
	if len(got) != 4*len(want) || !slices.Equal(slices.Compact(got), want) {
		t.Errorf("got %q, want four severities of %q", got, want)
	}
}
