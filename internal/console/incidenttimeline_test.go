package console

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
)

func TestTimeline_ShowsActuatorsFilingsAndPeers(t *testing.T) {
	isKeyEvent := map[string]bool{
		"actuator.commanded": true, "actuator.confirmed": true, "actuator.drifted": true, "actuator.overdue": true, "actuator.saved": false,
		"filing.decided": true, "filing.approved": true, "filing.sent": true, "filing.written": false,
		"peer.sent": true, "peer.revoked": true, "peer.stored": false,
	}
	var log api.TimelinePage
	for kind := range isKeyEvent {
		log.Entries = append(log.Entries, api.TimelineEntry{Seq: uint64(len(log.Entries)), At: night, Type: kind, Text: "an entry of type " + kind})
	}
	row := api.IncidentRow{ID: "i-7", Title: "Names leak", Severity: "SEV-2", Status: incident.StatusOpen, OpenedAt: night}
	a := answers{"/overview": silentFleet(), "/incidents/i-7": api.Incident{IncidentRow: row}, "/incidents/i-7/timeline": log, "/decisions": api.DecisionList{},
		"/evidence": api.EvidenceList{}, "/runs": api.RunList{}, "/playbooks": api.PlaybookList{}, "/evaluations": api.EvaluationList{}, "/notices": api.NoticeList{},
		"/operators": api.OperatorList{}, "/approvals": api.ApprovalList{}}
	page := a.markup(t, "/incidents/i-7")
	for kind, want := range isKeyEvent {
		if strings.Contains(page, "entry of type "+kind) != want {
			t.Errorf("the timeline shows %s: got %t, want %t", kind, !want, want)
		}
	}
}
