package recovery

import (
	"strings"
	"testing"
)

func TestTheReasonOfARequestIsNotTheApprovers(t *testing.T) {
	for _, e := range []Event{{Type: TypeAgreed}, {Type: TypePassed, Cause: ByOperator}, {Type: TypeDone, Cause: ByOperator}} {
		if e.Reason = "fixed"; !strings.HasSuffix(e.Says(), "the requester's reason: fixed") {
			t.Error(e.Says())
		}
	}
}
