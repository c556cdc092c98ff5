package console

import (
	"slices"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
)

func TestTimeToContain_EndsAtTheRecordedTime(t *testing.T) {
	t.Parallel()
	signal := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	contained := incident.TimeSet{Value: signal.Add(15 * time.Second), At: signal.Add(45 * time.Second), Auto: true}
	var d incidentData
	d.Status = incident.StatusContained
	d.FirstSignal = signal
	d.OpenedAt = signal.Add(5 * time.Second)
	d.Times = []incident.TimeHeld{{Name: "contained_at", History: []incident.TimeSet{contained}}}
	if figure := d.measureContainment(); figure.Value != "15 s" || figure.Note != "From the first signal" {
		t.Errorf("the figure is %+v", figure)
	}
	d.Times[0].History[0].Value = signal
	if figure := d.measureContainment(); figure.Value != "< 1 s" {
		t.Errorf("within one second, the figure is %+v", figure)
	}
}

func TestRestoreStep_IsDoneOnceResolvedAlthoughACorrectionStays(t *testing.T) {
	t.Parallel()
	var d incidentData
	d.Corrections = []api.IncidentCorrection{{ID: "c-1"}, {ID: "c-2"}}
	d.Corrections[0].Status.Lifted = true
	for status, want := range map[incident.Status]bool{incident.StatusContained: false, incident.StatusResolved: true} {
		d.Status = status
		isDone := func(s nextStep) bool { return s.Title == stepRestore && s.Done }
		if got := slices.ContainsFunc(d.listMilestones(), isDone); got != want {
			t.Errorf("while the incident is %s, the step is done: %t", status, got)
		}
	}
}
