package console

import (
	"testing"

	"andon/api"
)

func TestVerdict_ShowsItsLimits(t *testing.T) {
	t.Parallel()
	c := silentFleet().Corrections[0]
	c.Assessment = &api.Assessment{Verdict: api.VerdictVerified, Limits: "Some agents never ask."}
	a := answers{"/overview": silentFleet(), "/corrections/c-38": c, "/approvals": api.ApprovalList{}, "/requests": "{}", "/runs": api.RunList{}}
	says(t, a.page(t, "/corrections/c-38"), "Some agents never ask.")
}
