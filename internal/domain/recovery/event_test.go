package recovery_test

import (
	"strings"
	"testing"

	"andon/internal/domain/recovery"
)

func TestTheReasonOfARequestIsNotTheApprovers(t *testing.T) {
	for _, e := range []recovery.Event{{Type: recovery.TypeAgreed}, {Type: recovery.TypePassed, Cause: recovery.ByOperator}, {Type: recovery.TypeDone, Cause: recovery.ByOperator}} {
		if e.Reason = "fixed"; !strings.HasSuffix(e.Says(), "the requester's reason: fixed") {
			t.Error(e.Says())
		}
	}
}
