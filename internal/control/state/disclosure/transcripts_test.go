package disclosure

import (
	"testing"
	"time"

	"andon/ledger"
)

func TestGrantTranscripts_CoversACaseFor24Hours(t *testing.T) {
	t.Parallel()
	var log Log
	granted := time.Unix(1_800_000_000, 0)
	apply, err := log.GrantTranscripts(ledger.Entry{At: granted}, TranscriptsGranted{For: "o-1", Case: "t-1"})
	if err != nil {
		t.Fatal(err)
	}
	apply()
	end := granted.Add(24 * time.Hour)
	if !log.MayUseTranscripts("o-1", "t-1", end.Add(-time.Second)) || log.MayUseTranscripts("o-1", "t-1", end) {
		t.Error("the approval does not last exactly 24 hours")
	}
	if log.MayUseTranscripts("o-1", "", granted) {
		t.Error("the approval covers every use without an incident")
	}
}
