package gateway

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
)

// An order that cannot be written to disk is in force but not acknowledged. When the disk
// works again, it is stored and acknowledged.
func TestFullDiskAtTheGateway(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		dir := t.TempDir()
		g := p.start(s, func(c *Config) { c.Data, c.Lease = dir, 900*time.Millisecond })
		for _, name := range []string{"tail.log", "state.json", "state.copy.json"} { // a folder with this name makes writing fail
			os.Remove(filepath.Join(dir, name))
			if err := os.MkdirAll(filepath.Join(dir, name, "full"), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		p.issue(orderOf(stopLarge))
		p.await("the refusal to be told", func() bool {
			for _, a := range p.acks {
				if a.Revision == p.state.Revision && a.Phase == "refused" {
					return true
				}
			}
			return false
		})
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello")); a.status != 503 {
			t.Errorf("what could not be kept is not in force: %d", a.status)
		}
		p.mu.Lock()
		for _, a := range p.acks {
			if a.Revision == p.state.Revision && a.Phase != "refused" {
				t.Errorf("acknowledged without being kept: %+v", a)
			}
		}
		p.mu.Unlock()
		for _, name := range []string{"tail.log", "state.json", "state.copy.json"} {
			os.RemoveAll(filepath.Join(dir, name))
		}
		p.enforced(1)
		found := false
		filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
			if err == nil && d.Type().IsRegular() {
				b, _ := os.ReadFile(path)
				found = found || strings.Contains(path, "tail.log") && len(b) > 0 || strings.Contains(path, "state")
			}
			return nil
		})
		if !found {
			t.Error("acknowledged, and nothing on disk")
		}
	})
}
