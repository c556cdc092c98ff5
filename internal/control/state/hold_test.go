package state

import (
	"fmt"
	"testing"

	"andon/internal/control/entry"
	"andon/internal/lib/golden"
	"andon/ledger"
	"andon/order"
)

func TestHoldEnd_Wording(t *testing.T) {
	for _, body := range []entry.HoldEndedBody{
		{Outcome: order.HoldAllowed},
		{Outcome: order.HoldRejected},
		{Outcome: order.HoldTimedOut, ClosesAlert: true},
		{Outcome: order.HoldEscaped},
	} {
		body.Gateway = "gw-1"
		body.RequestID = "r-1"
		body.Correction = "c-1"
		text := describeHoldEnd(body)
		for _, alert := range makeHoldEndAlerts(nil, ledger.Entry{}, body) {
			text += fmt.Sprintf("\n%s (over: %t): %s", alert.Event, alert.Over, alert.Text)
		}
		golden.Record(t, body.Outcome, text)
	}
}
