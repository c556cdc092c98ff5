package console

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"andon/api"
)

func TestTranscript_IsReadOnlyByItsFormAndStaysText(t *testing.T) {
	const hostile = "<a href=\"https://globex.example\">here</a>\x1b[2J\u202e"
	a := answers{
		"/overview":  api.Overview{},
		"/incidents": api.IncidentList{Incidents: []api.IncidentRow{{ID: "i-1", Title: "Deleted bucket"}}},
		"/agents/x":  api.AgentTree{Sessions: []api.Agent{{ID: "x"}}, Recorded: true},
		"/transcripts/read": api.Transcript{
			Steps: []api.TranscriptStep{
				{Session: "x", Kind: "user", Text: "the prompt " + hostile},
				{Session: "x", Kind: "tool_call", Tool: hostile, Text: "the call", Rules: &[]string{"DROP TABLE"}, Times: 2},
				{Session: "x", Kind: "tool_call", Tool: hostile, Text: "the call", Repeated: true},
				{Session: hostile, Kind: "tool_result", Text: strings.Repeat("r", maxShownStepBytes+7)},
			},
			Missing: []api.MissingRecord{{Gateway: "gw-2", Why: "the gateway did not respond"}},
		},
	}
	form := a.page(t, "/agents/x?incident=i-1&reason=why")
	says(t, form, "Show the transcript", "i-1: Deleted bucket")
	if strings.Contains(form, "the prompt") {
		t.Error("a link has read the transcript")
	}

	console, err := New(Config{API: a, Now: func() time.Time { return night }, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/agents/x", strings.NewReader("incident=i-1&reason=why"))
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Sec-Fetch-Site", "same-origin")
	response := httptest.NewRecorder()
	console.ServeHTTP(response, request)
	page := response.Body.String()
	says(t, page, "gap at gateway gw-2", "the last 7 bytes", `\x1b[2J\u202e`, "<details><summary>")
	says(t, page, "Called DROP TABLE", "The same call, 2 times", "folds 1 exact repeat")
	if strings.Count(page, ">the call<") != 1 {
		t.Error("the repeated call is not folded")
	}
	if strings.Contains(page, `<a href="https://globex`) || strings.ContainsAny(page, "\x1b\u202e") || response.Header().Get("Cache-Control") != "no-store" {
		t.Errorf("the transcript has markup, or can be cached: %v", response.Header())
	}
	if strings.Index(page, "the call") > strings.Index(page, "the prompt") {
		t.Error("the tool calls do not come first")
	}
}

func TestTranscript_PreselectsOnlyTheSessionsIncident(t *testing.T) {
	incidents := []api.IncidentRow{{ID: "i-3"}, {ID: "i-2"}, {ID: "i-1"}}
	incidents[1].Subject.Sessions = []string{"named"}
	var stop api.Correction
	stop.Incident = "i-1"
	stop.Scope.Sessions = []string{"stopped"}
	a := answers{
		"/whoami":          api.Operator{ID: "op-1", Name: "ann", Role: "commander", Roles: []string{"commander"}},
		"/overview":        api.Overview{},
		"/incidents":       api.IncidentList{Incidents: incidents},
		"/corrections/c-1": stop,
		"/agents/other":    api.AgentTree{Sessions: []api.Agent{{ID: "other"}}, Recorded: true},
		"/agents/named":    api.AgentTree{Sessions: []api.Agent{{ID: "named"}}, Recorded: true},
		"/agents/stopped":  api.AgentTree{Sessions: []api.Agent{{ID: "stopped", Corrections: []string{"c-1"}}}, Recorded: true},
	}
	console, err := New(Config{API: a, Now: func() time.Time { return night }, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	readHTML := func(session string) string {
		response := httptest.NewRecorder()
		console.ServeHTTP(response, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/agents/"+session, nil))
		return response.Body.String()
	}
	for session, want := range map[string]string{"named": "i-2", "stopped": "i-1"} {
		if !strings.Contains(readHTML(session), `value="`+want+`" selected`) {
			t.Errorf("the form of session %s does not preselect %s", session, want)
		}
	}
	if page := readHTML("other"); strings.Contains(page, `" selected`) || !strings.Contains(page, "Choose an incident") {
		t.Error("the form preselects an unrelated incident")
	}
}
