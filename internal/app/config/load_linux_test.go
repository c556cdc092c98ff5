package config

import (
	"os"
	"runtime"
	"syscall"
	"testing"
)

// TestLoadInAnotherUsersHome: sudo -u keeps the working directory. A folder that cannot be entered
// has no configuration, but a file that cannot be read is an error.
func TestLoadInAnotherUsersHome(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	if err := os.WriteFile("andon.yaml", []byte("data: here\n"), 0); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		folder os.FileMode
		loads  bool
	}{{0, true}, {0o755, false}} {
		if err := os.Chmod(dir, c.folder); err != nil {
			t.Fatal(err)
		}
		loaded := make(chan error)
		go func() {
			// Permissions do not bind root, so this thread gives that up. It ends with the goroutine.
			runtime.LockOSThread()
			if os.Geteuid() == 0 {
				_ = syscall.Setfsuid(65534) // it reports no failure
			}
			_, err := Load(Options{})
			loaded <- err
		}()
		if err := <-loaded; (err == nil) != c.loads {
			t.Errorf("in a folder of mode %o: %v", c.folder, err)
		}
	}
}
