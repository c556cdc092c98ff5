package cli

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

func TestRun_SaysSharedFactsOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const expiry = `"expires_at":"2026-11-21T12:00:00Z"`
		const shared = expiry + `,"state":"active","ratification":{"state":"pending","approvals":1,"approvers":["approver"]}`
		f := newFake(t).on("GET /runs/r-1", 200, `{"id":"r-1","state":"running","stop_gap":{`+expiry+`},"corrections":[
		{"id":"c-1",`+shared+`},{"id":"c-2","with":"c-1",`+shared+`},{"id":"c-3",`+shared+`}]}`)
		r := f.run(t, "playbooks", "runs", "show", "r-1")
		r.want(t, 0, "c-1, c-2 and c-3 will expire", "c-1 needs confirmation", "c-3 needs confirmation")
		if strings.Contains(r.out, "c-2 needs confirmation") || strings.Count(r.out, "expire") != 1 {
			t.Errorf("the run repeats itself:\n%s", r.out)
		}
	})
}

func TestApprovalRequest_OmitsTheCallersOfThePreviousStage(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	c := new(term.Command)
	c.Stdout = &out
	c.Lookup = func(string) (string, bool) { return "", false }
	stage := new(api.RestorationStage)
	c.PrintChanges([]api.ActChange{
		{What: api.ChangeChanges, Subject: "stage 1", Now: "restricted", Then: "org acme", Stage: stage},
		{What: api.ChangeChanges, Subject: "stage 2", Now: "org acme", Then: "all callers", Stage: stage},
	})
	if want := "    ~ stage 1 restricted → org acme\n    ~ stage 2 → all callers\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}
