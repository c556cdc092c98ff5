package effect

import "testing"

func TestNameDimension_UsesPlainWords(t *testing.T) {
	for name, want := range map[string]string{
		"keys":            "API key",
		"countries":       "country",
		"attributes":      "attribute",
		"attributes.plan": `attribute "plan"`,
		"requests":        "request",
	} {
		if got := NameDimension(name); got != want {
			t.Errorf("NameDimension(%q) = %q, want %q", name, got, want)
		}
	}
}
