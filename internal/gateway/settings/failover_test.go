package settings

import (
	"fmt"
	"strings"
	"testing"
)

func TestCheck_Failover(t *testing.T) {
	for want, m := range map[string]Model{
		"unknown value":             {OnFailing: "refuse", Fallback: "b"},
		"requires a fallback model": {OnWithdrawn: UseFallback},
		"uses the anthropic API":    {OnFailing: UseFallback, Fallback: "b"},
	} {
		g := Default()
		g.Upstreams = []Upstream{{Name: "u", Wire: "openai", BaseURL: "https://u.example"}, {Name: "v", Wire: "anthropic", BaseURL: "https://v.example"}}
		m.Name, m.Upstream = "a", "u"
		g.Models = []Model{m, {Name: "b", Upstream: "v"}}
		if got := fmt.Sprint(g.Check()); !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}
