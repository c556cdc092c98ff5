package backup

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/cli/term"
)

func TestUnwritable(t *testing.T) {
	if err := unwritable("/x", &os.PathError{Op: "open", Path: "/x/y", Err: os.ErrPermission}); errors.Is(err, os.ErrPermission) || err.Error() != "you do not have permission to write the backup to /x" {
		t.Error(err)
	}
}

func TestErrorsOfABackupNameAFix(t *testing.T) {
	top := t.TempDir()
	data := filepath.Join(top, "data")
	if err := errors.Join(os.Mkdir(data, 0o700), os.WriteFile(filepath.Join(data, "ledger.db"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	_, tooHigh := (&backupWriter{dir: top}).write(t.Context(), "b.tar", false)
	for want, err := range map[string]error{"try: andon backups create b.tar --data " + data: tooHigh, "hint: Choose a folder that you can write to": unwritable("/x", os.ErrPermission)} {
		var out strings.Builder
		c := &term.Command{}
		c.Stdout, c.Stderr = &out, &out
		c.Lookup = func(string) (string, bool) { return "", false }
		if c.Report(err); !strings.Contains(out.String(), want) {
			t.Errorf("no %q in %q", want, out.String())
		}
	}
}

// The gateway folders come from the old data folder with the newest orders of each gateway, or from
// the one that is named.
func TestNewestGateways(t *testing.T) {
	dir, taken := filepath.Join(t.TempDir(), "data"), time.Now().Add(-time.Hour)
	put := func(data, gateway string, at time.Time) {
		t.Helper()
		name := filepath.Join(data, "gateway", gateway, "state.json")
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(name, at, at); err != nil {
			t.Fatal(err)
		}
	}
	if got := movedAside(dir); got != dir+".old" {
		t.Error(got)
	}
	m := &backupInfo{TakenAt: taken, keys: map[string][]byte{"order.key": []byte("ours")}}
	put(dir+".old", "gw-1", taken.Add(time.Minute))
	put(dir+".old-2", "gw-1", taken.Add(time.Hour))
	put(dir+".old-2", "gw-2", taken.Add(-time.Minute)) // the backup has it as new
	put(dir+".old-3", "gw-1", taken.Add(-time.Hour))
	put(dir+"-before/data", "gw-3", taken.Add(time.Minute)) // was moved to a name that was there
	put(dir+"-test", "gw-1", taken.Add(2*time.Hour))
	if err := os.WriteFile(filepath.Join(dir+"-test", "order.key"), []byte("theirs"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := movedAside(dir); got != dir+".old-4" {
		t.Error(got)
	}
	if old, err := newestGateways(dir, "", m); err != nil || old.sources() != "gw-1 from "+dir+".old-2; gw-3 from "+dir+"-before/data" ||
		!slices.Equal(old.passed, []string{dir + ".old"}) || !slices.Equal(old.others, []string{dir + "-test"}) {
		t.Errorf("%+v %v", old, err)
	}
	if old, err := newestGateways(dir, dir+".old-3", m); err != nil || old.sources() != "gw-1 from "+dir+".old-3" {
		t.Errorf("%+v %v", old, err)
	}
	if _, err := newestGateways(dir, t.TempDir(), m); term.ExitCode(err) != term.ExitUsage {
		t.Error("a folder without gateways:", err)
	}
}
