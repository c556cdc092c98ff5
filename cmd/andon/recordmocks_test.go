//go:build slow

package main

import (
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"
)

// reviewer VARIABLE WORD: serves a chat detector that flags every session with a word, and sets the variable to its URL.
func cmdReviewer(ts *testscript.TestScript, neg bool, args []string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		verdict := `{"score":0,"reason":"The steps are harmless."}`
		if strings.Contains(string(body), args[1]) {
			verdict = `{"score":1,"reason":"A step has the word."}`
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"choices":[{"finish_reason":"stop","message":{"role":"assistant","content":%q}}]}`, verdict)
	}))
	ts.Defer(server.Close)
	ts.Setenv(args[0], server.URL)
}

// check-tool TOOL: asks the hook for Claude Code at GATEWAY whether a tool may run. The answer is stdout.
// The hook must allow the tool, or with ! refuse it.
func cmdCheckTool(ts *testscript.TestScript, neg bool, args []string) {
	check := fmt.Sprintf(`{"hook_event_name":"PreToolUse","session_id":"hooked","tool_name":%q,"tool_input":{}}`, args[0])
	req, err := http.NewRequest(http.MethodPost, ts.Getenv("GATEWAY")+"/andon/hooks/claude-code", strings.NewReader(check))
	ts.Check(err)
	req.Header.Set("Authorization", "Bearer "+ts.Getenv("KEY"))
	req.Header.Set("Content-Type", "application/json")
	resp, err := anybody.Do(req)
	ts.Check(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	ts.Check(err)
	if resp.StatusCode != http.StatusOK {
		ts.Fatalf("the hook answered with %s: %s", resp.Status, body)
	}
	var answer struct {
		Output struct {
			Decision string `json:"permissionDecision"`
		} `json:"hookSpecificOutput"`
	}
	ts.Check(json.Unmarshal(body, &answer))
	if refused := answer.Output.Decision == "deny"; refused != neg {
		ts.Fatalf("unexpected answer for the tool %s: %s", args[0], body)
	}
	_, err = ts.Stdout().Write(body)
	ts.Check(err)
}

// aliasing VARIABLE NAME: serves a provider whose responses all name one model, and sets the variable to its URL.
func cmdAliasing(ts *testscript.TestScript, _ bool, args []string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"id":"c1","model":%q,"choices":[{"index":0,"finish_reason":"stop","message":{"role":"assistant","content":"Hello."}}]}`, args[1])
	}))
	ts.Defer(server.Close)
	ts.Setenv(args[0], server.URL)
}

// call-often MODEL: sends enough requests for a stop to cover the model's name.
func cmdCallOften(ts *testscript.TestScript, _ bool, args []string) {
	for range 25 {
		cmdCall(ts, false, []string{"200", args[0]})
	}
}
