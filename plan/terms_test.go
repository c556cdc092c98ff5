package plan

import (
	"slices"
	"sync"
	"testing"
	"testing/fstest"

	"andon/correction"
)

// readGoodPlan returns a plan that tests must not change.
var readGoodPlan = sync.OnceValue(func() *Plan {
	p, err := Load(fstest.MapFS{"plan.yaml": {Data: []byte(goodPlan)}})
	if err != nil {
		panic(err)
	}
	return p
})

func TestTermsVersion_ChangesOnlyWithTheCustomersTerms(t *testing.T) {
	before := readGoodPlan().TermsVersion("clinic")
	for name, tc := range map[string]struct {
		change func(*Plan)
		isNew  bool
	}{
		"default":          {func(p *Plan) { p.TermsOf("clinic").Default = Forbidden }, true},
		"notice":           {func(p *Plan) { p.Dependants[0].Notice += day }, true},
		"fallback":         {func(p *Plan) { p.Dependants[0].Fallback = "another" }, true},
		"name":             {func(p *Plan) { p.TermsOf("clinic").Name = "renamed" }, false},
		"another customer": {func(p *Plan) { p.Terms = append(p.Terms, Terms{Orgs: []string{"initech"}, Default: Forbidden}) }, false},
		"playbooks":        {func(p *Plan) { p.Playbooks = nil }, false},
	} {
		p := loadText(t, goodPlan)
		tc.change(p)
		if isNew := p.TermsVersion("clinic") != before; isNew != tc.isNew {
			t.Errorf("%s: new version is %t, want %t", name, isNew, tc.isNew)
		}
	}
}

func TestRestorationCriteria_RemovingThemLoosens(t *testing.T) {
	strict := loadText(t, goodPlan+"restoration_criteria: {required_for: [access, L3+]}\n")
	narrower := loadText(t, goodPlan+"restoration_criteria: {required_for: [L3+]}\n")
	loosens := func(old, next *Plan) bool {
		return slices.ContainsFunc(Diff(old, next), func(c Change) bool { return c.Loosens != "" })
	}
	if !loosens(strict, narrower) || !loosens(strict, readGoodPlan()) || loosens(readGoodPlan(), strict) || loosens(narrower, strict) {
		t.Error("only removing a kind, or the whole section, should loosen")
	}
	strict.RestorationCriteria.RequiredFor = []string{"stopp"}
	if strict.Validate() == nil {
		t.Error("an unknown kind was accepted")
	}
}

func TestRestorationCriteria_Binding(t *testing.T) {
	binding := loadText(t, goodPlan+"restoration_criteria: {binding: true}\n")
	if err := binding.Validate(); err != nil {
		t.Fatal(err)
	}
	if !binding.HasBindingCriteria() || binding.RequiresCriteria(&correction.Correction{Kind: correction.Stop}) {
		t.Error("binding alone should bind criteria, but require none")
	}
	required := loadText(t, goodPlan+"restoration_criteria: {required_for: [stop]}\n")
	if !slices.ContainsFunc(Diff(binding, required), func(c Change) bool { return c.Loosens != "" }) {
		t.Error("removing binding should loosen")
	}
	binding.RestorationCriteria.Binding = false
	if binding.Validate() == nil {
		t.Error("an empty section was accepted")
	}
}
