package bounded

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// endless is an input that never ends, and counts what was read of it.
type endless struct{ read int }

func (e *endless) Read(p []byte) (int, error) {
	e.read += len(p)
	return len(p), nil
}

func TestReadInput_RefusesWhatExceedsTheLimit(t *testing.T) {
	t.Parallel()
	const limit = 4 << 10
	name := filepath.Join(t.TempDir(), "input")
	if err := os.WriteFile(name, make([]byte, limit), 0o600); err != nil {
		t.Fatal(err)
	}
	if data, err := ReadInput(name, nil, limit); err != nil || len(data) != limit {
		t.Errorf("a file of exactly the limit: %d bytes, %v", len(data), err)
	}
	if _, err := ReadInput(name, nil, limit-1); !IsTooLarge(err) || !strings.Contains(err.Error(), name) {
		t.Errorf("a file of one more byte: %v", err)
	}
	stdin := &endless{}
	_, err := ReadInput("-", stdin, limit)
	if !IsTooLarge(err) || !strings.Contains(err.Error(), "standard input is larger than the limit of 4 KiB") || stdin.read > limit+1 {
		t.Errorf("after %d bytes of an endless input: %v", stdin.read, err)
	}
}
