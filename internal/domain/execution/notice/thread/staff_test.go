package thread

import (
	"strings"
	"testing"

	"andon/correction"
)

func TestStaff_HearOfARestorationsStartSetbackAndEnd(t *testing.T) {
	s := newStory(t)
	s.stop("tiny")
	r := s.stop("large")
	s.texts()
	expect := func(want string) {
		t.Helper()
		r.Changed = s.now()
		text := s.texts()["ann"]
		paragraph, _, _ := strings.Cut(text, "\n\n")
		if (text == "") != (want == "") || !strings.Contains(paragraph, want) || strings.Contains(paragraph, "tiny") {
			t.Fatalf("want %q, and nothing unchanged, in the first paragraph of:\n%s", want, text)
		}
	}
	openStage := func(share float64) {
		r.Returned = append(r.Returned, correction.Clause{Scope: correction.Scope{All: true}, Share: share})
		r.Withdrawn = false
	}
	openStage(0.1)
	expect("10% of callers")
	openStage(0.5)
	expect("")
	r.Returned = r.Returned[:1]
	r.Withdrawn = true
	expect("reversed a later stage")
	openStage(0.5)
	expect("50% of callers")
	openStage(1)
	expect("")
	r.KeptAs = []string{"c-3"}
	s.lift(r)
	expect("No longer applies: large: the model is stopped (c-2). Faulty or untested versions stay stopped (c-3)")
}
