package draft

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
)

// patched returns the patch for an incident with a correction, and the correction of its playbook.
func patched(t *testing.T, change func(*correction.Correction)) (api.PlanPatch, *correction.Correction, time.Duration) {
	t.Helper()
	base := load(t, "company", api.PlanPatch{})
	f := late(t, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["`+base.Models[0].Name+`"]},"reason":"r"}`)
	f.Plan = base.WithoutAddresses()
	change(&f.Corrections[0].Correction)
	patch := Make(f).Plan
	added, faults := parsePatch(patch.YAML)
	if len(faults) > 0 {
		t.Fatal(faults, patch.YAML)
	}
	step := added.Playbooks[0].Steps[1]
	return patch, step.Correction, time.Duration(step.For)
}

func TestAPatchKeepsWhatCallersGot(t *testing.T) {
	_, c, lasts := patched(t, func(c *correction.Correction) {
		c.Fallback, c.PublicReason, c.Share, c.ExpiresAt = correction.NoFallback, `Back: "soon"`, .25, minute(194)
	})
	same(t, "kept", []any{c.Fallback, c.PublicReason, c.Share, lasts}, `[none Back: "soon" 0.25 1h0m0s]`)
}

// TestAPatchDropsNoMemberSilently sets each member of a correction in turn. The file or the list of what is
// to be done by hand has to change, unless the member is listed here.
func TestAPatchDropsNoMemberSilently(t *testing.T) {
	leftOut := []string{
		"Returned",                                               // the control plane sets it
		"StartsAt", "ReviewBy", "NoReminder", "HasDefaultReview", // of this one incident
		"Mode",     // an exercise uses shadow mode in place of the real thing
		"Scope.Or", // only in an exception
	}
	classes := map[string]correction.FieldClass{}
	for f := range correction.Fields() {
		classes[f.Name] = f.Class
	}
	for member := range reflect.TypeFor[correction.Correction]().Fields() {
		name, _, _ := strings.Cut(member.Tag.Get("json"), ",")
		isNote := classes[name] == correction.NoteField && name != "public_reason" && name != "legal_order"
		if isNote || classes[name] == correction.DerivedField { // these are about this one incident, too
			leftOut = append(leftOut, member.Name)
		}
	}
	plain, _, _ := patched(t, func(*correction.Correction) {})
	var visit func(path string, index []int, of reflect.Type)
	visit = func(path string, index []int, of reflect.Type) {
		for i := range of.NumField() {
			member := of.Field(i)
			name, at := path+member.Name, append(slices.Clone(index), i)
			if slices.Contains(leftOut, name) {
				continue
			}
			if member.Type.Kind() == reflect.Struct && member.Type != reflect.TypeFor[time.Time]() {
				visit(name+".", at, member.Type)
				continue
			}
			patch, _, _ := patched(t, func(c *correction.Correction) { fill(reflect.ValueOf(c).Elem().FieldByIndex(at)) })
			if patch.YAML == plain.YAML && slices.Equal(patch.ByHand, plain.ByHand) {
				t.Errorf("%s is dropped from a playbook that is drafted from an incident: keep it in general (patch.go) or list it there as lacking; if no playbook needs it, add it to leftOut", name)
			}
		}
	}
	visit("", nil, reflect.TypeFor[correction.Correction]())
}

func fill(v reflect.Value) {
	switch x := v.Addr().Interface().(type) {
	case *time.Time:
		*x = minute(500)
	case *[]string:
		*x = append(*x, "x")
	case *map[string]float64:
		*x = map[string]float64{"x": 1}
	case **correction.Scope:
		*x = &correction.Scope{Orgs: []string{"x"}}
	case **correction.Filter:
		*x = &correction.Filter{Detector: "x"}
	case **correction.Instruction:
		*x = &correction.Instruction{Add: "x"}
	case **int64:
		*x = new(int64(7))
	case *correction.Duration:
		*x = correction.Duration(time.Minute)
	case *correction.Window:
		*x = correction.Month
	case *bool:
		*x = true
	case *float64:
		*x = .5
	default:
		v.SetString("x")
	}
}

func TestAPatchNeedsNoExceptionForADependentSystem(t *testing.T) {
	c := Correction{Except: &correction.Scope{Orgs: []string{"globex"}},
		Dependants: []Dependant{{Scope: correction.Scope{Orgs: []string{"globex"}}}}}
	if c.hasOwnExceptions() {
		t.Error("globex was stopped, too")
	}
	patch, _, _ := patched(t, func(c *correction.Correction) { c.Except = &correction.Scope{Orgs: []string{"globex"}} })
	if !strings.Contains(strings.Join(patch.ByHand, " "), "exceptions") || strings.Contains(patch.YAML, "globex") {
		t.Error(patch)
	}
}

func TestAPlanWithThePatchAndItsStepByHandLacksNothing(t *testing.T) {
	f := late(t, blockAcme)
	f.Plan = load(t, "company", api.PlanPatch{}).WithoutAddresses()
	f.Threats, f.Corrections[0].Scope.Users = []string{f.Plan.Threats[0].Name}, nil
	f.Plan = load(t, "company", Make(f).Plan).WithoutAddresses()
	if v := Make(f); !v.Plan.Applied || len(v.Plan.ByHand) != 1 || !slices.Contains(v.Missing, "plan") || !strings.Contains(v.Plan.Says, "manual changes") {
		t.Fatalf("before the step: %v %+v", v.Missing, v.Plan)
	}
	f.Plan.Threats[0].Triggers = append(f.Plan.Threats[0].Triggers, PatchName("i-1"))
	if v := Make(f); slices.Contains(v.Missing, "plan") || strings.Contains(v.Plan.Says, "apply") {
		t.Errorf("after it: %v %+v", v.Missing, v.Plan)
	}
}

func TestARefusedApprovalMayHaveLackedTheRole(t *testing.T) {
	f := late(t, blockAcme)
	f.Refusals[0].Code = "not_independent"
	if text := Make(f).Refused[0].Text; !strings.Contains(text, "role") {
		t.Error(text)
	}
}
