package console

import (
	"strings"
	"testing"

	"andon/api"
	"andon/correction"
)

const derivedSession = "auto-0123456789ab"

func saysNone(t *testing.T, page string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(page, text) {
			t.Errorf("the page says %q:\n%s", text, page)
		}
	}
}

func TestConfirmation_OfAStopOfAnAgent(t *testing.T) {
	preview := api.Preview{
		Coverage:     api.Coverage{Points: 1, Answered: 1},
		OtherTraffic: "Other traffic continues.",
		Sessions:     []correction.Session{{Org: "acme", ID: derivedSession}},
		Instead:      []api.Instead{{Model: "sim-large"}, {Model: "sim-small"}},
	}
	a := stopPage()
	a["/corrections/preview"] = preview
	page := a.page(t, "/corrections/new?do=stop&short=1&key=k-1&reason=r&session="+derivedSession)
	says(t, page, "Stop this agent", "Other traffic continues.", "Stop agent session "+derivedSession)
	saysNone(t, page, "Stop all models", "Unknown", "unknown", "no fallback", "every model")
}

func TestCorrectionPage_OffersOnlyWhatConcernsTheAgent(t *testing.T) {
	o := silentFleet()
	stop := o.Corrections[0]
	stop.Correction = correction.Correction{
		ID: "c-38", Kind: correction.Stop, Params: correction.Params{Level: "L3"},
		Scope:   correction.Scope{Sessions: []string{derivedSession}, Keys: []string{"k-1"}},
		Reached: []correction.Session{{Org: "acme", ID: derivedSession}},
	}
	stop.OtherTraffic = "Other traffic continues."
	page := answers{"/overview": o, "/corrections/c-38": stop, "/approvals": api.ApprovalList{}, "/requests": `{}`}.page(t, "/corrections/c-38")
	says(t, page, "Other traffic continues.", "View agent", "hold the tools that it called")
	saysNone(t, page, "Restore in stages", "Restrict further", "Add exception", "Change level")
	if link := further(&stop.Correction); !strings.Contains(link, "session="+derivedSession) {
		t.Errorf("%s restricts more than the agent", link)
	}
}
