package follow

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestCrashes_OnlyStartsWithoutAShutdownCount(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		cfg := Config{Data: t.TempDir()}
		startExpecting := func(want int) *Agent {
			t.Helper()
			a := &Agent{cfg: cfg, log: slog.New(slog.DiscardHandler)}
			a.markRunning()
			if got := a.countCrashes(); got != want {
				t.Errorf("the gateway reports %d crashes, want %d", got, want)
			}
			return a
		}
		startExpecting(0).markStopped()
		startExpecting(0)
		startExpecting(1)
		(&Agent{cfg: cfg}).markStopped() // A second process has failed to start.
		running := startExpecting(2)
		time.Sleep(order.CrashWindow)
		if got := running.countCrashes(); got != 0 {
			t.Errorf("%d old crashes still count", got)
		}
		startExpecting(1).markStopped()
		if err := os.WriteFile(filepath.Join(cfg.Data, crashesFile), []byte(`["20`), 0o600); err != nil {
			t.Fatal(err)
		}
		startExpecting(1)
	})
}
