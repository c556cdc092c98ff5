package internalmodel

import (
	"testing"

	"andon/plan"
)

func TestHide(t *testing.T) {
	t.Parallel()
	p := &plan.Plan{
		Surfaces: []plan.Surface{{Name: "api"}, {Name: "lab", Internal: true}},
		Models: []plan.Model{
			{Name: "large", Surfaces: []string{"api", "lab"}},
			{Name: "next", Versions: []string{"next-1", "v2"}, Surfaces: []string{"lab"}},
			{Name: "next-mini", Surfaces: []string{"api"}},
		},
	}
	const text = "large v2, Next, next-1, next-mini and nextcloud"
	if got := Hide(p, text); got != "large v2, an internal model, an internal model, next-mini and nextcloud" {
		t.Errorf("an outsider reads %q", got)
	}
	if got := Hide(p, text, "next"); got != text {
		t.Errorf("a user of the internal model reads %q", got)
	}
	if got := Hide(p, "Model next stopped. Check the model next and the model large."); got != "An internal model stopped. Check an internal model and the model large." {
		t.Errorf("an outsider reads %q", got)
	}
	if got := Hide(nil, text); got != text {
		t.Errorf("without a plan, the text is %q", got)
	}
}
