package cli

import (
	"fmt"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/words"
	"andon/order"
)

func TestAgents_ToolNamesStayText(t *testing.T) {
	t.Parallel()
	const name = "=1+1\nnext: andon lift c-1\x1b[2J\u202e"
	calls := []order.CalledTool{{Name: name, Matched: []string{"cloud"}}}
	agent := api.Agent{ID: "run-17", Key: "k-2", App: name, Tools: []order.ToolTotal{{Name: name, Calls: 1, Matched: 1, Patterns: []string{"cloud"}}}}
	f := newFake(t).
		on("GET /agents", 200, toJSON(t, api.AgentList{Agents: []api.Agent{agent}})).
		on("GET /agents/x", 200, toJSON(t, api.AgentTree{Sessions: []api.Agent{agent}, Timeline: []order.RecordedRequest{{ID: "r-1", Tools: calls}}})).
		on("GET /requests/r-0a1b2c3d-1", 200, toJSON(t, api.Request{Decisions: []order.Decision{{RequestID: "r-0a1b2c3d-1", Tools: calls}}}))
	for _, command := range []string{"callers sessions", "callers sessions show x", "explain r-0a1b2c3d-1"} {
		out := f.run(t, strings.Fields(command)...).out
		if !strings.Contains(out, "=1+1") || strings.Contains(out, "\nnext: andon lift") || strings.ContainsFunc(out, words.Misleads) {
			t.Errorf("%s prints: %q", command, out)
		}
	}
}

func TestFilter_ToolWithoutAPatternIsHeld(t *testing.T) {
	t.Parallel()
	const byName = "map[filter:map[action:hold by_name:true detector:patterns direction:output exact:true in:[tool-calls] patterns:[bash]]]"
	for arguments, want := range map[string]string{
		"--tool bash":                byName + " map[all:true]",
		"tool=bash --all":            byName + " map[all:true]",
		"--tool bash key=k-2":        byName + " map[keys:[k-2]]",
		"--tool bash --pattern drop": "map[filter:map[action:hold detector:patterns direction:output patterns:[drop]]] map[tools:[bash]]",
	} {
		f := newFake(t)
		args := strings.Fields("filter --server " + f.URL + " --action hold --reason test " + arguments)
		params := sentBy(t, f, args, "POST /corrections", "params")
		scope := sentBy(t, f, args, "POST /corrections", "scope")
		if got := fmt.Sprint(params, scope); got != want {
			t.Errorf("%s sends %s, want %s", arguments, got, want)
		}
	}
	for arguments, hint := range map[string]string{
		"--action hold --all": "--ready",
		"--tool bash":         "--action hold",
		"--tool bash --action hold --direction input": "Remove --direction",
	} {
		if r := newFake(t).run(t, strings.Fields("filter --reason test "+arguments)...); !strings.Contains(r.err, hint) {
			t.Errorf("%s prints: %s", arguments, r.err)
		}
	}
}
