package term

import (
	"os"
	"path/filepath"
	"testing"

	"andon/internal/app/config"
)

// TestAFullDiskHidesNoControlPlane: a control plane that could not write where it is is found by its
// configuration, and can say itself that its disk is full.
func TestAFullDiskHidesNoControlPlane(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"andon.yaml": "data: data\ncontrol: {listen: \":7\"}\n", config.LayoutOf("data").OperatorToken(): "op_1\n"} {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c := &Command{Lookup: func(string) (string, bool) { return "", false }}
	for least, want := range map[uint64]string{0: "", ^uint64(0): "http://127.0.0.1:7"} {
		leastRoom = least
		if h, err := c.Here(); err != nil || h.Control != want || want != "" && h.token != "op_1" {
			t.Errorf("less than %d bytes free: %+v, %v", least, h, err)
		}
	}
	leastRoom = 1 << 20
}
