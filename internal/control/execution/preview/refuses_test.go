package preview

import (
	"strings"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/fleet"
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

const (
	stop  = `"kind":"stop","params":{"level":"L3"},"scope":`
	block = `"kind":"access","params":{"mode":"block"},"scope":`
	allow = `"kind":"access","params":{"mode":"allow_only"},"scope":`
)

// TestWhoElseRefuses compares corrections by whom they reach.
func TestWhoElseRefuses(t *testing.T) {
	n := &fleet.ModelNames{Models: map[string]api.Model{"big": {Name: "big"}, "big-med": {Name: "big-med", Base: "big"}, "small": {Name: "small"}}}
	for _, tc := range []struct {
		ends, other string
		want        Extent
	}{
		{stop + `{"models":["big"]}`, stop + `{"all":true}`, All},
		{stop + `{"models":["big-med"]}`, stop + `{"models":["big"]}`, All},
		{stop + `{"models":["big"]}`, stop + `{"models":["big-med"]}`, Some},
		{stop + `{"models":["big"]}`, stop + `{"models":["small"]}`, Nobody},
		{stop + `{"models":["big"]}`, `"kind":"stop","params":{"level":"L1"},"scope":{"all":true}`, Some},
		{`"kind":"stop","params":{"level":"L1"},"scope":{"models":["big"]}`, `"kind":"stop","params":{"level":"L1"},"scope":{"all":true}`, All},
		{stop + `{"models":["big"]}`, stop + `{"all":true},"share":0.5`, Some},
		{stop + `{"models":["big"]}`, stop + `{"all":true},"mode":"shadow"`, Nobody},
		{stop + `{"models":["big"]}`, stop + `{"all":true},"except":{"orgs":["acme"]}`, Some},
		{stop + `{"models":["big"]},"except":{"orgs":["acme"]}`, stop + `{"all":true},"except":{"orgs":["acme"]}`, All},
		{block + `{"orgs":["acme"]}`, block + `{"all":true},"except":{"orgs":["acme"]}`, Nobody},
		{block + `{"orgs":["globex"]}`, block + `{"all":true},"except":{"orgs":["acme"]}`, All},
		{block + `{"ips":["192.0.2.7"]}`, block + `{"ips":["192.0.2.0/24"]}`, All},
		{block + `{"ips":["192.0.2.0/24"]}`, block + `{"ips":["192.0.2.7"]}`, Some},
		{block + `{"countries":["de"]}`, block + `{"countries":["DE"]}`, All},
		{block + `{"users":["Bob"]}`, block + `{"users":["bob"]}`, All},
		{block + `{"users":["bob"]}`, block + `{"users":["eve"]}`, Nobody},
		{block + `{"attributes":["a=1"]}`, block + `{"attributes":["b=1"]}`, Some},
		{block + `{"attributes":["a=1"]}`, block + `{"attributes":["a=2"]}`, Nobody},
		{block + `{"orgs":["acme"]}`, allow + `{"orgs":["acme"]}`, Nobody},
		{block + `{"orgs":["acme"]}`, allow + `{"orgs":["globex"]}`, All},
		{stop + `{"models":["big"]}`, allow + `{"orgs":["globex"]}`, Some},
		{allow + `{"orgs":["acme","globex"]}`, allow + `{"orgs":["globex"]}`, All},
		{allow + `{"orgs":["globex"]}`, allow + `{"orgs":["acme","globex"]}`, Some},
		{allow + `{"orgs":["acme"]}`, block + `{"orgs":["acme"]}`, Nobody},
		{block + `{"lists":["a"]}`, block + `{"lists":["a","b"]}`, All},
		{block + `{"lists":["a","b"]}`, block + `{"lists":["a"]}`, Some},
		{block + `{"orgs":["acme"]}`, `"kind":"use","params":{"use_case":"medical"},"scope":{"all":true}`, Some},
		{stop + `{"use_cases":["medical/advice"]}`, `"kind":"use","params":{"use_case":"medical"},"scope":{"all":true}`, All},
		{stop + `{"models":["big"]}`, `"kind":"rate","params":{"metric":"requests","limit":1,"window":"1m"},"scope":{"all":true}`, Nobody},
	} {
		if got := CallersReached(n, parsed(t, "c-1", tc.ends)).RefusedBy(parsed(t, "c-2", tc.other)); got != tc.want {
			t.Errorf("%s ends: %s refuses %d, want %d", tc.ends, tc.other, got, tc.want)
		}
	}
	both := Remain(n, parsed(t, "c-1", block+`{"orgs":["acme","globex"]}`), []*correction.Correction{
		parsed(t, "c-2", block+`{"orgs":["acme"]}`), parsed(t, "c-3", block+`{"orgs":["initech"]}`), parsed(t, "c-4", block+`{"orgs":["globex","initech"]}`)})
	if got := strings.Join(both.All, " "); got != "c-2 c-4" || len(both.Restrict) != 2 {
		t.Errorf("between them: %q, %d", got, len(both.Restrict))
	}
}
