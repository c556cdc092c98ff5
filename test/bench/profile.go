package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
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
