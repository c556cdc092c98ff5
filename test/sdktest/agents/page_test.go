//go:build slow

package main

import (
	"path/filepath"
	"strings"
	"testing"

	"andon/test/manual"
)

// Each agent's page sets it up: with the gateway's address, the caller's key and
// the model that is measured.
func TestPagesSetAgentsUp(t *testing.T) {
	for _, a := range agents {
		p, err := manual.ReadAgent(filepath.Join("..", "..", "..", agentsPage), a.name)
		if err != nil {
			t.Error(err)
			continue
		}
		all := strings.Join(p.Env, "\n")
		for _, text := range p.Files {
			all += text
		}
		for _, want := range append([]string{gateway, "=$KEY", a.model}, a.others...) {
			if !strings.Contains(all, want) {
				t.Errorf("%s: %q does not come out of what is to be set up:\n%s", a.name, want, all)
			}
		}
	}
}
