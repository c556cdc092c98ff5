//go:build slow

package main

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"andon/test/bench/soak"
)

// TestSoak runs one round of each load of make soak, except Envoy's. That is too short to judge growth.
func TestSoak(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the soak test reads /proc")
	}
	t.Parallel()
	out := t.TempDir()
	if err := soak.Run(t.Context(), soak.Options{Program: "andon", Out: out, For: 50 * time.Millisecond, WarmUp: time.Minute, Print: t.Output()}); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"samples.csv", "chart.svg", "table.md", "control-heap-late.pprof", "gw-2-goroutine-late.pprof"} {
		if info, err := os.Stat(filepath.Join(out, name)); err != nil || info.Size() == 0 {
			t.Errorf("%s is missing or empty: %v", name, err)
		}
	}
}
