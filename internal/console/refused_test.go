package console

import (
	"strings"
	"testing"

	"andon/api"
)

func TestRefusal_OffersAStepUp(t *testing.T) {
	t.Parallel()
	for factor, link := range map[string]string{"oidc": `href="/api/v1/oidc/login?fresh=true&amp;next=`, "password": `href="/login?next=`} {
		a := answers{"/overview": silentFleet(), "/corrections": api.NewProblem("step_up_needed", "confirm who you are"),
			"/whoami": api.Operator{ID: "op-1", Name: "lead-1", Roles: []string{"commander"}, Factors: []string{factor}}}
		if page := a.markup(t, "/corrections"); !strings.Contains(page, link) {
			t.Errorf("%s: %s", factor, page)
		}
	}
}
