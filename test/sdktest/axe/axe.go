// Package axe has axe-core, which finds what keeps people from using a page: missing names, weak
// contrast, fields without labels. It is an npm package that is only downloaded for tests.
package axe

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"
)

var source struct {
	once          sync.Once
	text, missing string
}

// Source returns the script of axe-core, or why it is missing. root is the repository's folder.
func Source(root string) (script, missing string) {
	source.once.Do(func() { source.text, source.missing = read(filepath.Join(root, "test", "sdktest", "axe")) })
	return source.text, source.missing
}

func read(dir string) (script, missing string) {
	name := filepath.Join(dir, "node_modules", "axe-core", "axe.min.js")
	lock, err1 := os.Stat(filepath.Join(dir, "package-lock.json"))
	done, err2 := os.Stat(filepath.Join(dir, "node_modules", ".package-lock.json"))
	if err1 != nil || err2 != nil || done.ModTime().Before(lock.ModTime()) {
		if _, err := exec.LookPath("npm"); err != nil {
			return "", "npm is not installed (Debian: apt-get install nodejs npm)"
		}
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
		defer cancel()
		cmd := exec.CommandContext(ctx, "npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts")
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			return "", fmt.Sprintf("npm ci in %s failed, which needs a package registry: %v\n%s", dir, err, out)
		}
	}
	text, err := os.ReadFile(name)
	if err != nil {
		return "", err.Error()
	}
	return string(text), ""
}
