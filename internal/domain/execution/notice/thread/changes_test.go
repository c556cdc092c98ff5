package thread

import (
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
)

// texts releases what is due, and returns the texts by contact.
func (s *story) texts() map[string]string {
	out := map[string]string{}
	for _, m := range Due(&s.Situation, s.told) {
		f := s.Fields(m.Audience, m.Kind, m.Restrictions, m.Before)
		_, text := Write(s.Plan, m.Audience, m.Kind, &f)
		s.release(m)
		for _, p := range m.Parties {
			n := s.told[[2]string{p.Contact, p.Thread}].Notice
			out[p.Contact], n.Text, n.Shown = text, text, Show(m.Audience, m.Restrictions, &f, text)
		}
	}
	return out
}

func (s *story) counts(text string, want map[string]int) {
	s.Helper()
	for part, n := range want {
		if strings.Count(text, part) != n {
			s.Errorf("want %d of %q in:\n%s", n, part, text)
		}
	}
}

func TestAnUpdateSaysWhatHasChanged(t *testing.T) {
	s := newStory(t)
	large := s.stop("large")
	s.counts(s.texts()["acme-desk"], map[string]int{saysNew: 0, "update": 0})

	small := s.stop("small", "acme")
	large.Changed = s.now() // ratified
	s.counts(s.texts()["acme-desk"], map[string]int{saysNew + "We have stopped small for your organization.": 1, "\nWe have stopped large.\n": 1, saysChanged: 0})

	s.told.Add(&notice.Notice{WrittenAt: s.now(), Kind: notice.Update}, []Party{s.told[[2]string{"acme-desk", "i-1"}].Party}) // an operator's own words
	s.lift(small)
	large.Returned, large.Changed = []correction.Clause{{Scope: correction.Scope{All: true}, Share: 0.1}}, s.now()
	all := s.texts()
	s.counts(all["acme-desk"], map[string]int{saysChanged + "We have stopped large.": 1, "10% of callers": 1, "We had stopped small": 1, saysNew: 0})
	s.counts(all["initech-desk"], map[string]int{saysChanged + "We have stopped large.": 1, "small": 0})
	s.counts(all["ann"], map[string]int{"(stage 1) (c-1) (changed)": 1, "No longer applies: small": 1})

	large.ExpiresAt, large.Instead, large.Changed = s.now(), []string{"small"}, s.now()
	s.counts(s.texts()["acme-desk"], map[string]int{saysChanged: 0, "We previously said: until further notice.": 1, "The fallback model is now small": 1, "We had": 0})
}

func TestRestrictionsThatReadTheSameHaveOneLine(t *testing.T) {
	s := newStory(t)
	block := func() *Restriction {
		r := s.stop("large", "acme")
		r.Kind, r.Params, r.Scope.Users = correction.Access, correction.Params{Mode: "block"}, []string{"eve"}
		return r
	}
	first := block()
	s.texts()
	second := block()
	second.Scope.Users = []string{"mallory", "trent"}
	s.counts(s.texts()["acme-desk"], map[string]int{"We have blocked": 1, saysChanged + "We have blocked 3 of your users from using large.": 1})
	second.Scope.Users = []string{"mallory"}
	second.TakenOut, second.Changed = 1, s.now()
	s.counts(s.texts()["acme-desk"], map[string]int{saysChanged + "We have blocked 2 of your users": 1, "now covers fewer": 1})
	s.lift(first)
	s.counts(s.texts()["acme-desk"], map[string]int{"We had blocked one of your users": 1, "but another restriction": 1, "access again": 0, saysChanged: 0})
}

// says releases an operator's message about the restrictions in force: a text, or with "" the template.
func (s *story) says(text string, p Party) {
	p.Thread = s.Thread
	about := s.Concerning([]Party{p})
	f := s.Fields(p.Audience, notice.First, about, nil)
	if text == "" {
		_, text = Write(s.Plan, p.Audience, notice.First, &f)
	}
	s.told.Add(&notice.Notice{WrittenAt: s.now(), Thread: s.Thread, Kind: notice.First, Text: text, Corrections: IDs(about),
		Shown: Show(p.Audience, about, &f, text)}, []Party{p})
}

func TestAnUpdateIsDueWhenTheStatusPageIsOutdated(t *testing.T) {
	for _, text := range []string{"", "Some calls fail."} {
		s := newStory(t)
		s.Plan, s.Staff = nil, nil
		large, small := s.stop("large"), s.stop("small")
		s.says(text, Party{Audience: notice.Public})
		large.Changed = s.now() // ratified
		s.due()
		s.lift(small)
		s.due("update public [c-1] needs 1")
		s.due()

		s.says(text, Party{Audience: notice.Public})
		if s.stop("other"); text == "" {
			s.due("update public [c-1 c-3] needs 1")
		}
		s.due()
		large.Returned, large.Changed = []correction.Clause{{Scope: correction.Scope{All: true}}}, s.now()
		s.due("update public [c-1 c-3] needs 1")
	}
}

func TestAnUpdateIsComparedWithAnOperatorsMessage(t *testing.T) {
	s := newStory(t)
	acme := Party{Contact: "acme-desk", Audience: notice.Customers, Orgs: []string{"acme"}, Follows: true}
	s.stop("large")
	small := s.stop("small")
	s.says("", acme)
	s.lift(small)
	s.counts(s.texts()["acme-desk"], map[string]int{"We had stopped small.": 1})
}

func TestNoUpdateRepeatsTheMessageBefore(t *testing.T) {
	s := newStory(t)
	large, small := s.stop("large"), s.stop("small")
	s.texts()
	large.ExpiresAt, large.Changed = s.now().Add(time.Hour), s.now() // the other has no end
	s.due("update dependants [c-1] needs 0 globex-desk")             // it hears only of this one
	large.PublicReason = "a fault"
	all := s.texts()
	s.counts(all["ann"], map[string]int{"a fault": 1})
	if text := all["acme-desk"]; text != "" {
		t.Error("a new reason changes nobody's access:", text)
	}
	small.ExpiresAt, small.Changed = large.ExpiresAt, s.now()
	s.counts(s.texts()["acme-desk"], map[string]int{"The end time has changed": 1, "a fault": 1})
}

func TestEachOfSeveralReasonsNamesItsRestrictions(t *testing.T) {
	s := newStory(t)
	s.stop("large")
	s.stop("small").PublicReason = "a fault"
	s.counts(s.Fields(notice.Public, notice.First, s.Restrictions, nil).Reason, map[string]int{`a fault (for "We have stopped small")`: 1, `maintenance (for "We have stopped large")`: 1})
}

func TestPeriodsThatTouchInPrintAreJoined(t *testing.T) {
	s := newStory(t)
	from, gap, until := s.now(), s.now(), s.now()
	a := effect.Applied{Periods: []effect.Period{{From: from, Until: gap.Add(time.Second)}, {From: gap.Add(30 * time.Second), Until: until}}}
	s.counts(Times(&a), map[string]int{Clock(from): 1, Clock(gap): 0, Clock(until): 1, partOfTheTime: 1})
	a.Periods[1].Until = time.Time{}
	s.counts(Times(&a), map[string]int{Clock(from): 1, "until": 0})
}

func TestUpdate_SaysThatOnlyAVersionStaysStopped(t *testing.T) {
	s := newStory(t)
	whole := s.stop("large")
	s.stop("small")
	s.texts()
	s.stop("large").Scope.Versions = []string{"large-1"}
	s.lift(whole)
	s.counts(s.texts()["acme-desk"], map[string]int{"You can use large again, except for version large-1.": 1, "stopped version large-1": 1, "of this kind": 0})
}

func TestUpdate_PromisesNoAccessThatAnotherIncidentWithholds(t *testing.T) {
	s := newStory(t)
	whole := s.stop("large")
	s.texts()
	s.stop("large").Scope.Versions = []string{"large-1"}
	s.OtherStops = []*correction.Correction{new(whole.Correction)}
	s.lift(whole)
	s.counts(s.texts()["acme-desk"], map[string]int{"but another restriction still does": 1, " again": 0})
}
