package main

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// build is the Andon of one commit. Only what is measured comes from it: load generator, providers and
// other proxies are always this program's.
type build struct {
	name     string
	source   string            // the folder of its module
	roles    string            // its benchmark program, which runs its gateways and control planes
	programs map[string]string // what compile made of each package that a row needs
	record   *record           // made when the first row needs it
}

// packageDir returns the folder of a package in this build's source, relative to its root. In the
// releases up to f3384aa4, the packages below internal and test are at the root.
func (b *build) packageDir(pkg string) string {
	if _, err := os.Stat(filepath.Join(b.source, pkg)); err != nil {
		for _, group := range []string{"internal/lib/", "internal/", "test/"} {
			pkg = strings.TrimPrefix(pkg, group)
		}
	}
	return "./" + pkg
}

// compile builds the programs that rows need, so that no compiler runs between measurements.
func (b *bench) compile(with *build, chosen []row) error {
	with.programs = map[string]string{}
	for _, r := range chosen {
		if r.needs == "" || with.programs[r.needs] != "" {
			continue
		}
		fmt.Fprintf(os.Stderr, "compiling %s of %s\n", r.needs, with.name)
		program := filepath.Join(b.dir, fmt.Sprintf("%s-%d", filepath.Base(r.needs), b.count.Add(1)))
		args := []string{"test", "-c"}
		if r.needs == programPackage {
			args = []string{"build"}
			if b.profile != "" {
				overlay, err := b.profilingOverlay()
				if err != nil {
					return fmt.Errorf("compile %s: %w", r.needs, err)
				}
				args = append(args, "-overlay", overlay)
			}
		}
		if out, err := b.output(with.source, "go", append(args, "-o", program, with.packageDir(r.needs))...); err != nil {
			return fmt.Errorf("compile %s of %s: %w: %s", r.needs, with.name, err, out)
		}
		with.programs[r.needs] = program
	}
	return nil
}

// buildOld builds the benchmarks of a commit in the temporary folder.
func (b *bench) buildOld(commit string) (*build, error) {
	if _, err := exec.LookPath("git"); err != nil {
		return nil, fmt.Errorf("git is not installed: install it to get the files of commit %q", commit)
	}
	if out, err := b.output(".", "git", "rev-parse", "--git-dir"); err != nil {
		return nil, fmt.Errorf("this folder is not a git repository, which is needed to get the files of commit %q: run this in a clone of Andon (%s)", commit, out)
	}
	hash, err := b.output(".", "git", "rev-parse", "--verify", "--quiet", "--short", "--end-of-options", commit+"^{commit}")
	if err != nil {
		return nil, fmt.Errorf("this repository has no commit %q: `git log` lists its commits; if the clone is shallow, run `git fetch --unshallow`", commit)
	}
	old := &build{name: hash, roles: filepath.Join(b.dir, "old"), source: filepath.Join(b.dir, "source")}
	archive := old.source + ".zip"
	if out, err := b.output(".", "git", "archive", "--format=zip", "-o", archive, hash); err != nil {
		return nil, fmt.Errorf("get the files of %s from git: %w: %s", hash, err, out)
	}
	files, err := zip.OpenReader(archive)
	if err != nil {
		return nil, fmt.Errorf("unpack the files of %s: %w", hash, err)
	}
	defer files.Close()
	if err := os.CopyFS(old.source, files); err != nil {
		return nil, fmt.Errorf("unpack the files of %s: %w", hash, err)
	}
	// Some benchmarks read public data from the folder shared, which lies beside the source.
	shared, err := filepath.Abs(filepath.Join("..", "shared"))
	if err == nil {
		err = os.Symlink(shared, filepath.Join(b.dir, "shared"))
	}
	if err != nil {
		return nil, fmt.Errorf("link the public test data for %s: %w", hash, err)
	}
	benchmarks := old.packageDir("test/bench")
	if _, err := os.Stat(filepath.Join(old.source, benchmarks, "main.go")); err != nil {
		return nil, fmt.Errorf("commit %s has no benchmarks: choose one of `git log -- bench test/bench`", hash)
	}
	fmt.Fprintf(os.Stderr, "compiling the benchmarks of %s\n", hash)
	if out, err := b.output(old.source, "go", "build", "-o", old.roles, benchmarks); err != nil {
		return nil, fmt.Errorf("build the benchmarks of %s: %w: %s", hash, err, out)
	}
	return old, nil
}

// output runs a command and returns its output without the last line break.
func (b *bench) output(dir, name string, args ...string) (string, error) {
	var out bytes.Buffer
	err := b.program(b.ctx, dir, &out, &out, name, args...)
	if b.ctx.Err() != nil {
		err = errors.New("interrupted")
	}
	return strings.TrimSpace(out.String()), err
}

// program runs a program to its end. When ctx ends, the program gets time to stop what it has
// started. When program returns, no process of its group is left.
func (b *bench) program(ctx context.Context, dir string, out, errs io.Writer, name string, args ...string) error {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, out, errs
	cmd.Env = append(os.Environ(), "GOTMPDIR="+b.dir) // so that files of an interrupted go command are removed too
	cmd.SysProcAttr = ownGroup()
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = 20 * time.Second
	err := cmd.Run()
	if cmd.Process != nil {
		killGroup(cmd.Process.Pid)
	}
	return err
}
