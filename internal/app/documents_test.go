package app

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/domain/execution/actuator"
	"andon/internal/lib/mention"
	"andon/internal/lib/testx/bubble"
)

const breachedUser = "patient-4711"

// recordBreach records a data breach with an overdue filing, and the other kinds of bad news.
func (in *installation) recordBreach() {
	in.t.Helper()
	in.team(nil, map[string]string{})
	in.post("/incidents", `{"title":"Records shown to `+breachedUser+`","harm":[{"harm":"personal_data"},{"harm":"cyber_breach","status":"suspected"}],`+
		`"subject":{"models":["sim-large"],"orgs":["acme"],"users":["`+breachedUser+`"]}}`)
	aware := time.Now().Add(-100 * time.Hour).UTC().Format(time.RFC3339)
	in.post("/incidents/i-1/times", `{"name":"aware_at","value":"`+aware+`","reason":"a customer's email"}`)
	in.post("/incidents/i-1/regimes/eu-gdpr", `{"answer":"yes","reason":"health records"}`)
	in.post("/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"users":["`+breachedUser+`"]},"incident":"i-1","reason":"r"}`)
	in.post("/after-actions/i-1/findings", `{"origins":["own_change"]}`)
	due := time.Now().AddDate(0, 1, 0).UTC().Format(time.RFC3339)
	in.post("/after-actions/i-1/actions", `{"text":"Separate the caches","owner":"lead-1","due":"`+due+`"}`)
	in.post("/leaks", `{"model":"sim-large","location":"a forum","since":"2020-01-01T00:00:00Z","known":"a report"}`)
	in.printed("corrections", "legal-orders", "create", "--issuer", "Example Court", "--basis", "Example Act", "--deadline", "2099-01-15T12:00:00Z",
		"--model", "sim-large", "--beyond", "users under 18", "--text", "No minors.")
}

func TestDocuments_OfABreachAreFitToSend(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.recordBreach()
		postmortem := in.printed("postmortems", "export", "i-1")
		summary := in.printed("postmortems", "export", "i-1", "--summary")
		readiness := in.printed("plan", "report")
		board := in.printed("plan", "report", "--board")

		readinessOpening, _, _ := strings.Cut(readiness, "## Records of the problems")
		_, firstPage, _ := strings.Cut(postmortem, "## Impact")
		firstPage, _, _ = strings.Cut(firstPage, "## Key events")
		for _, text := range []string{firstPage, summary} {
			in.says(text, "involved a personal data breach", "may also have involved a cybersecurity breach", "under the GDPR is overdue",
				"a change that we made", "We blocked", "Separate the caches")
		}
		for _, text := range []string{readinessOpening, board} {
			in.says(text, "personal data breach", "under the GDPR is overdue", "has leaked", "Example Court cannot be", "is not resolved yet", "no gateway or API key serves it")
		}
		in.says(board, "the number of incidents rose from 0 to 1")

		// The full postmortem and the readiness report cite records and name who was responsible, but no end user.
		for _, text := range []string{firstPage, summary, readinessOpening, board} {
			if found := mention.FindInternal(text, breachedUser, "lead-1"); len(found) > 0 {
				t.Errorf("%q in:\n%s", found, text)
			}
		}
		for _, text := range []string{postmortem, readiness} {
			if slices.Contains(mention.FindInternal(text, breachedUser), breachedUser) {
				t.Errorf("the end user is named in:\n%s", text)
			}
		}
		public := in.printed("plan", "report", "--public")
		if found := mention.FindInternal(public, breachedUser, "lead-1", "GDPR", "leaked", "Example Court", "breach"); len(found) > 0 {
			t.Errorf("%q in:\n%s", found, public)
		}
		in.says(public, "problems that this summary leaves out")
		in.refuses("GET", "/plan/report?board=true&public=true", "", "confidential")
		in.refuses("GET", "/after-actions/i-1/export?summary=true&format=json", "", "markdown or html")
	})
}

func TestReadinessReport_KeepsAComebackAfterTheNextCommand(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		command := func(desired api.ActuatorState) {
			in.writes(core.Draft{Kind: actuator.TypeCommanded, Body: actuator.Commanded{Name: "lab", Desired: desired, Reason: "r"}})
		}
		command(api.ActuatorDisabled)
		var report api.ReadinessReport
		in.command(in.a.OperatorToken, "GET", "/plan/report?format=json", "", &report)
		actuators := report.Sections[slices.IndexFunc(report.Sections, func(s api.ReadinessSection) bool { return s.Title == "Actuators" })]
		in.writes(core.Draft{Kind: actuator.TypeDrifted, Body: actuator.Progress{Name: "lab", Command: actuators.Rows[0].Entries[0], State: api.ActuatorEnabled}})
		in.says(in.printed("plan", "report", "--board"), "came back once", "not confirmed to be off again")
		command(api.ActuatorEnabled)
		in.says(in.printed("plan", "report"), "came back once without a command", "but the target came back once")
	})
}
