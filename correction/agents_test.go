package correction

import "testing"

func TestStopOfAnAgent_NamesTheAgent(t *testing.T) {
	t.Parallel()
	one := Scope{Sessions: []string{"run-17"}, Orgs: []string{"acme"}}
	for _, c := range []struct {
		level, title string
		scope        Scope
		stops        bool
	}{
		{"L3", "Agent session run-17 of acme stopped", one, true},
		{"L3", "Agent session auto-0123456789ab of API key k-1 stopped", Scope{Sessions: []string{"auto-0123456789ab"}, Keys: []string{"k-1"}}, true},
		{"L4", "Agent sessions a and b stopped (L4)", Scope{Sessions: []string{"a", "b"}}, true},
		{"L1", "New sessions stopped for agent session run-17 of acme (L1)", one, false},
		{"L3", "Model big stopped for agent session a", Scope{Sessions: []string{"a"}, Models: []string{"big"}}, false},
		{"L3", "All models stopped for API key k-1", Scope{Keys: []string{"k-1"}}, false},
	} {
		stop := Correction{Kind: Stop, Params: Params{Level: c.level}, Scope: c.scope}
		if stop.Title() != c.title || stop.StopsAgents() != c.stops {
			t.Errorf("got %q and %v, want %q and %v", stop.Title(), stop.StopsAgents(), c.title, c.stops)
		}
	}
}
