package review

import (
	"context"
	"log/slog"
	"testing"
)

func TestPast_SurvivesARestartWithoutAControlPlane(t *testing.T) {
	folder := t.TempDir()
	before := OpenPast("gw-1", folder, slog.Default())
	before.Add(17)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	before.Run(ended, nil)
	if before.Has(17) {
		t.Error("a process takes its own session for an earlier one")
	}
	after := OpenPast("gw-1", folder, slog.Default())
	if !after.Has(17) || after.Has(18) {
		t.Errorf("after a restart, the sessions are %v", after.own)
	}
}
