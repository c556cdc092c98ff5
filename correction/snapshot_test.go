package correction

import (
	"slices"
	"strings"
	"testing"
)

func listedNames(names ...string) ListedName {
	return func(name string) (bool, bool) { return slices.Contains(names, name), false }
}

// A suffix after a model's name means a version of it if it is a date, a release number or
// -latest. Any other suffix makes another model, with another price.
func TestOnlySnapshotsAreVersions(t *testing.T) {
	listed := listedNames("claude-sonnet-4", "gpt-4o", "gemini-2.5-flash-preview", "gemini-2.0-flash", "mistral-large", "seed-1-6", "grok-4", "gpt-4", "command-r")
	for name, want := range map[string]string{
		"claude-sonnet-4-20250514": "claude-sonnet-4", "claude-sonnet-4@20250514": "claude-sonnet-4", "claude-sonnet-4-latest": "claude-sonnet-4",
		"gpt-4o-2024-08-06": "gpt-4o", "gemini-2.5-flash-preview-05-20": "gemini-2.5-flash-preview", "gemini-2.5-flash-preview-09-2025": "gemini-2.5-flash-preview",
		"gemini-2.0-flash-001": "gemini-2.0-flash", "mistral-large-2411": "mistral-large", "seed-1-6-250615": "seed-1-6", "grok-4-0709": "grok-4", "gpt-4-0613": "gpt-4",
		"command-r-08-2024": "command-r", "anthropic/claude-sonnet-4-20250514": "claude-sonnet-4",

		"claude-sonnet-4-5-20250929": "", "claude-sonnet-4-5": "", "claude-sonnet-4-5@20250929": "", "claude-sonnet-4-5-latest": "", "gpt-4o-mini": "", "gpt-4o-mini-2024-07-18": "",
		"gpt-4-1106-preview": "", "gpt-4-32000": "", "gpt-4o-2024-13-06": "", "gpt-4o-2024-08-32": "", "gpt-4o-128": "", "gpt-4o-9999": "", "gpt-4o-": "", "gpt-4o--0613": "",
	} {
		m, ok := FindModel(name, listed)
		if m.Model != want || ok != (want != "") || ok && !strings.HasSuffix(name, m.Version) {
			t.Errorf("%s is of %q (%+v), want %q", name, m.Model, m, want)
		}
	}
	if m, ok := FindModel("ft:claude-sonnet-4-5-20250929:acme::x", listed); ok {
		t.Errorf("a fine-tune of another model: %+v", m)
	}
}

// A stop that release 4d5ee7b wrote for a name that it took for a version still reaches that
// name, now that it is a separate model.
func TestWhatWasStoppedByNameStaysStopped(t *testing.T) {
	const former = "claude-sonnet-4-5-20250929"
	for _, scope := range []Scope{
		{Models: []string{"claude-sonnet-4"}, Versions: []string{former}},
		{Models: []string{"claude-sonnet-4", "gpt-4o"}, When: `(model != "claude-sonnet-4" || version in ["claude-sonnet-4-20250514", "` + former + `"] || derivative.startsWith("ft:` + former + `:"))`},
	} {
		for r, want := range map[*Request]bool{
			{Model: "any", Derivative: former, Version: former}: true, {Model: "claude-sonnet-4", Version: former}: true,
			{Model: "any", Derivative: "other", Version: "other"}: false, {Model: "claude-sonnet-4", Version: "claude-sonnet-4-20250101"}: false,
			{Model: "any"}: false,
		} {
			if got := refuses(t, Correction{ID: "c-1", Kind: Stop, Params: Params{Level: "L3"}, Scope: scope, Reason: "test"}, r); got != want {
				t.Errorf("%+v refuses %+v: %v", scope, r, got)
			}
		}
	}
}
