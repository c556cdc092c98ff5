package app

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/mention"
	"andon/internal/lib/testx/bubble"
)

const (
	breachCause    = "A cache ignored the customer of a request."
	breachAffected = "The addresses of 3 people were shown to strangers."
)

// serveDuringBreach answers some requests, and opens an incident that began three hours earlier.
func (in *installation) serveDuringBreach(requests int) {
	in.t.Helper()
	for range requests {
		in.expect("a request", 200, in.d.CallerKey, "sim-large")
	}
	in.printed("incidents", "create", "Addresses were mixed up", "--model", "sim-large", "--org", "globex", "--harm", "personal_data",
		"--text", "One customer saw\nthe address of another.")
	in.printed("incidents", "time", "i-1", "started_at", time.Now().Add(-3*time.Hour).UTC().Format(time.RFC3339), "--reason", "r")
	in.printed("filings", "create", "i-1", "eu-gdpr")
}

func (in *installation) readServed() api.Served {
	in.t.Helper()
	var v api.AfterAction
	in.command(in.a.OperatorToken, "GET", "/after-actions/i-1", "", &v)
	if v.Served == nil {
		return api.Served{}
	}
	return *v.Served
}

func TestDocuments_ShareWhoWasAffectedAndWhy(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.serveDuringBreach(3)
		in.eventually("the counts", func() bool { return in.readServed().Requests == 3 })
		summary := in.printed("postmortems", "export", "i-1", "--summary")
		in.says(summary, "One customer saw the address of another.", "at least 3 requests from 1 organization", "3 hours later",
			"postmortems update INCIDENT --affected", "postmortems update INCIDENT --cause")
		in.says(in.printed("postmortems", "export", "i-1"), "\nandon incidents time i-1 ended_at TIME")
		in.says(in.printed("postmortems", "show", "i-1"), "postmortems update i-1 --cause TEXT")

		in.printed("postmortems", "update", "i-1", "--cause", breachCause)
		responder := in.colleague("oncall-9", "responder")
		responder.opens("/after-actions/i-1").reads(breachCause).follows("Record it").presses("Save draft", "affected", breachAffected)
		filing := in.printed("filings", "export", "f-1")
		in.says(filing, breachAffected, "at least 3 (estimated)", "- Date: 20")
		for _, text := range []string{in.printed("postmortems", "export", "i-1", "--summary"), in.printed("plan", "report", "--board")} {
			in.says(text, breachCause, breachAffected, "3 requests from 1 organization")
			if strings.Contains(text, "--cause") || len(mention.FindInternal(text, "oncall-9")) > 0 {
				t.Errorf("the document is not fit to send:\n%s", text)
			}
		}

		responder.opens("/after-actions/i-1/edit?edit=1").presses("Save draft", "ended_at", time.Now().Add(-time.Hour).UTC().Format("2006-01-02T15:04"))
		in.says(in.printed("postmortems", "export", "i-1", "--summary"), "It ended on ", "number of requests during the incident is unknown")
	})
}

func TestPostmortem_ReusesTheConfirmedCountsOfAFiling(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.serveDuringBreach(2)
		in.eventually("the counts", func() bool { return in.readServed().Requests == 2 })
		in.post("/filings/f-1/fields", `{"name":"affected","confirm":true}`)
		in.expect("a later request", 200, in.d.CallerKey, "sim-large")
		if got := in.readServed(); got.Requests != 2 || got.ConfirmedFor != "the GDPR" {
			t.Errorf("after the confirmation: %+v", got)
		}
		in.post("/filings/f-1/fields", `{"name":"affected","text":""}`)
		in.eventually("a new count", func() bool { return in.readServed().Requests == 3 && in.readServed().ConfirmedFor == "" })
	})
}

func TestOversightReport_NamesGapsAndKeepsSecrets(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.team(nil, map[string]string{})
		in.post("/incidents", `{"title":"t","severity":"SEV-1","text":"zebra","marking":{"need_to_know":{"operators":["op-1"]}}}`)
		in.post("/after-actions/i-1/findings", `{"cause":"zebra","affected":"zebra"}`)
		board := in.printed("plan", "report", "--board")
		in.says(board, "Withheld (need-to-know)", "## Serious gaps in the plan")
		summary, _, _ := strings.Cut(board, "## Incidents")
		in.says(summary, "A separate check of the response plan found")
		if strings.Contains(board, "zebra") {
			t.Errorf("the report has a text of the incident:\n%s", board)
		}
	})
}

func TestPostmortem_ExportHasNoTypingErrorsOrRepeats(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.post("/signals", `{"type":"safety.alert","source":"monitor","title":"t","severity":"SEV-2","text":"First line.\nSecond line."}`)
		in.post("/incidents", `{"title":"t","cases":["t-1"]}`)
		in.post("/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"users":["eve"]},"incident":"i-1","reason":"r","public_reason":"It is a fault."}`)
		text := in.printed("postmortems", "export", "i-1")
		in.says(text, "First line. Second line.")
		if strings.Contains(text, `\n`) || strings.Contains(text, `.".`) || strings.Count(text, "The reason given to callers") != 1 {
			t.Error(text)
		}
	})
}
