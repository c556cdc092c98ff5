package app

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestConsoleFilings_FromDecisionToAmendment(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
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
	})
}

func TestConsoleFilings_WithoutAPlan(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.colleague("lead-3", "commander")
		in.post("/incidents", `{"title":"Names leak","severity":"SEV-3"}`)
		in.says(in.printed("filings", "--incident", "i-1"), "No harm is recorded", "Did it expose personal data?")
		v.opens("/incidents/i-1/filings").reads("Must you tell an authority?").presses("Record harm and show laws", "harm", "personal_data")
		v.reads("The GDPR", "72 hours after you became aware of the incident")
		in.says(in.printed("incidents", "show", "i-1"), "may have to be reported under the GDPR by", "Run: andon filings create i-1 eu-gdpr")
		v.opens("/incidents/i-1").reads("Check the reporting duties")
		v.opens("/incidents/i-1/filings").presses("Draft report").reads("Filing f-1")
		v.opens("/incidents/i-1").reads("Submit filing f-1")
		in.says(in.printed("filings", "create", "i-1", "eu-gdpr"), "next: andon filings show f-1")
		in.says(in.printed("incidents", "severity", "i-1", "--harm", "cyber_breach:suspected"), "NIS2", "Run: andon filings list --incident i-1")
	})
}

func TestSeverity_SaysWhichDeadlineItStarted(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.team(nil, map[string]string{})
		in.post("/incidents", `{"title":"Names leak","severity":"SEV-3"}`)
		in.says(in.printed("incidents", "severity", "i-1", "--harm", "personal_data:suspected"), "reported under the GDPR by", "Run: andon filings show f-1")
	})
}
