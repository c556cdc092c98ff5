package console

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
)

func newIncidentAnswers() answers {
	row := api.IncidentRow{ID: "i-7", Title: "Wrong doses", Severity: "SEV-1", Status: incident.StatusOpen, OpenedAt: night.Add(-time.Minute)}
	return answers{"/overview": silentFleet(), "/incidents/i-7": api.Incident{IncidentRow: row}, "/incidents/i-7/timeline": "{}",
		"/decisions": "{}", "/runs": "{}", "/playbooks": "{}", "/evaluations": "{}", "/notices": "{}", "/approvals": "{}"}
}

func TestIncidentSummary_FiguresLabelMissingData(t *testing.T) {
	a := newIncidentAnswers()
	says(t, a.page(t, "/incidents/i-7"), "Requests served – No traffic data", "Requests refused – No correction applied")
	in := a["/incidents/i-7"].(api.Incident)
	in.Affected = &api.Served{From: night.Add(-time.Minute), Requests: 27, Restricted: &api.RestrictedRequests{Refused: 2, Moved: 3}}
	a["/incidents/i-7"] = in
	says(t, a.page(t, "/incidents/i-7"), "Requests served 27 Matching, since 03:13", "Requests refused 2 3 more moved or changed")
	in.Affected.IsIncomplete = true
	in.Affected.Restricted.IsIncomplete = true
	says(t, a.page(t, "/incidents/i-7"), "Requests served At least 27", "Requests refused 2+ Incomplete data")
}

func TestIncidentSummary_SwitchAddsAuditEntries(t *testing.T) {
	a := newIncidentAnswers()
	a["/incidents/i-7/timeline"] = api.TimelinePage{Entries: []api.TimelineEntry{
		{Seq: 1, Type: "evidence.sealed", Text: "Sealed e-1"}, {Seq: 2, Type: "restoration.breached", Text: "Stage 1 failed"}}}
	page := a.page(t, "/incidents/i-7")
	if says(t, page, "Stage 1 failed"); strings.Contains(page, "Sealed e-1") {
		t.Error("routine entries are among the key events")
	}
	says(t, a.page(t, "/incidents/i-7?log=full"), "Stage 1 failed", "Sealed e-1")
}

func TestIncidentSummary_KeyEventsAreSimplified(t *testing.T) {
	a, stamp, sum := newIncidentAnswers(), night.Format(time.RFC3339), strings.Repeat("a", 64)
	a["/incidents/i-7/timeline"] = api.TimelinePage{Entries: []api.TimelineEntry{
		{Seq: 1, Type: "decision.opened", Actor: "lead-1", Text: "opened decision d-1, due by " + stamp},
		{Seq: 2, Type: "incident.attached", Text: "attached a.txt (text/plain, 3 bytes, sha256 " + sum + "): logs"},
		{Seq: 3, Type: "incident.note", Text: "Deployed at " + stamp},
		{Seq: 4, Type: "run.started", Actor: "lead-2", Text: "run r-1 started"}}}
	in := a["/incidents/i-7"].(api.Incident)
	in.Attachments = []api.Attachment{{Name: "a.txt", Entry: 2}}
	a["/incidents/i-7"], a["/operators"] = in, "{}"
	if strings.Contains(a.page(t, "/incidents/i-7"), sum) {
		t.Error("a key event shows a checksum")
	}
	says(t, a.page(t, "/incidents/i-7"), "lead-1 opened decision d-1, due by 03:14", "Attached a.txt", "Deployed at "+stamp, "By lead-2")
	says(t, a.page(t, "/incidents/i-7?log=full"), "due by "+stamp, sum)
}
