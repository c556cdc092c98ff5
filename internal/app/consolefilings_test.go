package app

import "testing"

func TestConsoleFilings_FromDecisionToAmendment(t *testing.T) {
	t.Parallel()
	in := install(t)
	v := in.colleague("lead-3", "commander")
	tokens := in.team(nil, map[string]string{})
	in.post("/incidents", `{"title":"Names leak","harm":[{"harm":"personal_data"}]}`)
	v.opens("/").reads("Filing f-1")
	v.opens("/incidents/i-1").reads("Next reporting deadline")
	v.opens("/incidents/i-1/filings").presses("Confirm regime", "reason", "Names were exposed").reads("Applies: yes")
	v.opens("/filings").follows("GDPR").follows("Likely consequences").presses("Save text", "text", "<b>Phishing</b>").reads("<b>Phishing</b>")
	v.presses("Finalize filing").reads("Document", "Phishing")
	in.command(tokens["lead-2"], "POST", "/approvals/a-1/approve", "{}", nil)
	v.follows("View filing").presses("Record as sent", "at", "2199-01-01T10:00", "reference", "R-1").reads("in the future").keeps("reference", "R-1")
	v.presses("Record as sent", "at", "").reads("R-1").presses("Amend filing").reads("Filing f-2", "Phishing")
}
