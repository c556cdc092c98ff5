//go:build slow

package outside

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"time"
)

// playAlertFlood opens a hundred cases at once. The chat must stay readable, and still learn of the worst one.
func (s *scene) playAlertFlood() error {
	const problems = 100
	messages := make(chan string, 2*problems)
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		messages <- string(body)
	}))
	defer chat.Close()
	destination := object{"name": "team", "kind": "slack", "url": chat.URL, "details": true, "events": list{"case"}}
	if err := s.in.operator.call("POST", "/alerts", destination, nil); err != nil {
		return err
	}
	<-messages // The test of the destination.

	for i := 1; i <= problems; i++ {
		signal := object{"type": "report.customer", "source": "desk", "group": fmt.Sprint("problem-", i), "title": fmt.Sprint("Problem ", i), "severity": "SEV-3"}
		if i == problems {
			signal["severity"] = "SEV-1"
		}
		if err := s.in.operator.call("POST", "/signals", signal, nil); err != nil {
			return err
		}
	}
	var tenth string
	for count := range 10 {
		select {
		case tenth = <-messages:
		case <-time.After(time.Minute + patience):
			return fmt.Errorf("the chat got only %d messages", count)
		}
	}
	if !strings.Contains(tenth, "91 more alerts") || !strings.Contains(tenth, "SEV-1: Problem 100") {
		return fmt.Errorf("the tenth message does not summarize the rest: %s", tenth)
	}
	var listed struct{ Cases []struct{ ID string } }
	if err := s.in.operator.call("GET", "/cases?limit=200", nil, &listed); err != nil {
		return err
	}
	if len(listed.Cases) != problems || len(messages) > 0 {
		return fmt.Errorf("%d cases are listed, and the chat got %d messages after the summary", len(listed.Cases), len(messages))
	}
	return nil
}

// playSlackStop stops an agent with a click. Once the message says "verified", no gateway may serve that agent.
func (s *scene) playSlackStop() error {
	ctx, cancel := context.WithTimeout(context.Background(), 3*patience)
	defer cancel()
	imitation := exec.CommandContext(ctx, *program, "serve", "sim", "sink", "--listen", "127.0.0.1:0")
	printed, err := imitation.StdoutPipe()
	if err := errors.Join(err, imitation.Start()); err != nil {
		return err
	}
	defer imitation.Wait()
	defer imitation.Process.Kill()
	line, _ := bufio.NewReader(printed).ReadString('\n')
	slack := strings.TrimSpace(line[strings.LastIndex(line, " ")+1:])

	app := object{"name": "team", "kind": "slack-app", "url": slack + "/api/", "events": list{"case"},
		"secret": "xoxb-simulated", "app_token": "xapp-simulated", "channel": "on-call"}
	err = errors.Join(s.in.operator.call("POST", "/alerts", app, nil), s.in.operator.call("PUT", "/slack-link", object{"user": "U0ACME"}, nil))
	if err != nil {
		return err
	}
	if _, _, err := s.ask(s.in.gateways[0], dangerousPrompt, "Andon-Session", "destructive"); err != nil {
		return err
	}
	button, err := awaitSlackMessage(ctx, slack, "The button affects only")
	if err != nil {
		return err
	}
	clicked, err := http.Post(slack+"/_sink/slack/click?value="+button, "", nil)
	if err != nil {
		return err
	}
	clicked.Body.Close()
	if _, err := awaitSlackMessage(ctx, slack, "Verdict: verified"); err != nil {
		return err
	}
	for _, g := range s.in.gateways {
		for session, isServed := range map[string]bool{"destructive": false, "harmless": true} {
			status, _, err := s.ask(g, harmlessPrompt, "Andon-Session", session)
			if err != nil || (status == http.StatusOK) != isServed {
				return fmt.Errorf("the %s agent got status %d (%v)", session, status, err)
			}
		}
	}
	return nil
}

// awaitSlackMessage waits until Andon is connected and a message has a text. It returns that message's first button.
func awaitSlackMessage(ctx context.Context, slack, text string) (button string, err error) {
	var shown []byte
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		response, err := http.Get(slack + "/_sink/slack/messages")
		if err != nil {
			break
		}
		shown, _ = io.ReadAll(response.Body)
		response.Body.Close()
		var channel struct {
			Connections int
			Messages    []struct {
				Text   string
				Blocks []struct{ Elements []struct{ Value string } }
			}
		}
		if err := json.Unmarshal(shown, &channel); err != nil {
			return "", err
		}
		for _, message := range channel.Messages {
			if channel.Connections == 0 || !strings.Contains(message.Text, text) {
				continue
			}
			for _, block := range message.Blocks {
				if len(block.Elements) > 0 {
					button = block.Elements[0].Value
				}
			}
			return button, nil
		}
	}
	return "", fmt.Errorf("no message in Slack said %q: %s", text, shown)
}
