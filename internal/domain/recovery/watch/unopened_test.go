package watch

import (
	"slices"
	"testing"

	"andon/internal/domain/recovery"
)

func TestUnopened_TheSoakTimeStartsWhenEveryGatewayHasOpenedTheStage(t *testing.T) {
	w := begin(t, goodPass, goodBreach)
	report := w.report(&w.Gateways[1])
	report.Waiting = new(true)
	w.seconds(40)
	w.is(recovery.Running, 1)
	if w.found.Soaked != 0 {
		t.Errorf("the stage has soaked for %v", w.found.Soaked)
	}
	report.Waiting = new(false)
	w.seconds(10)
	w.is(recovery.Running, 1)
	w.seconds(1)
	w.is(recovery.Running, 2)
}

func TestUnopened_NamesAGatewayBetweenItsHeartbeatsUntilItIsDisconnected(t *testing.T) {
	w := begin(t, goodPass, goodBreach)
	w.report(&w.Gateways[1]).Waiting = new(true)
	w.seconds(1)
	w.silent["gw-2"] = true
	w.seconds(4)
	if !slices.Equal(w.found.Unopened, []string{"gw-2"}) {
		t.Errorf("between two heartbeats, the stage waits for %q", w.found.Unopened)
	}
	w.Gateways[1].Trouble = "is disconnected"
	w.seconds(1)
	if w.found.Unopened != nil {
		t.Errorf("the stage waits for %q to open it, and not to reconnect", w.found.Unopened)
	}
}

func TestUnopened_ARateAtOtherGatewaysStillBreaches(t *testing.T) {
	w := begin(t, goodPass, goodBreach)
	w.report(&w.Gateways[1]).Waiting = new(true)
	w.report(&w.Gateways[0]).Errors = 200
	w.seconds(1)
	w.is(recovery.Tightened, 0, recovery.ByBreach)
}
