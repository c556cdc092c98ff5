package thread

import (
	"slices"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
)

func findLastToDependants(s *story) Message {
	s.Helper()
	for _, m := range Due(&s.Situation, s.told) {
		if m.Kind == notice.Last && m.Audience == notice.Dependants {
			return m
		}
	}
	s.Fatal("no last message to dependants is due")
	return Message{}
}

func TestLastMessage_CoversAStopThatReplacedTheKnownOne(t *testing.T) {
	for name, tc := range map[string]struct {
		change    func(*Restriction)
		isCovered bool
	}{
		"the same callers":  {func(*Restriction) {}, true},
		"another model":     {func(r *Restriction) { r.Scope.Models = []string{"small"} }, false},
		"only some users":   {func(r *Restriction) { r.Scope.Users = []string{"u-1"} }, false},
		"only new sessions": {func(r *Restriction) { r.Params.Level = "L1" }, false},
	} {
		s := newStory(t)
		first := s.stop("large")
		for _, m := range Due(&s.Situation, s.told) {
			s.release(m)
		}
		second := s.stop("large") // Nobody approves its update.
		tc.change(second)
		s.lift(first)
		s.lift(second)
		want := effect.Period{From: first.AppliedAt, Until: first.Changed}
		if tc.isCovered {
			want.Until = second.Changed
		}
		last := findLastToDependants(s)
		if got := whole(last.Restrictions).Periods; !slices.Equal(got, []effect.Period{want}) {
			t.Errorf("%s: the restriction applied %v, want %v", name, got, want)
		}
		if ids := IDs(last.Restrictions); !slices.Equal(ids, []string{first.ID}) {
			t.Errorf("%s: the message describes %v, of which nobody approved the second", name, ids)
		}
	}
}

func TestLastMessage_PromisesNoAccessThatAnotherStopWithholds(t *testing.T) {
	for _, isStopped := range []bool{false, true} {
		s := newStory(t)
		first := s.stop("large")
		for _, m := range Due(&s.Situation, s.told) {
			s.release(m)
		}
		if isStopped {
			s.OtherStops = []*correction.Correction{new(first.Correction)}
		}
		s.lift(first)
		about := findLastToDependants(s).Restrictions
		text := strings.Join(s.Fields(notice.Customers, notice.Last, about, nil).What, " ")
		if strings.Contains(text, "You have access again") == isStopped || strings.Contains(text, "another restriction") != isStopped {
			t.Errorf("still stopped = %t, but the message says: %s", isStopped, text)
		}
	}
}
