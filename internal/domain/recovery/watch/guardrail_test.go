package watch

import (
	"testing"

	"andon/internal/domain/recovery"
)

func TestGuardrail_PassesNoGateOnTheProvidersErrors(t *testing.T) {
	t.Parallel()
	for _, gate := range []string{"error_rate < 0.05", "errors == 0", "p95_ms < 1000.0"} {
		w := begin(t, gate, goodBreach)
		w.calls.Latency.Count(0)
		w.Guardrails = []string{"gw-2"}
		w.seconds(20)
		w.is(recovery.Running, 1)

		w.Guardrails = nil
		w.seconds(2)
		w.is(recovery.Running, 2)
	}
}

func TestGuardrail_PassesOtherGates(t *testing.T) {
	t.Parallel()
	w := begin(t, "finds == 0", goodBreach)
	w.Guardrails = []string{"gw-2"}
	w.seconds(12)
	w.is(recovery.Running, 2)
}

func TestGuardrail_KnownErrorsStillBreach(t *testing.T) {
	t.Parallel()
	w := begin(t, "finds == 0", "errors >= 5 && error_rate > 0.2")
	w.Guardrails = []string{"gw-2"}
	w.calls.Errors = 10
	w.seconds(5)
	w.is(recovery.Tightened, 0, recovery.ByBreach)
}
