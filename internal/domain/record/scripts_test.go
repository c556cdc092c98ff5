package record

import (
	"testing"
	"time"

	"andon/correction"
	"andon/order"
)

func newScriptCall(number int, org, session string) Call {
	c := newAgentCall(number)
	c.At = noon
	c.Session = session
	c.Request.Org = org
	c.Request.Generates = true
	c.Request.Tools = []string{"custom", correction.ScriptTool}
	return c
}

func TestScripts_FindsRecentSessionsWithoutHooks(t *testing.T) {
	t.Parallel()
	addParent := func(_ string, ids []string) []string {
		if ids[0] == "child" {
			return append(ids, "hooked")
		}
		return ids
	}
	check := newScriptCall(1, "acme", "hooked")
	check.Hook = "codex"
	hooks := New(Config{Now: fixed, Boot: "r-1-"}, names)
	fill(hooks, []Call{check})
	hooked := hooks.SearchScripts(nil, addParent).Hooked

	old := newScriptCall(2, "initech", "old")
	old.At = noon.Add(-order.ScriptsRecent - time.Minute)
	proxy := New(Config{Now: fixed, Boot: "r-1-"}, names)
	fill(proxy, []Call{old, newScriptCall(3, "acme", "hooked"), newScriptCall(4, "acme", "child"), newScriptCall(5, "globex", "hooked")})

	for _, c := range []struct {
		scope  correction.Scope
		hooked []uint64
		want   bool
	}{
		{correction.Scope{Orgs: []string{"acme"}}, nil, true},
		{correction.Scope{Orgs: []string{"acme"}}, hooked, false},
		{correction.Scope{Orgs: []string{"globex"}}, hooked, true},
		{correction.Scope{Orgs: []string{"initech"}}, nil, false},
		{correction.Scope{Orgs: []string{"acme"}, Sessions: []string{"child"}}, nil, true},
		{correction.Scope{Orgs: []string{"acme"}, Sessions: []string{"another"}}, nil, false},
	} {
		disable := correction.Correction{Kind: correction.Capability, Scope: c.scope, Reason: "test"}
		got, err := proxy.SearchScripts(c.hooked, addParent).Reaches(*disable.ForScriptTool(), nil, correction.At(noon))
		if got != c.want || err != nil {
			t.Errorf("%+v with %d hooked sessions: got %t, %v", c.scope, len(c.hooked), got, err)
		}
	}
}
