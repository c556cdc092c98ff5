package main

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
)

// profileLines is how many functions of a profile are printed.
const profileLines = 25

// profilePart returns the name of a new file for a part of the profile called name. When the row
// ends, writeProfiles merges all parts of one name.
func (b *bench) profilePart(name string) string {
	file := filepath.Join(b.dir, fmt.Sprintf("%s-%d.pprof", name, b.count.Add(1)))
	if b.parts == nil {
		b.parts = map[string][]string{}
	}
	b.parts[name] = append(b.parts[name], file)
	return file
}

// profiled runs f. If profiles were requested, the children that are Andon's processes profile
// themselves meanwhile. They are asked over their standard input, so no port is opened.
func (b *bench) profiled(name string, f func() error, cs ...*child) error {
	if b.profile == "" {
		return f()
	}
	cs = slices.DeleteFunc(slices.Clone(cs), func(c *child) bool { return !isAndon(c.name) })
	var ok bool
	for _, c := range cs {
		if err := c.ask(question{Do: "profile", File: b.profilePart(name + "-" + c.name)}, &ok); err != nil {
			return err
		}
	}
	err := f()
	for _, c := range cs {
		err = errors.Join(err, c.ask(question{Do: "stop-profile"}, &ok))
	}
	return err
}

// writeProfiles merges the profiles of the row that has just ended into the requested folder, and
// prints the functions that took the most time.
func (b *bench) writeProfiles() error {
	for _, name := range slices.Sorted(maps.Keys(b.parts)) {
		if err := os.MkdirAll(b.profile, 0o755); err != nil {
			return fmt.Errorf("write profile: %w", err)
		}
		file := filepath.Join(b.profile, name+".pprof")
		if out, err := b.output(".", "go", append([]string{"tool", "pprof", "-proto", "-output", file}, b.parts[name]...)...); err != nil {
			return fmt.Errorf("merge profiles into %s: %w: %s", file, err, out)
		}
		top, err := b.output(".", "go", "tool", "pprof", "-top", fmt.Sprintf("-nodecount=%d", profileLines), file)
		if err != nil {
			return fmt.Errorf("read profile %s: %w: %s", file, err, top)
		}
		if i := strings.Index(top, "Duration:"); i >= 0 {
			top = top[i:]
		}
		fmt.Fprintf(os.Stderr, "\n%s\n%s\n\n", file, top)
	}
	return nil
}

// profileVariable names the file into which the program built with profilingOverlay writes.
const profileVariable = "ANDON_BENCH_PROFILE"

const profilingMain = `package main

import (
	"os"
	"runtime/pprof"
)

func main() {
	if f, err := os.Create(os.Getenv("` + profileVariable + `")); err == nil {
		pprof.StartCPUProfile(f)
	}
	status := run()
	pprof.StopCPUProfile()
	os.Exit(status)
}
`

// profilingOverlay returns a file for "go build -overlay" with which cmd/andon profiles itself
// from start to end. The released program has no such switch.
func (b *bench) profilingOverlay() (string, error) {
	source, err := os.ReadFile("cmd/andon/main.go")
	if err != nil {
		return "", err
	}
	renamed, added, overlay := filepath.Join(b.dir, "main.go"), filepath.Join(b.dir, "profiling.go"), filepath.Join(b.dir, "overlay.json")
	files, err := json.Marshal(map[string]map[string]string{"Replace": {"cmd/andon/main.go": renamed, "cmd/andon/profiling.go": added}})
	return overlay, errors.Join(err, os.WriteFile(overlay, files, 0o600), os.WriteFile(added, []byte(profilingMain), 0o600),
		os.WriteFile(renamed, bytes.Replace(source, []byte("func main()"), []byte("func _()"), 1), 0o600))
}

// profilingEnv returns the environment for a run of cmd/andon whose profile is called name.
func (b *bench) profilingEnv(name string) []string {
	if b.profile == "" {
		return nil
	}
	return append(os.Environ(), profileVariable+"="+b.profilePart(name))
}
