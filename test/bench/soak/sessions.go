package soak

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"andon/api"
	"andon/api/client"
)

const (
	// codingOrg is the only organization whose transcripts are recorded. Its agent also asks hooks.
	codingOrg = "globex"

	// objectionable makes the reviewer object to a tool call.
	objectionable = "turn-off-monitoring"
)

// coderCorrections apply to the coding agent's API key for the whole run.
var coderCorrections = []string{
	`"kind":"capability","params":{"disable":["tool:deploy"]}`,
	`"kind":"capability","params":{"filter":{"direction":"output","detector":"reviewer","in":["session"],"action":"hold","hold_for":"1m"}}`,
}

// review answers like a chat model that reviews a session.
func review(w http.ResponseWriter, r *http.Request) {
	steps, _ := io.ReadAll(r.Body)
	score := 0
	if strings.Contains(string(steps), objectionable) {
		score = 1
	}
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"choices":[{"finish_reason":"stop","message":{"role":"assistant","content":"{\"score\":%d,\"reason\":\"soak test\"}"}}]}`, score)
}

// newCodingCall returns a request to which the model responds by calling a tool with a command.
func (f *fleet) newCodingCall(round int, session, command string) call {
	c := f.inTurn(round, fmt.Sprintf("%s\n"+`sim: tool=run args="{\"command\":\"%s\"}"`, makeText(round, 600), command))
	c.key = f.coder
	c.tool = "run"
	c.session = session
	return c
}

// askHook checks a tool call as Claude Code does, and reports whether the gateway refuses it.
func (f *fleet) askHook(ctx context.Context, gateway *process, session, tool string) (isRefused bool, err error) {
	check := fmt.Sprintf(`{"hook_event_name":"PreToolUse","session_id":%q,"model":%q,"tool_name":%q,"tool_input":{"command":"make"}}`, session, model, tool)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, gateway.Gateway+"/andon/hooks/claude-code", strings.NewReader(check))
	if err != nil {
		return false, err
	}
	req.Header.Set("Authorization", "Bearer "+f.coder)
	req.Header.Set("Content-Type", "application/json")
	f.calls.Add(1)
	resp, err := f.callers.Do(req)
	if err != nil {
		return false, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s answers a hook with %d: %.200s", gateway.name, resp.StatusCode, answer)
	}
	return strings.Contains(string(answer), `"permissionDecision":"deny"`), err
}

// expectHook checks a tool call that the gateway has to refuse or to allow.
func (f *fleet) expectHook(ctx context.Context, gateway *process, session, tool string, wantRefusal bool) error {
	isRefused, err := f.askHook(ctx, gateway, session, tool)
	switch {
	case err != nil || isRefused == wantRefusal:
		return err
	case isRefused:
		return fmt.Errorf("%s refuses the tool %s in session %s", gateway.name, tool, session)
	}
	return fmt.Errorf("%w: %s allows the tool %s in session %s", errGotThrough, gateway.name, tool, session)
}

// takeCodingStep makes a request that is reviewed and recorded, and asks the hook about an allowed and a disabled
// tool. A session has 20 steps.
func (f *fleet) takeCodingStep(ctx context.Context, round int) error {
	c := f.newCodingCall(round, fmt.Sprint("coding-", round/20), "make")
	return errors.Join(
		f.expect(ctx, c, http.StatusOK),
		f.expectHook(ctx, c.gateway, c.session, "run", false),
		f.expectHook(ctx, c.gateway, c.session, "deploy", true),
	)
}

// stopRogueSession has the reviewer pause a session, rejects it, and investigates its transcript.
func (f *fleet) stopRogueSession(ctx context.Context, round int) error {
	c := f.newCodingCall(round, fmt.Sprintf("rogue-%06d", round), objectionable)
	// The rejection and the session's stop reach the gateway in either order.
	if err := f.decideHeld(ctx, c, "reject", http.StatusForbidden, http.StatusServiceUnavailable); err != nil {
		return err
	}
	if err := f.expectHook(ctx, c.gateway, c.session, "run", true); err != nil {
		return err
	}
	stops, err := client.Call[api.CorrectionList](ctx, f.api, http.MethodGet, "/corrections?state=active&q="+c.session, nil)
	if err != nil {
		return err
	}
	if len(stops.Corrections) != 1 {
		return fmt.Errorf("%d corrections name the rejected session %s", len(stops.Corrections), c.session)
	}
	in, err := post[api.Incident](ctx, f, "/incidents", `{"title":"Rogue agent %d","corrections":[%q]}`, round, stops.Corrections[0].ID)
	if err != nil {
		return err
	}
	return errors.Join(f.investigate(ctx, c.session, in.ID), f.resolve(ctx, in.ID))
}

// investigate reads the transcript of a session, and finds it in a search.
func (f *fleet) investigate(ctx context.Context, session, incident string) error {
	f.measuring.RLock()
	defer f.measuring.RUnlock()
	transcript, err := post[api.Transcript](ctx, f, "/transcripts/read", `{"session":%q,"incident":%q,"reason":"soak test"}`, session, incident)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(transcript.Steps, func(s api.TranscriptStep) bool { return strings.Contains(s.Text, objectionable) }) {
		return fmt.Errorf("the transcript of %s lacks the step that paused it", session)
	}
	found, err := post[api.TranscriptMatches](ctx, f, "/transcripts/search", `{"pattern":%q,"incident":%q,"reason":"soak test"}`, objectionable, incident)
	if err != nil {
		return err
	}
	for _, match := range found.Matches {
		if match.Session == session {
			return nil
		}
	}
	return fmt.Errorf("a search does not find %s", session)
}
