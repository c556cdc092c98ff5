package restrict

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/plan"
)

func TestReadStages_SizeLimit(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "stages.yaml")
	for size, tooLarge := range map[int]bool{plan.MaxFileBytes: false, plan.MaxFileBytes + 1: true} {
		if err := os.WriteFile(file, []byte(strings.Repeat("#", size)), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := readStages(file); err == nil || strings.Contains(err.Error(), "256 KiB") != tooLarge {
			t.Errorf("%d bytes without stages: %v", size, err)
		}
	}
}
