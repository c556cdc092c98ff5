package ready

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"andon/correction"
)

func TestExpand_AddsThePatternsOnce(t *testing.T) {
	t.Parallel()
	sent := &correction.Filter{Direction: "output", Detector: correction.DetectorPatterns, Action: "hold", Regexps: []string{"own"}}
	p := correction.Params{Filter: sent, Ready: []string{"git", "sql", "git"}}
	Complete(&p)
	p.Filter = Expand(&p) // Release 0.7 has stored this form.
	p.Filter = Expand(&p)
	if want := slices.Concat([]string{"own"}, sqlSet.regexps, gitSet.regexps); !slices.Equal(p.Filter.Regexps, want) || len(p.Ready) != 2 {
		t.Errorf("got %q and %q", p.Ready, p.Filter.Regexps)
	}
	if len(sent.Regexps) != 1 || sent.In != nil {
		t.Errorf("the filter of a stored playbook would have changed: %+v", sent)
	}
	if names, others := Split(&p); !slices.Equal(names, []string{"sql", "git"}) || !slices.Equal(others, []string{"own"}) {
		t.Errorf("got the sets %q and the others %q", names, others)
	}
	p.Ready = nil
	if labels, _ := Label(&p); !slices.Equal(labels, []string{"sql (older version)", "git (older version)"}) {
		t.Errorf("a filter of release 0.4 has the labels %q", labels)
	}
}

func TestNames_AreTheSetsThatACorrectionAccepts(t *testing.T) {
	t.Parallel()
	var accepted []string
	for _, kind := range correction.Catalogue() {
		for _, param := range kind.Params {
			if param.Name == "ready" {
				accepted = param.Allowed
			}
		}
	}
	if !slices.Equal(accepted, Names) {
		t.Errorf("corrections accept %q, but the sets are %q", accepted, Names)
	}
}

// Gateways must recognize the patterns in a stored filter, or they would apply them as the operator's own.
func TestSets_KeepThePatternsOfRelease04(t *testing.T) {
	t.Parallel()
	var regexps []string
	for _, set := range Sets {
		regexps = append(regexps, set.regexps...)
	}
	if got := fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.Join(regexps, "\n")))); got != "bcccf02ffe8cf9ee" {
		t.Errorf("the patterns have changed, and now have the digest %s: keep the released ones for removeSet", got)
	}
}
