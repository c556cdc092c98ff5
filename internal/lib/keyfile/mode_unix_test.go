//go:build unix

package keyfile_test

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/lib/keyfile"
)

// This test is not parallel, because it replaces the logger of the process.
func TestReadPrivate_WarnsOnceAboutTheGroup(t *testing.T) {
	var log bytes.Buffer
	defer keyfile.Log.Store(keyfile.Log.Swap(slog.New(slog.NewTextHandler(&log, nil))))
	for _, tc := range []struct {
		folder, file os.FileMode
		warnings     int
	}{
		{0o755, 0o640, 1},
		{0o770, 0o660, 1},
		{0o770 | os.ModeSetgid, 0o640, 1},
		{0o770 | os.ModeSetgid, 0o660, 0},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, "key")
		if err := errors.Join(os.Chown(dir, -1, os.Getegid()), os.Chmod(dir, tc.folder), os.WriteFile(path, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if err := errors.Join(os.Chmod(path, tc.file), keyfile.CheckPrivate(path)); err != nil {
				t.Fatal(err)
			}
		}
		info, err := os.Stat(path)
		if err != nil || info.Mode() != 0o600 || strings.Count(log.String(), path) != tc.warnings {
			t.Errorf("%+v: %v, %v, log: %s", tc, info, err, &log)
		}
	}
}
