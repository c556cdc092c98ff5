package plan

import (
	"slices"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/playbook"
	"andon/recovery/stage"
)

func TestFindUnknownOrgs_LooksWhereverAPlanNamesOne(t *testing.T) {
	t.Parallel()
	orgs := []string{"acme", "Globex"}
	scope := correction.Scope{Orgs: orgs}
	stages := &stage.Stages{Steps: []stage.Stage{{Who: &scope}}}
	p := &Plan{
		Contacts:    []Contact{{Name: "desk", Orgs: orgs}},
		Dependants:  []Dependant{{Name: "clinic", Orgs: orgs}},
		Terms:       []Terms{{Name: "standard", Orgs: orgs}},
		Triggers:    []Trigger{{Name: "abuse", Then: []NextSignal{{Where: map[string]string{"org": "Globex"}}}}},
		Restoration: stages,
		Playbooks: []playbook.Playbook{{
			Name:        "leak",
			StopGap:     &playbook.StopGap{Corrections: []correction.Correction{{Scope: scope}}},
			Steps:       []playbook.Step{{Correction: &correction.Correction{Scope: correction.Scope{Orgs: []string{"__org__:value"}}, Except: &scope}}},
			Restoration: stages,
		}},
	}
	unknown := p.FindUnknownOrgs([]OrgSeen{{Name: "globex"}, {Name: "acme"}}, 20)
	want := []string{
		"contacts[0].orgs[1]", "dependants[0].orgs[1]", "playbooks[0].stop_gap.corrections[0].scope.orgs[1]", "playbooks[0].steps[0].correction.except.orgs[1]",
		"restoration.steps[0].who.orgs[1]", "playbooks[0].restoration.steps[0].who.orgs[1]", "triggers[0].then[0].where.org", "terms[0].orgs[1]",
	}
	if paths := slicesx.Map(unknown, func(u UnknownOrg) string { return u.Path }); !slices.Equal(paths, want) {
		t.Errorf("found %q", paths)
	}
	for _, u := range unknown {
		if !strings.HasSuffix(u.Message, `Globex, which has no valid API key; did you mean "globex"?`) {
			t.Errorf("%s: %s", u.Path, u.Message)
		}
	}
	if unknown := p.FindUnknownOrgs(nil, 20); len(unknown) > 0 {
		t.Errorf("without API keys, any name is possible, but found %v", unknown)
	}
}
