package correction

import (
	"encoding/json/v2"
	"testing"
)

func TestDropDoubles(t *testing.T) {
	t.Parallel()
	const stop = `"kind":"stop","params":{"level":"L3"},"reason":"r"`
	const first = `{"id":"e-1",` + stop + `,"scope":{"models":["big"]}}`
	for name, tc := range map[string]struct {
		second string
		want   int
	}{
		"the double that 0.7 signed": {stop + `,"scope":{"when":"(derivative in [\"big\"] || version in [\"big\"])"}`, 1},
		"another model":              {stop + `,"scope":{"when":"(derivative in [\"small\"] || version in [\"small\"])"}`, 2},
		"another kind":               {`"kind":"access","params":{"mode":"block"},"reason":"r","scope":{"when":"(derivative in [\"big\"] || version in [\"big\"])"}`, 2},
		"an expression of its own":   {stop + `,"scope":{"when":"org == \"acme\""}`, 2},
	} {
		var signed []Correction
		if err := json.Unmarshal([]byte(`[`+first+`,{"id":"e-2",`+tc.second+`}]`), &signed); err != nil {
			t.Fatal(err)
		}
		if kept := DropDoubles(signed); len(kept) != tc.want || kept[0].ID != "e-1" {
			t.Errorf("%s: kept %+v", name, kept)
		}
	}
}

func TestTitle_NamesTheModelsOfAStoredEmergencyOrder(t *testing.T) {
	t.Parallel()
	stop := Correction{Kind: Stop, Params: Params{Level: "L3"}, Scope: Scope{Models: []string{"big-20260929"}}}
	stored := stop
	stored.Scope = Scope{When: `(model in ["big-20260929"] || derivative in ["big-20260929"] || ` +
		`["big-20260929"].exists(m, derivative.startsWith("ft:" + m + ":")) || version in ["big-20260929"])`}
	if stored.Title() != stop.Title() {
		t.Errorf("the title is %q, want %q", stored.Title(), stop.Title())
	}
	stored.Scope.When += " || true"
	if stored.Title() == stop.Title() {
		t.Error("a wider expression has the same title")
	}
}
