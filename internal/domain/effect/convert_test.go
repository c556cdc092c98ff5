package effect

import (
	"testing"
)

func TestRoute_ConvertsOnlyClaudesMessages(t *testing.T) {
	models := NewCatalog([]Entry{
		{Name: "direct", API: anthropicAPI},
		{Name: "router", API: AllAPIs},
		{Name: "external", API: AllAPIs, External: true},
		{Name: "aws", API: bedrockAPI, Format: anthropicFormat},
		{Name: "google", API: vertexAPI, Format: anthropicFormat},
		{Name: "gemini", API: vertexAPI, Format: "gemini"},
		{Name: "gpt", API: openAIAPI},
	})
	own := Constraints{KeepFormat: true}
	for _, test := range []struct {
		from, to string
		limits   Constraints
		want     bool
	}{
		{"direct", "aws", Constraints{}, true},
		{"direct", "aws", Constraints{KeepSeller: true}, false},
		{"direct", "gemini", Constraints{}, false},
		{"direct", "gpt", Constraints{}, false},
		{"router", "google", Constraints{API: anthropicAPI}, true},
		{"router", "google", Constraints{API: openAIAPI}, false},
		{"aws", "google", own, true},
		{"aws", "router", own, true},
		{"aws", "external", own, false},
		{"aws", "direct", Constraints{}, false}, // Converse
		{"gemini", "direct", own, false},
	} {
		route := NewRoute(*models[test.from], test.limits)
		if got := route.FailOver(models, test.to); got != test.want {
			t.Errorf("from %s to %s with %+v: got %v", test.from, test.to, test.limits, got)
		}
	}
}
