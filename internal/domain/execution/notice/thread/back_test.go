package thread

import (
	"fmt"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
)

func TestATextSaysHowFarAccessIsBack(t *testing.T) {
	s := newStory(t)
	r := s.stop("large", "globex")
	r.Instead, r.Returned = []string{"small"}, []correction.Clause{{Scope: correction.Scope{Orgs: []string{"globex"}}}}
	if f := s.Fields(notice.Dependants, notice.Update, s.Restrictions, nil); len(f.Instead) > 0 || !strings.Contains(f.What[0], "We had stopped large for your organization. We are lifting this restriction in stages. It is suspended") || strings.Contains(f.What[0], "access") {
		t.Errorf("%+v", f)
	}
	r.Returned[0].Scope.Orgs = []string{"acme"}
	if f := s.Fields(notice.Dependants, notice.Update, s.Restrictions, nil); !strings.Contains(f.What[0], "still applies") {
		t.Errorf("%+v", f)
	}
	r.Returned, r.Withdrawn = nil, true
	if f := s.Fields(notice.Dependants, notice.Update, s.Restrictions, nil); len(f.Instead) != 1 || !strings.Contains(f.What[0], "stopped lifting") || strings.Contains(strings.ToLower(f.What[0]), "access") { // globex never had it back
		t.Errorf("%+v", f)
	}
}

func TestAStageIsDescribedForTheReadersOrg(t *testing.T) {
	s := newStory(t)
	r := s.stop("large")
	r.Instead = []string{"small"}
	s.texts()
	open := func(scope correction.Scope) map[string]string {
		r.Returned, r.Changed = append(r.Returned, correction.Clause{Scope: scope}), s.now()
		return s.texts()
	}
	all := open(correction.Scope{Orgs: []string{"acme"}})
	s.counts(all["acme-desk"], map[string]int{"is suspended": 1, "suspended for your requests": 1, "selected": 0, "Fallback model": 0})
	if text := all["initech-desk"]; text != "" {
		t.Error("the stage changes nothing for initech:", text)
	}
	s.counts(all["ann"], map[string]int{"selected callers (stage 1)": 1})

	if all = open(correction.Scope{Orgs: []string{"initech"}}); len(all) != 1 { // nothing changes for the others
		t.Errorf("%q", all)
	}
	s.counts(all["initech-desk"], map[string]int{"is suspended": 1, saysChanged: 1})

	r.Returned, r.Withdrawn, r.Changed = r.Returned[:1], true, s.now()
	if all = s.texts(); all["acme-desk"] != "" {
		t.Error(all["acme-desk"])
	}
	s.counts(all["initech-desk"], map[string]int{"still applies in full": 1, "reversed a later stage": 1})

	r.Returned, r.Changed = nil, s.now()
	if all = s.texts(); all["initech-desk"] != "" || !strings.Contains(all["acme-desk"], "stopped lifting") {
		t.Errorf("%q", all)
	}
}

func TestATightenedRestorationIsNotSaidToGoOn(t *testing.T) {
	for _, stage := range []correction.Clause{{Scope: correction.Scope{All: true}, Share: 0.1}, {Scope: correction.Scope{Orgs: []string{"acme"}}}, {Scope: correction.Scope{Orgs: []string{"globex"}}}} {
		s := newStory(t)
		r := s.stop("large", "globex")
		r.Returned, r.Withdrawn = []correction.Clause{stage}, true
		if text := what(asAnnounced(s.Restrictions, &Heard{})[0]); strings.Contains(text, "are lifting") || !strings.Contains(text, "paused lifting") {
			t.Error(text)
		}
	}
}

func TestTheEndOfRestrictionsDoesNotEndTheIncident(t *testing.T) {
	for _, audience := range []string{notice.Staff, notice.Public} {
		for since, want := range map[string]bool{"12:00": true, "": false} {
			subject, _ := Write(nil, audience, notice.Last, &notice.Fields{Incident: "i-2", Since: since})
			if strings.Contains(subject, "restrictions") != want || !strings.Contains(subject, "incident") {
				t.Errorf("%s, since %q: %s", audience, since, subject)
			}
		}
	}
}

func TestFromIsNotTakenForTheStartOfEveryRestriction(t *testing.T) {
	s := newStory(t)
	first, second := s.stop("small"), s.stop("large")
	s.counts(s.texts()["acme-desk"], map[string]int{Clock(first.AppliedAt): 1, Clock(second.AppliedAt): 1})
}

func TestAFallbackDuringAStageIsNotForAllCalls(t *testing.T) {
	s := newStory(t)
	r := s.stop("large")
	s.texts()
	r.Instead, r.Returned, r.Changed = []string{"small"}, []correction.Clause{{Scope: correction.Scope{All: true}, Share: 0.5}}, s.now()
	s.counts(s.texts()["globex-desk"], map[string]int{"The fallback model is now small, for requests that are still restricted": 1})
}

func TestThePublicHearsOfNoLiftingThatItWasNotToldOf(t *testing.T) {
	for text, want := range map[string]int{"- large: the model is stopped\n": 0, "- large: the model is stopped. This is being lifted in stages\n": 1} {
		s := newStory(t)
		r := s.stop("large")
		s.told.Add(&notice.Notice{WrittenAt: s.now(), Thread: s.Thread, Kind: notice.First, Public: true, Corrections: []string{r.ID}, Text: text}, nil)
		r.Withdrawn, r.Changed = true, s.now()
		got := 0
		for _, m := range Due(&s.Situation, s.told) {
			if m.Audience == notice.Public {
				got++
			}
		}
		if got != want {
			t.Errorf("%d updates after %q", got, text)
		}
	}
}

func TestReadersWithDifferentTimesGetDifferentLastMessages(t *testing.T) {
	s := newStory(t)
	r := s.stop("large")
	s.texts()
	stage, again := s.now(), s.now()
	s.lift(r)
	r.AppliedTo = func(org string) *effect.Applied {
		return map[string]*effect.Applied{"acme": {Periods: []effect.Period{{From: r.AppliedAt, Until: stage}}}, "initech": {Periods: []effect.Period{{From: r.AppliedAt, Until: r.Changed}}, AtMost: true},
			"":       {Periods: []effect.Period{{From: r.AppliedAt, Until: r.Changed}}},
			"globex": {Periods: []effect.Period{{From: r.AppliedAt, Until: stage}, {From: again, Until: r.Changed}}}}[org]
	}
	all := s.texts()
	s.counts(all["acme-desk"], map[string]int{"Until: " + Clock(stage): 1, Clock(r.Changed): 0})
	s.counts(all["initech-desk"], map[string]int{partOfTheTime: 1, "Until:": 0})
	s.counts(all["globex-desk"], map[string]int{Clock(stage): 1, Clock(again): 1, Clock(r.Changed): 1})
	s.counts(all["ann"], map[string]int{"as of " + Clock(r.Changed): 1})
}

func TestAStageDrawnByOrgIsToldToThoseItHas(t *testing.T) {
	told := map[bool]bool{}
	for seed := range 8 {
		s := newStory(t)
		r := s.stop("large")
		s.texts()
		r.Returned, r.Changed = []correction.Clause{{Scope: correction.Scope{All: true}, Share: 0.5, By: correction.ByOrg, Seed: fmt.Sprint(seed)}}, s.now()
		all := s.texts()
		s.counts(all["ann"], map[string]int{"50% of callers": 1})
		drawn := r.BackTo("acme") == correction.BackToAll
		if told[drawn] = true; drawn {
			s.counts(all["acme-desk"], map[string]int{"suspended for your requests": 1, "%": 0})
		} else if all["acme-desk"] != "" {
			t.Error("the stage changes nothing for acme:", all["acme-desk"])
		}
	}
	if len(told) != 2 {
		t.Error("acme is drawn always or never")
	}
}

func TestALiftedStopIsNotSaidToEndOneThatIsRestoredInStages(t *testing.T) {
	s := newStory(t)
	stays, lifted := s.stop("large"), s.stop("large")
	s.texts()
	s.lift(lifted)
	stays.Returned, stays.Changed = []correction.Clause{{Scope: correction.Scope{Orgs: []string{"acme"}}}}, s.now()
	all := s.texts()
	if text := all["initech-desk"]; text != "" {
		t.Error("nothing has changed for initech:", text)
	}
	s.counts(all["ann"], map[string]int{"No longer applies": 1, "but another restriction": 1})
	s.counts(all["acme-desk"], map[string]int{"You have access again.": 1, "but another restriction": 0})
}
