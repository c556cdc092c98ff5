package playbook

import (
	"strings"
	"testing"

	"andon/correction"
)

func TestAStepSaysWhatNarrowsItsCorrection(t *testing.T) {
	s := Step{Correction: &correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Mode: correction.Shadow, Share: 0.5,
		Scope: correction.Scope{Models: []string{"sim-large"}}, Except: &correction.Scope{Orgs: []string{"acme"}}}}
	for _, want := range []string{"shadow", "except org acme", "50%"} {
		if got := s.Words(); !strings.Contains(got, want) {
			t.Errorf("want %q in %q", want, got)
		}
	}
}
