package effect

import (
	"strings"
	"testing"

	"andon/correction"
)

func parsed(t *testing.T, id, body string) *correction.Correction {
	t.Helper()
	c, err := correction.Parse([]byte(`{` + body + `,"reason":"r"}`))
	if err != nil {
		t.Fatalf("%s: %v", body, err)
	}
	c.ID = id
	return &c
}

var testModels = Catalog{
	"big":     {Name: "big", Base: "big", Version: "big-2", Versions: []string{"big-1"}, Fallback: "small", API: AllAPIs},
	"big-med": {Name: "big-med", Base: "big", Derivative: "big-med", Tuned: true, Version: "big-med", Fallback: "small", API: AllAPIs},
	"small":   {Name: "small", Base: "small", Version: "small-1", API: AllAPIs},
	"claude":  {Name: "claude", Base: "claude", API: "anthropic"},
}

const (
	stop  = `"kind":"stop","params":{"level":"L3"},"scope":`
	block = `"kind":"access","params":{"mode":"block"},"scope":`
	allow = `"kind":"access","params":{"mode":"allow_only"},"scope":`
)

// TestWhoElseRefuses compares corrections by whom they reach.
func TestWhoElseRefuses(t *testing.T) {
	n := testModels
	for _, tc := range []struct {
		ends, other string
		want        Extent
	}{
		{stop + `{"models":["big"]}`, stop + `{"all":true}`, All},
		{stop + `{"models":["big-med"]}`, stop + `{"models":["big"]}`, All},
		{stop + `{"models":["big"]}`, stop + `{"models":["big-med"]}`, Some},
		{stop + `{"models":["big"]}`, stop + `{"models":["small"]}`, None},
		{stop + `{"models":["big"]}`, `"kind":"stop","params":{"level":"L1"},"scope":{"all":true}`, Some},
		{`"kind":"stop","params":{"level":"L1"},"scope":{"models":["big"]}`, `"kind":"stop","params":{"level":"L1"},"scope":{"all":true}`, All},
		{stop + `{"models":["big"]}`, stop + `{"all":true},"share":0.5`, Some},
		{stop + `{"models":["big"]}`, stop + `{"all":true},"mode":"shadow"`, None},
		{stop + `{"models":["big"]}`, stop + `{"all":true},"except":{"orgs":["acme"]}`, Some},
		{stop + `{"models":["big"]},"except":{"orgs":["acme"]}`, stop + `{"all":true},"except":{"orgs":["acme"]}`, All},
		{block + `{"orgs":["acme"]}`, block + `{"all":true},"except":{"orgs":["acme"]}`, None},
		{block + `{"orgs":["globex"]}`, block + `{"all":true},"except":{"orgs":["acme"]}`, All},
		{block + `{"ips":["192.0.2.7"]}`, block + `{"ips":["192.0.2.0/24"]}`, All},
		{block + `{"ips":["192.0.2.0/24"]}`, block + `{"ips":["192.0.2.7"]}`, Some},
		{block + `{"countries":["de"]}`, block + `{"countries":["DE"]}`, All},
		{block + `{"users":["Bob"]}`, block + `{"users":["bob"]}`, All},
		{block + `{"users":["bob"]}`, block + `{"users":["eve"]}`, None},
		{block + `{"attributes":["a=1"]}`, block + `{"attributes":["b=1"]}`, Some},
		{block + `{"attributes":["a=1"]}`, block + `{"attributes":["a=2"]}`, None},
		{block + `{"orgs":["acme"]}`, allow + `{"orgs":["acme"]}`, None},
		{block + `{"orgs":["acme"]}`, allow + `{"orgs":["globex"]}`, All},
		{stop + `{"models":["big"]}`, allow + `{"orgs":["globex"]}`, Some},
		{allow + `{"orgs":["acme","globex"]}`, allow + `{"orgs":["globex"]}`, All},
		{allow + `{"orgs":["globex"]}`, allow + `{"orgs":["acme","globex"]}`, Some},
		{allow + `{"orgs":["acme"]}`, block + `{"orgs":["acme"]}`, None},
		{block + `{"lists":["a"]}`, block + `{"lists":["a","b"]}`, All},
		{block + `{"lists":["a","b"]}`, block + `{"lists":["a"]}`, Some},
		{block + `{"orgs":["acme"]}`, `"kind":"use","params":{"use_case":"medical"},"scope":{"all":true}`, Some},
		{stop + `{"use_cases":["medical/advice"]}`, `"kind":"use","params":{"use_case":"medical"},"scope":{"all":true}`, All},
		{stop + `{"models":["big"]}`, `"kind":"rate","params":{"metric":"requests","limit":1,"window":"1m"},"scope":{"all":true}`, None},
	} {
		if got := n.AffectedBy(parsed(t, "c-1", tc.ends)).RefusedBy(parsed(t, "c-2", tc.other)); got != tc.want {
			t.Errorf("%s ends: %s refuses %d, want %d", tc.ends, tc.other, got, tc.want)
		}
	}
	both := n.AffectedBy(parsed(t, "c-1", block+`{"orgs":["acme","globex"]}`)).Remaining([]*correction.Correction{
		parsed(t, "c-2", block+`{"orgs":["acme"]}`), parsed(t, "c-3", block+`{"orgs":["initech"]}`), parsed(t, "c-4", block+`{"orgs":["globex","initech"]}`)})
	if got := strings.Join(both.All, " "); got != "c-2 c-4" || len(both.Restrict) != 2 {
		t.Errorf("between them: %q, %d", got, len(both.Restrict))
	}
}
