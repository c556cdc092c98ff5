package audit

import (
	"testing"
	"time"

	"andon/internal/control/state"
)

func TestAlarmDraft_NotRepeatedAfterUpgrade(t *testing.T) {
	now := time.Now()
	had := []state.AlarmRecord{{Gateway: "gw-1", Detail: "it has seen another history of 7 entries", At: now}}
	for text, want := range map[string]int{
		"the gateway has seen another history of 7 entries": 0,
		"the gateway has seen another history of 8 entries": 1,
	} {
		if got := (&witnessReport{split: text}).alarmDraft("gw-1", had, now); len(got) != want {
			t.Errorf("%q: %d entries, want %d", text, len(got), want)
		}
	}
}
