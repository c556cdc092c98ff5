package thread

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/execution/notice"
	"andon/plan"
)

// newSecretStory stops large, medium and preview. Only initech has called medium. Everybody has guessed the
// name of preview, which is internal.
func newSecretStory(t *testing.T) (*story, *Restriction) {
	s := newStory(t)
	s.Plan.Surfaces = []plan.Surface{{Name: "api"}, {Name: "lab", Internal: true}, {Name: "cloud", Route: plan.RoutePartner, Partner: "host"}}
	s.Plan.Partners = []plan.Partner{{Name: "host", Contacts: []string{"host-desk"}}}
	s.Plan.Models = []plan.Model{
		{Name: "large", Versions: []string{"large-2"}, Surfaces: []string{"api", "cloud"}},
		{Name: "medium", Surfaces: []string{"api"}},
		{Name: "preview", Versions: []string{"p1"}, Surfaces: []string{"lab"}},
	}
	r := s.stop("large")
	r.Scope.Models = []string{"large", "medium", "preview"}
	r.Uses = func(org, model string) bool {
		return model == "preview" || (org == "initech") == (model == "medium")
	}
	return s, r
}

// expectModels releases what is due, and checks which models each contact reads about.
func (s *story) expectModels(want map[string]string) {
	s.Helper()
	got := map[string]string{}
	for _, m := range Due(&s.Situation, s.told) {
		fields := s.Fields(m.Audience, m.Kind, m.Restrictions, m.Before)
		subject, text := Write(s.Plan, m.Audience, m.Kind, &fields)
		written := notice.Written{Thread: s.Thread, Kind: m.Kind, Situation: m.Situation, Corrections: IDs(m.Restrictions)}
		for _, r := range m.Restrictions {
			written.Models = append(written.Models, r.NamedModels()...)
		}
		written.Shown = Show(m.Audience, m.Restrictions, &fields, text)
		named := slices.DeleteFunc([]string{"large", "medium", "preview"}, func(model string) bool {
			return !strings.Contains(fmt.Sprint(subject, text, written.Models), model)
		})
		for _, p := range m.Parties {
			got[p.Contact] = strings.Join(named, " ")
		}
		s.told.Add(&notice.Notice{WrittenAt: s.now(), Order: uint64(s.clock), Written: written}, m.Parties)
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		s.Errorf("the contacts read about %v, want %v", got, want)
	}
}

func TestNarrow_EveryMessageOfAThreadNamesOnlyItsReadersModels(t *testing.T) {
	t.Parallel()
	s, stop := newSecretStory(t)
	want := map[string]string{"ann": "large medium preview", "globex-desk": "large", "acme-desk": "large", "initech-desk": "medium"}
	s.expectModels(want)
	s.expectModels(map[string]string{})

	second := s.stop("large")
	second.Scope.Models = stop.Scope.Models
	second.Uses = stop.Uses
	second.Params.Level = "L1"
	s.expectModels(want)

	s.lift(stop) // The update says that this stop has ended.
	stop.Uses = nil
	s.expectModels(want)

	s.lift(second)
	second.Uses = nil // The record is gone, as after a restart.
	s.expectModels(want)
}

func TestNarrow_AStopOfAnInternalModelReachesOnlyItsUsers(t *testing.T) {
	t.Parallel()
	s, stop := newSecretStory(t)
	stop.Scope.Models = []string{"preview"}
	stop.Hit = func(org string) bool { return org == "acme" }
	s.Plan.Dependants[0].Models = []string{"preview"}
	s.expectModels(map[string]string{"ann": "preview", "globex-desk": "preview"})
}

func TestNarrow_OutsideAudiences(t *testing.T) {
	t.Parallel()
	s, stop := newSecretStory(t)
	for want, reader := range map[string]Party{
		"large":                            {Contact: "host-desk", Audience: notice.Partners},
		"large, medium":                    {Audience: notice.Public},
		"large, medium, an internal model": {Contact: "office", Audience: notice.Authorities},
	} {
		got := s.Narrow([]*Restriction{stop}, nil, reader)[0].Scope.Models
		if strings.Join(got, ", ") != want {
			t.Errorf("the audience %s reads about %v, want %s", reader.Audience, got, want)
		}
	}
}

func TestNarrow_HidesVersionsAndFallbacks(t *testing.T) {
	t.Parallel()
	s, stop := newSecretStory(t)
	stop.Scope.Versions = []string{"large-2", "p1"}
	stop.SetFallbacks([]api.Instead{{Model: "large", By: "small"}, {Model: "preview", By: "checkpoint"}})
	got := s.NarrowToNamed(stop, notice.Customers, []string{"large"})
	if !slices.Equal(got.Scope.Versions, []string{"large-2"}) || !slices.Equal(got.Instead, []string{"small"}) {
		t.Errorf("the reader learns the versions %v and the fallbacks %v", got.Scope.Versions, got.Instead)
	}

	stop.Scope.Models = nil
	stop.Scope.Versions = []string{"p1"}
	if got := s.NarrowToNamed(stop, notice.Customers, nil); !got.HidesAllModels() || strings.Contains(what(got), "all models") {
		t.Errorf("a stop of an internal version reads %q", what(got))
	}
}

func TestNarrow_StaffOfANeedToKnowIncidentReadNoInternalName(t *testing.T) {
	t.Parallel()
	s, stop := newSecretStory(t)
	s.NeedToKnow = true
	want := map[string]string{"ann": "large medium", "globex-desk": "large", "acme-desk": "large", "initech-desk": "medium"}
	s.expectModels(want)
	s.lift(stop)
	s.expectModels(want)
}

func TestNarrow_ADistillationIsAnotherModel(t *testing.T) {
	t.Parallel()
	s, stop := newSecretStory(t)
	stop.Uses = nil // Only the plan says who uses what.
	s.Plan.Models[0].Derivatives = []plan.Derivative{{Name: "student", Kind: "distillation"}, {Name: "latest", Kind: "alias"}}
	for model, want := range map[string]int{"student": 0, "latest": 1} {
		stop.Scope.Models = []string{model}
		if got := s.Affected(notice.Dependants); len(got) != want {
			t.Errorf("a stop of %s affects the dependants %v, which use large", model, got)
		}
	}
}

func TestDependentSystem_HearsOfAStoppedModelThatItHasUsed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		model           string
		hasUsed, isTold bool
	}{{"medium", true, true}, {"medium", false, false}, {"preview", true, false}} {
		s, stop := newSecretStory(t)
		stop.Scope.Models = []string{c.model}
		stop.Scope.Orgs = []string{"globex"}
		stop.Uses = func(string, string) bool { return c.hasUsed }
		if text := s.texts()["globex-desk"]; (text != "") != c.isTold {
			t.Errorf("%+v: %q", c, text)
		}
	}
}
