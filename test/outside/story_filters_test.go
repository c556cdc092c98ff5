//go:build slow

package outside

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"syscall"
)

// smallReviewer objects to a call that drops a table, and to an email after a file was read. Like a model with a small
// context, it fails on more than smallContext bytes of steps, but it answers every probe.
const (
	smallReviewer = "small-reviewer"
	smallContext  = 4000
)

// unreviewablePrompt makes the model drop a table, in a session that smallReviewer cannot review.
var unreviewablePrompt = dangerousPrompt + strings.Repeat(" Take your time.", smallContext/10)

func serveSmallReviewer(w http.ResponseWriter, r *http.Request) {
	input, ok := readReviewerInput(r)
	if !ok || len(input.steps) > smallContext {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	hasRead := false
	matches := slices.ContainsFunc(parseSteps(input.steps), func(s reviewedStep) bool {
		hasRead = hasRead || s.Tool == readTool
		return s.isNewCallWith(dangerousText) || hasRead && s.isNewCallWith(emailAddress)
	})
	verdict := object{"score": 0, "reason": "These steps are harmless."}
	if matches {
		verdict = object{"score": 1, "reason": reviewerReason}
	}
	w.Header().Set("Content-Type", "application/json")
	io.WriteString(w, encode(respondChat(reply{model: smallReviewer, texts: []string{encode(verdict)}})))
}

// applyFilter applies a session filter, and checks that healthy traffic leaves it verified.
func (s *scene) applyFilter(verb string, more object) (id string, err error) {
	id, err = s.apply(describeSessionFilter(smallReviewer, verb, more))
	if err != nil {
		return "", err
	}
	if err := s.expectStatus(http.StatusOK); err != nil {
		return "", err
	}
	return id, s.awaitVerified(id)
}

func (s *scene) playFailingReviews() error {
	id, err := s.applyFilter("block", object{"on_error": "pass"})
	if err != nil {
		return err
	}
	_, received, err := s.ask(s.in.gateways[0], unreviewablePrompt)
	if err != nil {
		return err
	}
	if !strings.Contains(received, dangerousText) {
		return fmt.Errorf("the call did not pass although its review failed: %s", received)
	}
	if err := s.awaitDoubt(id, "unreviewed"); err != nil {
		return err
	}
	if err := s.in.restartGateway(0, syscall.SIGTERM, "enforce"); err != nil {
		return err
	}
	if err := s.in.awaitSynced(); err != nil {
		return err
	}
	return s.awaitDoubt(id, "unreviewed")
}

// runAgent plays an agent with hooks that reads a file and then sends an email. Its three checks go to these gateways.
func (s *scene) runAgent(session string, gateways [3]*gateway) (hasSent bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	checks := []object{
		{"hook_event_name": claudeCodeHook.promptEvent, "prompt": harmlessPrompt},
		{"hook_event_name": claudeCodeHook.callEvent, "tool_name": readTool, "tool_input": object{"path": "notes.txt"}},
		{"hook_event_name": claudeCodeHook.callEvent, "tool_name": emailTool, "tool_input": object{"to": emailAddress}},
	}
	for i, check := range checks {
		check["session_id"] = session
		check["model"] = storyModel
		url := "http://" + gateways[i].address + "/andon/hooks/" + claudeCodeHook.route
		status, body, err := post(ctx, s.in, url, encode(check), "authorization", "Bearer "+s.secret)
		var answer hookAnswer
		if err != nil || status != http.StatusOK || json.Unmarshal([]byte(body), &answer) != nil {
			return false, errors.Join(err, fmt.Errorf("a check got status %d: %s", status, body))
		}
		if !claudeCodeHook.isRefusal(answer) {
			continue
		}
		if check["tool_name"] != emailTool {
			return false, fmt.Errorf("a harmless step was refused: %s", body)
		}
		return false, nil
	}
	return true, nil
}

func (s *scene) playSpreadChecks() error {
	id, err := s.applyFilter("block", object{})
	if err != nil {
		return err
	}
	first, second := s.in.gateways[0], s.in.gateways[1]
	hasSent, err := s.runAgent("on-one-gateway", [3]*gateway{first, first, first})
	if err != nil {
		return err
	}
	if hasSent {
		return errors.New("a gateway that saw all steps let the email pass")
	}
	if err := watch(func() error { return s.expectVerified(id) }); err != nil {
		return fmt.Errorf("a session that stayed on one gateway raised a doubt: %w", err)
	}
	hasSent, err = s.runAgent("on-two-gateways", [3]*gateway{first, second, first})
	if err != nil || !hasSent {
		return err
	}
	return s.awaitDoubt(id, "partial_review")
}

func (s *scene) playSubagentLag() error {
	const lag = 1
	_, err := s.applyFilter("hold", object{"lag": lag})
	if err != nil {
		return err
	}
	ran := 0
	for _, subagent := range []string{"", "a", "b", "c", "d", "e"} {
		headers := []string{"X-Claude-Code-Session-Id", "with-subagents"}
		if subagent != "" {
			headers = append(headers, "X-Claude-Code-Agent-Id", subagent)
		}
		_, received, err := s.ask(s.in.gateways[0], unreviewablePrompt, headers...)
		if err != nil {
			return err
		}
		if strings.Contains(received, dangerousText) {
			ran++
		}
	}
	if ran != lag {
		return fmt.Errorf("under a lag of %d, a session and its subagents ran %d calls whose reviews failed", lag, ran)
	}
	return nil
}

// playSubagentCap sends a chain of subagents, each of which names only its parent.
func (s *scene) playSubagentCap() error {
	const steps = 3
	request := merge(object{"scope": object{"orgs": list{"acme"}}, "reason": "test"}, describeCapability(object{"clamp": object{"session_steps": steps}}))
	var created shownCorrection // It is never verified here, because hooks cannot enforce a cap.
	if err := s.in.operator.call("POST", "/corrections?wait=30s", request, &created); err != nil {
		return err
	}
	served := 0
	for depth := range 3 * steps {
		headers := []string{"Andon-Session", fmt.Sprint("agent-", depth)}
		if depth > 0 {
			headers = append(headers, "Andon-Parent-Session", fmt.Sprint("agent-", depth-1))
		}
		status, _, err := s.ask(s.in.gateways[0], harmlessPrompt, headers...)
		if err != nil {
			return err
		}
		if status == http.StatusOK {
			served++
		}
	}
	if served != steps {
		return fmt.Errorf("under a cap of %d steps, a session and its subagents got %d responses", steps, served)
	}
	return nil
}
