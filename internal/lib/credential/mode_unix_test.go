//go:build unix

package credential

import (
	"os"
	"path/filepath"
	"testing"
)

func TestReadPrivate_KubernetesModes(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name        string
		inSecret    bool
		mode, after os.FileMode // after is 0 if the file is refused
	}{
		{"fsGroup", false, 0o660, 0o600},
		{"readable by everyone", false, 0o644, 0},
		{"Secret by default", true, 0o644, 0o644},
		{"Secret for the group", true, 0o440, 0o440},
		{"Secret that everyone can write", true, 0o666, 0},
	} {
		dir := t.TempDir()
		check := func(err error) {
			if err != nil {
				t.Fatal(err)
			}
		}
		file, path := filepath.Join(dir, "..2026_01_05", "key"), filepath.Join(dir, "key")
		check(os.Mkdir(filepath.Dir(file), 0o755))
		check(os.WriteFile(file, []byte("secret"), 0o600))
		check(os.Chown(file, -1, os.Getegid()))
		check(os.Chmod(file, tc.mode))
		if tc.inSecret {
			check(os.Symlink("..2026_01_05", filepath.Join(dir, "..data")))
			file = "..data/key"
		}
		check(os.Symlink(file, path))
		_, refusal := readPrivate(path)
		info, err := os.Stat(path)
		check(err)
		if (refusal != nil) != (tc.after == 0) || refusal == nil && info.Mode().Perm() != tc.after {
			t.Errorf("%s: mode %v, error %v", tc.name, info.Mode(), refusal)
		}
	}
}
