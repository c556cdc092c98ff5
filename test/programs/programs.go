// Package programs keeps the third-party programs that tests and benchmarks install.
package programs

import (
	"fmt"
	"os"
	"path/filepath"
)

// chosenDir is read at the start, because tests remove the ANDON_ variables.
var chosenDir = os.Getenv("ANDON_REAL_DIR")

// Dir returns the folder that keeps the programs between runs, and creates it. ANDON_REAL_DIR overrides it.
func Dir() (string, error) {
	dir := chosenDir
	if dir == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return "", fmt.Errorf("there is no folder for third-party programs, so set ANDON_REAL_DIR: %w", err)
		}
		dir = filepath.Join(cache, "andon", "real")
	}
	return dir, os.MkdirAll(dir, 0o755)
}
