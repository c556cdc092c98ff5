package term

import (
	"os"
	"path/filepath"
	"strings"

	"andon/plan"
)

// FindPlanFile returns a file that shows that a folder already has a plan. It returns "" if there is none, or if the
// folder cannot be read.
func FindPlanFile(dir string) string {
	entries, _ := os.ReadDir(dir) // Whoever writes to the folder reports the error.
	schema := ""
	for _, entry := range entries {
		extension := strings.ToLower(filepath.Ext(entry.Name()))
		if extension == ".yaml" || extension == ".yml" {
			return filepath.Join(dir, entry.Name())
		}
		if entry.Name() == plan.SchemaFile {
			schema = filepath.Join(dir, entry.Name())
		}
	}
	return schema
}
