//go:build slow

package main

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// TestOlderRelease runs each earlier release together with today's program. An old gateway must enforce every
// correction of a newer control plane at least as strictly, a new gateway must enforce those of an old control
// plane, and today's program must open the data of an old one. Scripts find the released program in OLDER.
func TestOlderRelease(t *testing.T) {
	for _, release := range []struct{ commit, scripts string }{
		{"4d5ee7b", "testdata/older"},
		{"f3384aa4", "testdata/older/f3384aa4"},
	} {
		t.Run(release.commit, func(t *testing.T) {
			older := buildReleased(t, release.commit)
			p := scripts(release.scripts)
			setup := p.Setup
			p.Setup = func(e *testscript.Env) error {
				e.Setenv("OLDER", older)
				return setup(e)
			}
			p.Cmds["await-quiet"] = cmdAwaitQuiet
			p.Cmds["save-responses"] = cmdSaveResponses
			p.Cmds["same-responses"] = cmdSameResponses
			testscript.Run(t, p)
		})
	}
}

// buildReleased builds the program of a commit from this repository's history, which takes up to a minute.
// If a variable such as ANDON_RELEASED_4d5ee7b names a built program, it uses that.
func buildReleased(t *testing.T, released string) string {
	if program := os.Getenv("ANDON_RELEASED_" + released); program != "" {
		return program
	}
	if exec.Command("git", "cat-file", "-e", released+"^{commit}").Run() != nil {
		t.Skip("this clone lacks commit " + released + "; fetch the whole history to run programs of that release")
	}
	dir := t.TempDir()
	archive := exec.Command("git", "archive", "--format=tar", released)
	archive.Dir = filepath.Join("..", "..") // git archives the folder in which it runs
	unpack := exec.Command("tar", "-x", "-C", dir)
	out, err := archive.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	unpack.Stdin = out
	if err := archive.Start(); err != nil {
		t.Fatal(err)
	}
	if msg, err := unpack.CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v: %s", released, err, msg)
	}
	_, _ = io.Copy(io.Discard, out)
	if err := archive.Wait(); err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(dir, "andon-older")
	// Without optimization, the program's own packages compile in half the time.
	build := exec.Command("go", "build", "-buildvcs=false", "-gcflags=andon/...=-N -l", "-ldflags=-s -w", "-o", program, "./cmd/andon")
	build.Dir = dir
	if msg, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v: %s", released, err, msg)
	}
	return program
}
