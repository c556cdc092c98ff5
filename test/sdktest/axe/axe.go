// Package axe has axe-core, which finds what keeps people from using a page: missing names, weak
// contrast, fields without labels. It is an npm package that is only downloaded for tests.
package axe

import (
	"context"
	"os"
	"path/filepath"
	"sync"

	"andon/test/sdktest/npm"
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
	if err := npm.Install(context.Background(), dir); err != nil {
		return "", err.Error()
	}
	text, err := os.ReadFile(filepath.Join(dir, "node_modules", "axe-core", "axe.min.js"))
	if err != nil {
		return "", err.Error()
	}
	return string(text), ""
}
