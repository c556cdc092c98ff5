package registry

import (
	"slices"
	"strings"
	"testing"

	"andon/internal/control/core"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// buildNames returns the names of one gateway's entries.
func buildNames(versions map[string][]string, entries ...order.ModelNames) *ModelNames {
	p := &Point{names: entries}
	p.Versions = versions
	for _, entry := range entries {
		p.Models = append(p.Models, entry.Name)
	}
	c := &Service{Core: new(core.Core), Points: map[string]*Point{"gateway-1": p}, ordered: []*Point{p}}
	return c.ModelNamesLocked()
}

func TestListResponders(t *testing.T) {
	names := buildNames(nil,
		order.ModelNames{Name: "gpt-x", Upstream: "hosted"},
		order.ModelNames{Name: "gpt-x-mini", Upstream: "hosted"},
		order.ModelNames{Name: "gpt-x-2026-01-01", Upstream: "hosted"},
		order.ModelNames{Name: "assistant", Upstream: "hosted", Aliases: []string{"gpt-y"}},
		order.ModelNames{Name: "first", Upstream: "own", Aliases: []string{"default"}},
		order.ModelNames{Name: "second", Upstream: "other"},
	)
	for _, c := range []struct{ entry, sentAs, name, want string }{
		{"gpt-x", "gpt-x", "gpt-x", ""},
		{"gpt-x", "gpt-x", "gpt-x-latest", ""},
		{"gpt-x", "gpt-x", "unlisted", ""},
		{"gpt-x", "gpt-x", "gpt-x-2026-12-01", "gpt-x@gpt-x-2026-12-01"},
		{"gpt-x", "", "openai/gpt-x-2026-12-01", "gpt-x@gpt-x-2026-12-01"},
		{"gpt-x", "gpt-x", "gpt-x-mini", "gpt-x-mini@"},
		{"gpt-x", "gpt-x", "gpt-x-mini-2026-12-01", "gpt-x-mini@gpt-x-mini-2026-12-01"},
		{"gpt-x", "gpt-x", "gpt-x-2026-01-01", "gpt-x@gpt-x-2026-01-01 gpt-x-2026-01-01@"},
		{"gpt-x", "gpt-x", "ft:gpt-x:acme::1", "gpt-x@ft:gpt-x:acme::1"},
		{"assistant", "gpt-y", "gpt-y-2026-12-01", "assistant@gpt-y-2026-12-01"},
		{"second", "default", "default", ""},
		{"second", "", "default", ""},
	} {
		all := names.ListResponders(names.Catalog.Model(c.entry), c.sentAs, c.name)
		got := strings.Join(slicesx.Map(all, func(m effect.Model) string { return m.Name + "@" + m.Version }), " ")
		if got != c.want {
			t.Errorf("a response from %s that names %s stands for %q, want %q", c.entry, c.name, got, c.want)
		}
	}
}

// Several readers can compute the names at the same time, so none of them may write to a heartbeat.
func TestModelNames_LeaveHeartbeatsUnchanged(t *testing.T) {
	room := []string{"gpt-x-1", "unused"}
	buildNames(map[string][]string{"gpt-x": room[:1]}, order.ModelNames{Name: "gpt-x"})
	if !slices.Equal(room, []string{"gpt-x-1", "unused"}) {
		t.Errorf("the heartbeat's list now has %q", room)
	}
}
