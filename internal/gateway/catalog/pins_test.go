package catalog

import (
	"testing"
)

func TestMayAnswerAs_OrdinaryProviderBehavior(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		version, upstreamModel, answered string
		azure, want                      bool
	}{
		{"big-2026-01-01", "big-2026-01-01", "big-2026-01-01", false, true},
		{"big-2026-01-01", "big-2026-01-01", "acme/Big@20260101", false, true},
		{"v1", "big-old", "big-old-2026-01-01", false, true},
		{"v1", "big-old-latest", "big-old-2601", false, true},
		{"v1", "big-4-0", "big-4-20260101", false, true},
		{"v1", "smol", "smol:latest", false, true},
		{"v1", "smol", "/models/smol.gguf", false, true},
		{"2026-01-01", "previous-deployment", "big-2026-01-01", false, true},
		{"big-2026-06-01", "big-2026-06-01", "big", false, true},
		{"v1", "previous-deployment", "big-2026-01-01", true, true},
		{"v1", "previous-deployment", "big-2026-06-01", true, false},
		{"v1", "v1", "smol", false, false},
		{"v1", "big-old", "big-old-mini", false, false},
		{"v1", "big", "big-2026-06-01", false, false},
		{"big-2026-01-01", "big-2026-01-01", "big", false, false},
		{"big-2026-01-01", "big", "big-2026-03-01", false, false},
		{"big-1", "big-1", "big-2", false, false},
	} {
		root := &Model{Name: "big", UpstreamModel: "big", Version: "big-2026-06-01", Endpoint: &Endpoint{isAzure: tc.azure}, Catalog: &Catalog{}}
		root.Root = root
		if got := root.atVersion(tc.version, tc.upstreamModel).mayAnswerAs(tc.answered); got != tc.want {
			t.Errorf("%+v: got %t", tc, got)
		}
	}
}
