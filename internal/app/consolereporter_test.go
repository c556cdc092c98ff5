package app

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestConsole_AReporterFilesAReport(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.colleague("compliance", "reporter")
		in.post("/incidents", `{"title":"Names leak","harm":[{"harm":"personal_data"}]}`)
		in.post("/signals", `{"type":"abuse","source":"scanner","title":"Jailbreak"}`)
		v.opens("/").reads("Names leak")
		v.opens("/triage/t-1").reads("Signals from", "The source scanner, which sent signals of type", "abuse")
		v.opens("/incidents/i-1/details").reads("Attach a file", "Set a time", "Redact a text or a field")
		v.opens("/incidents/i-1/filings").presses("Confirm regime", "regime", "eu-gdpr", "reason", "Names were exposed").reads("Applies: yes")
		v.opens("/filings/f-1").presses("Finalize filing").presses("Record as sent", "reference", "R-1").reads("R-1")
	})
}

func TestConsole_RefusesAListOfIDsWithOtherText(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.colleague("lead-3", "commander").opens("/settings/lists")
		v.presses("Create list", "name", "abusers", "dimension", "users", "entries", "u-1 spam\nu-2 scraping", "reason", "r").reads("looks like an ID with other text")
		v.presses("Create list", "name", "abusers", "dimension", "users", "entries", "acme support\nu-2", "reason", "r").reads("List abusers was created")
	})
}
