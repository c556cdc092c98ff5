package control

import (
	"strings"
	"testing"

	"andon/internal/control/entry"
	"andon/internal/lib/testx/bubble"
)

func TestEvidence_FailureIsInTheLedger(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := takingWorld(t)
		w.open(`{"title":"odd answers"}`)
		mend := w.breakDisk()
		w.do("POST", apiRoot+"/evidence", `{"incident":"i-1","reason":"before the fix"}`, nil)
		w.create(strings.Replace(stopLarge, `"reason"`, `"incident":"i-1","reason"`, 1))
		w.eventually(func() bool { return len(w.entriesOf(entry.TypeEvidenceFailed)) == 2 })
		if w.c.evidence.TakeNext(t.Context(), w.c.evidence.NextDue(nil)) {
			t.Fatal("the retry succeeded with a broken disk")
		}
		mend()
		w.restart()
		w.eventually(func() bool { return len(w.entriesOf(entry.TypeEvidenceSealed)) == 1 })
		told := jsonText(w.timeline("i-1", ""))
		if strings.Count(told, "FAILED") != 2 || !strings.Contains(told, "before the fix") || !strings.Contains(told, "could not be written to disk") {
			t.Error(told)
		}
	})
}
