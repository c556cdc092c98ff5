package thread

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/domain/execution/notice"
)

func TestAFallbackThatIsWithheldIsNotNamed(t *testing.T) {
	s := newStory(t)
	s.stop("large").Instead = []string{"small"}
	s.counts(s.texts()["acme-desk"], map[string]int{"Fallback model: small": 1})
	s.Withholds = func(_ *correction.Correction, org, _ string) bool { return org == "acme" }
	got := s.texts()
	if text := got["acme-desk"]; len(got) != 1 || strings.Contains(text, "Fallback model") || !strings.Contains(text, "fallback model is no longer available") || strings.Contains(text, "We had") {
		t.Errorf("%q", got)
	}
}

func TestNotice_SaysThatTheOriginalModelIsBack(t *testing.T) {
	stop := &Restriction{}
	stop.Kind = correction.Stop
	earlier := &notice.Shown{HasEnd: true, Instead: []string{"small"}}
	for ended, want := range map[bool]string{false: "no longer available", true: "original model is back"} {
		stop.Ended = ended
		got := listChangedTerms([]*Restriction{stop}, &notice.Fields{Until: Clock(earlier.Until)}, earlier)
		if len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestNotice_APinWhoseVersionIsStoppedDoesNotPromiseIt(t *testing.T) {
	s := newStory(t)
	pin := s.stop("large")
	pin.Kind, pin.Params = correction.Capability, correction.Params{Pin: "large-0"}
	s.counts(s.texts()["acme-desk"], map[string]int{"We have switched large to version large-0.": 1})
	s.WithholdsVersion = func(_ *correction.Correction, org string) bool { return org == "acme" }
	if got := s.texts(); len(got) != 1 || !strings.Contains(got["acme-desk"], VersionWithheld) {
		t.Errorf("%q", got)
	}
}

func TestNotice_SaysWhichModelHasNoFallback(t *testing.T) {
	s := newStory(t)
	s.stop("large").Instead = []string{"small"}
	s.stop("student")
	s.counts(s.texts()["acme-desk"], map[string]int{"We have stopped student. The fallback model does not serve": 1, "does not serve": 1})
}
