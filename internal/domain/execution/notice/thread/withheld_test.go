package thread

import (
	"strings"
	"testing"

	"andon/correction"
)

func TestAFallbackThatIsWithheldIsNotNamed(t *testing.T) {
	s := newStory(t)
	s.stop("large").Instead = []string{"small"}
	s.counts(s.texts()["acme-desk"], map[string]int{"Served instead: small": 1})
	s.Withholds = func(_ *correction.Correction, org, _ string) bool { return org == "acme" }
	got := s.texts()
	if text := got["acme-desk"]; len(got) != 1 || strings.Contains(text, "Served instead") || !strings.Contains(text, "No other model") || strings.Contains(text, "No longer applies") {
		t.Errorf("%q", got)
	}
}
