//go:build gosdk

package sdktest

import (
	"fmt"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/sim/sink"
)

// validateSlackMessages runs the validators of Slack's Python SDK.
func validateSlackMessages(t *testing.T, messages ...string) error {
	command := exec.CommandContext(t.Context(), python(t), "slack_blocks.py")
	command.Dir = folder(t, "python")
	command.Stdin = strings.NewReader(strings.Join(messages, "\n"))
	if printed, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, printed)
	}
	return nil
}

// Every alert is a card, so these are all the shapes that a message to a Slack webhook can have.
func TestSlack_MessagesPassTheValidators(t *testing.T) {
	receiver, err := sink.New(sink.NewSecret(), time.Now)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(receiver)
	defer server.Close()
	sender := channel.Sender{HTTP: server.Client(), Now: time.Now}
	target := channel.Target{Kind: channel.Slack, Address: server.URL + sink.SlackPath}
	for _, text := range []string{"An agent called DROP TABLE", "<!channel>", strings.Repeat("&", 5000), strings.Repeat("語", 5000)} {
		for _, card := range []channel.Card{
			{Title: text},
			{Title: text, Link: server.URL, LinkLabel: "Open in Andon"},
			{Title: text, Text: text, Link: server.URL + "/triage/t-1", LinkLabel: text},
		} {
			if _, err := sender.SendCard(t.Context(), target, &card); err != nil {
				t.Fatal(err)
			}
		}
	}
	var messages []string
	for _, request := range receiver.Taken() {
		messages = append(messages, string(request.Payload))
	}
	if err := validateSlackMessages(t, messages...); err != nil {
		t.Error(err)
	}
	tooLong := strings.ReplaceAll(messages[0], "DROP TABLE", strings.Repeat("x", 3001))
	if validateSlackMessages(t, tooLong) == nil {
		t.Error("the validators accept a section that is too long")
	}
}
