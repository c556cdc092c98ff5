package console

import (
	"testing"
	"time"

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
}
