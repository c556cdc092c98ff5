package console

import (
	"regexp"
	"strings"
	"testing"

	"andon/api"
)

func requestingApproval(do, subject string, changes ...api.ActChange) answers {
	request := api.PendingAct{ID: "a-1", Do: do, Subject: subject, State: "open", Says: "lower c-3 to L3", Incidents: []string{"i-1"}, Changes: changes}
	return answers{"/overview": silentFleet(), "/approvals/a-1": request}
}

func TestApproval_SaysWhatChangesForCallersBeforeAnyID(t *testing.T) {
	t.Parallel()
	lowering := api.ActChange{What: api.ChangeChanges, Subject: "c-3", Then: "lowered from L4 to L3"}
	lift := api.ActChange{What: api.ChangeEnds, Subject: "c-3", Then: "requests are served again for organization acme"}
	for effect, a := range map[string]answers{
		"Nothing changes for callers.":                     requestingApproval("evaluate", "ev-1"),
		"a level that allows exceptions":                   requestingApproval("evaluate", "ev-1", lowering),
		"Callers stay stopped.":                            requestingApproval("level", "c-3", lowering),
		"Requests are served again for organization acme.": requestingApproval("lift", "c-3", lift),
	} {
		before, _, found := strings.Cut(a.page(t, "/approvals/a-1"), effect)
		if !found || regexp.MustCompile(`\b(c|ev|i)-\d`).MatchString(before) {
			t.Errorf("%q does not come first: %s", effect, before)
		}
	}
	impossible := requestingApproval("evaluate", "ev-1", api.ActChange{What: api.ChangeNone, Then: "The eval is gone."})
	saysNone(t, impossible.page(t, "/approvals/a-1"), "What changes for callers")
}
