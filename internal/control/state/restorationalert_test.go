package state

import (
	"strings"
	"testing"

	"andon/internal/domain/recovery"
)

func TestRestorationAlert_SaysWhetherAnOperatorMustAct(t *testing.T) {
	t.Parallel()
	for cause, mustAct := range map[string]bool{recovery.NoData: false, recovery.Inconclusive: false, recovery.ByUnmet: false, recovery.Failing: true, recovery.CountsMissing: true} {
		text := makeRestorationAlert(&recovery.Event{Type: recovery.TypePaused, ID: "rs-1", Cause: cause, Reason: "a secret"}).Text
		if !strings.HasPrefix(text, "Restoration rs-1 was paused: ") || strings.Contains(text, "an operator must") != mustAct || strings.Contains(text, "secret") {
			t.Errorf("%s: %s", cause, text)
		}
	}
}
