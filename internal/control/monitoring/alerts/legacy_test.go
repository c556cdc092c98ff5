package alerts

import (
	"testing"
	"time"

	"andon/internal/control/state"
)

func TestLegacyAlarms_CountAsAlreadyRaised(t *testing.T) {
	t.Parallel()
	const (
		stored = "a legal order is due, and no correction carries it out, order lo-1"
		fresh  = "a legal order is due, but no correction enforces it, order "
	)
	s, at := new(state.State), time.Now()
	s.Alert.Raised = map[string]time.Time{stored: at}
	if got := translateLegacyAlarms(s).Alert.Raised; !got[fresh+"lo-1"].Equal(at) || !got[fresh+"lo-2"].IsZero() {
		t.Errorf("raised = %v, want the alarm for lo-1 only", got)
	}
	if len(s.Alert.Raised) != 1 {
		t.Errorf("the state was changed: %v", s.Alert.Raised)
	}
	later := at.Add(time.Minute)
	s.Alert.Raised[fresh+"lo-1"] = later
	if got := translateLegacyAlarms(s).Alert.Raised[fresh+"lo-1"]; !got.Equal(later) {
		t.Errorf("raised at %v, want the later time %v", got, later)
	}
}
