package cli

import (
	"fmt"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words"
	"andon/order"
)

func TestAgents_ToolNamesStayText(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const name = "=1+1\nnext: andon lift c-1\x1b[2J\u202e"
		calls := []order.CalledTool{{Name: name, Matched: []string{"cloud"}}}
		agent := api.Agent{ID: "run-17", Key: "k-2", App: name, Tools: []order.ToolTotal{{Name: name, Calls: 1, Matched: 1, Patterns: []string{"cloud"}}}}
		f := newFake(t).
			on("GET /agents", 200, toJSON(t, api.AgentList{Agents: []api.Agent{agent}})).
			on("GET /agents/x", 200, toJSON(t, api.AgentTree{Sessions: []api.Agent{agent}, Timeline: []order.RecordedRequest{{ID: "r-1", Tools: calls}}})).
			on("GET /requests/r-0a1b2c3d-1", 200, toJSON(t, api.Request{Decisions: []order.Decision{{RequestID: "r-0a1b2c3d-1", Tools: calls}}}))
		for _, command := range []string{"agents", "agents show x", "explain r-0a1b2c3d-1"} {
			out := f.run(t, strings.Fields(command)...).out
			if !strings.Contains(out, "=1+1") || strings.Contains(out, "\nnext: andon lift") || strings.ContainsFunc(out, words.Misleads) {
				t.Errorf("%s prints: %q", command, out)
			}
		}
	})
}

func TestFilter_ToolWithoutAPatternIsHeld(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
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
			"--action hold --all":                         "--ready",
			"--tool bash --action hodl":                   `no filter action "hodl"`,
			"--tool bash":                                 "--action hold",
			"--tool bash --action hold --direction input": "Remove --direction",
		} {
			if r := newFake(t).run(t, strings.Fields("filter --reason test "+arguments)...); !strings.Contains(r.err, hint) {
				t.Errorf("%s prints: %s", arguments, r.err)
			}
		}
	})
}

func TestListFlags_NeverCutAtALineBreak(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		for _, args := range [][]string{{"filter", "--tool", "a\nb"}, {"block", "--user", "a\n"}, {"keys", "create", "--app", "a,b\nc"}} {
			if r := f.run(t, args...); r.code != term.ExitUsage || !strings.Contains(r.err, "has a line break") {
				t.Errorf("%q exits with %d: %s", args, r.code, r.err)
			}
		}
		args := []string{"--server", f.URL, "block", "--user", "\"a\nb\"", "--reason", "x"}
		if got := fmt.Sprint(sentBy(t, f, args, "POST /corrections", "scope", "users")); got != "[a\nb]" {
			t.Errorf("a quoted name is sent as %q", got)
		}
	})
}

func TestHeldToolCall_IsNamedWithItsDeadlines(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const hold = `{"id":"h-1","correction":"c-3","model":"coder","tool":"bash","session":"run-17","until":"2026-11-20T12:01:40Z","excerpt":"secret"}`
		f := newFake(t).on("GET /points", 200, `{"points":[]}`).on("GET /corrections", 200, `{"corrections":[]}`).on("GET /holds", 200, `{"holds":[`+hold+`]}`)
		f.run(t, "status").want(t, 0, `A call to tool "bash" from coder in agent session "run-17"`, "next: andon approvals held")
		f.run(t, "approvals", "held").want(t, 0, "The hold expires in 100s.", "after 50 seconds")
	})
}
