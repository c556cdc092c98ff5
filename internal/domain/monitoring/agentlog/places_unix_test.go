//go:build unix

package agentlog

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestScan_SkipsPipesDevicesAndCycles(t *testing.T) {
	t.Parallel()
	folder := writeLogs(t, map[string]string{"log.jsonl": claudeCall("s1", "", destroy)})
	in := func(name string) string { return filepath.Join(folder, name) }
	err := errors.Join(
		syscall.Mkfifo(in("pipe.jsonl"), 0o600),
		os.Symlink(os.DevNull, in("device.jsonl")),
		os.Symlink(".", in("cycle")),
		os.Symlink("self.jsonl", in("self.jsonl")),
		os.Symlink("log.jsonl", in("same.jsonl")),
	)
	if err != nil {
		t.Fatal(err)
	}
	report := scanPlaces(t, Place{Path: folder}, Place{Path: in("pipe.jsonl")}, Place{Path: in("cycle")})
	expectReport(t, report, 1, 1, 4, "cloud")
	if _, err := openRegular(in("pipe.jsonl")); err == nil {
		t.Error("a pipe was opened")
	}
}
