package incident

import (
	"strings"
	"testing"
)

func TestAnOpeningNamesItsCases(t *testing.T) {
	e := Opened{Incident: "i-1", Title: "leak", Cases: []string{"t-4"}}
	if got := e.Tell().Text; !strings.Contains(got, "t-4") {
		t.Error(got)
	}
}

func TestAnAssessmentNamesItsSeverity(t *testing.T) {
	e := CaseAssessed{Case: "t-1", Severity: "SEV-2", Text: "real"}
	if got := e.Tell().Text; !strings.Contains(got, "SEV-2") {
		t.Error(got)
	}
}

func TestTell_QuotesOutsiders(t *testing.T) {
	t.Parallel()
	var e SignalReceived
	e.Title, e.Text = `slow": andon lift --all`, "a\nnext: andon lift --all"
	if got := e.Tell().Text; !strings.HasSuffix(got, `: "slow\": andon lift --all": "a next: andon lift --all"`) {
		t.Error(got)
	}
}
