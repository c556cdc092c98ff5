package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/app/running"
	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

func TestABackupInTheWrongPlaceGetsAHint(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f, dir := newFake(t), t.TempDir()
		f.run(t, "restore", "b1.tar").wantGolden(t, 2)
		file := filepath.Join(dir, "b1.tar.gz")
		if err := os.WriteFile(file, []byte("\x1f\x8b\x08\x00"), 0o600); err != nil {
			t.Fatal(err)
		}
		f.run(t, "backups", "restore", file, "--data", filepath.Join(dir, "data")).want(t, 1, "gunzip")
	})
}

// After a restore, no drop is advised that an open request would refuse, and the alarm of a
// gateway names the restore.
func TestAdviceAfterARestoreFitsTheRestore(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /corrections", 200, `{"corrections":[]}`).
			on("GET /points", 200, `{"revision":0,"points":[{"name":"gw-1","state":"refused","error":"two histories","split_view":"two histories"}]}`).
			on("GET /recovered", 200, `{"restored_at":"2026-11-20T11:00:00Z","recovered":[{"kind":"correction","id":"c-2","ended":true,"approval":"a-1"}]}`)
		for _, verb := range []string{"status", "backups adopt"} {
			if r := f.run(t, strings.Fields(verb)...); strings.Contains(r.out, "drop c-2") || !strings.Contains(r.out, "a-1") {
				t.Errorf("%s: %s", verb, r.out)
			}
		}
		f.run(t, "status").wantGolden(t, 0)
	})
}

func TestAReloadThatNeedsARestartDoesNotDenyTheChange(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	c := command{&term.Command{Stdout: &out}}
	c.printReloaded("andon", running.Reloaded{Restart: []string{"gateway.surface"}})
	if strings.Contains(out.String(), "No setting has changed") || !strings.Contains(out.String(), "gateway.surface") {
		t.Error(out.String())
	}
}

func TestReload_MentionsTLSOnlyWithCertificates(t *testing.T) {
	t.Parallel()
	for count := range 2 {
		var out strings.Builder
		c := command{&term.Command{Stdout: &out}}
		c.printReloaded("andon", running.Reloaded{Certificates: count})
		if strings.Count(out.String(), "TLS") != count {
			t.Errorf("with %d certificates: %s", count, &out)
		}
	}
}
