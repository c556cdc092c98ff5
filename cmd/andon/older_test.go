//go:build slow

package main

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/releases"
)

// TestOlderRelease runs each earlier release together with today's program. An old gateway must enforce every
// correction of a newer control plane at least as strictly, a new gateway must enforce those of an old control
// plane, and today's program must open the data of an old one. Scripts find the released program in OLDER,
// and control.store in STORE.
func TestOlderRelease(t *testing.T) {
	for i, release := range releases.All {
		t.Run(release.Commit, func(t *testing.T) {
			older := buildReleased(t, release.Commit)
			dir := "testdata/older"
			if i > 0 {
				dir += "/" + release.Commit
			}
			testscript.Run(t, olderScripts(dir, "OLDER="+older, "STORE=sqlite", "STORE_KEY="))
			if !release.PostgreSQL {
				return
			}
			t.Run("PostgreSQL", func(t *testing.T) {
				t.Parallel()
				p := olderScripts("", "OLDER="+older, "STORE="+pgtest.URL(t), "STORE_KEY="+pgtest.Key)
				p.Files = []string{dir + "/data.txtar"}
				testscript.Run(t, p)
			})
		})
	}
}

// olderScripts returns the parameters for the scripts of a release. Each variable has the form NAME=VALUE.
func olderScripts(dir string, variables ...string) testscript.Params {
	p := scripts(dir)
	setup := p.Setup
	p.Setup = func(e *testscript.Env) error {
		e.Vars = append(e.Vars, variables...)
		return setup(e)
	}
	p.Cmds["await-quiet"] = cmdAwaitQuiet
	p.Cmds["save-responses"] = cmdSaveResponses
	p.Cmds["same-responses"] = cmdSameResponses
	p.Cmds["decide-held"] = cmdDecideHeld
	p.Cmds["users"] = cmdUsers
	p.Cmds["find"] = cmdFind
	p.Cmds["reviewer"] = cmdReviewer
	p.Cmds["check-tool"] = cmdCheckTool
	p.Cmds["aliasing"] = cmdAliasing
	p.Cmds["call-often"] = cmdCallOften
	p.Cmds["follow-doubt"] = cmdFollowDoubt
	return p
}

// buildReleased builds the program of a commit from this repository's history, as a release is built.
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
	build := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", program, "./cmd/andon")
	build.Dir = dir
	build.Env = append(build.Environ(), "CGO_ENABLED=0")
	if msg, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v: %s", released, err, msg)
	}
	return program
}
