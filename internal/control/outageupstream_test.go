package control

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim/sink"
)

func TestSlackApp_OneClickFailsOverAnUpstream(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSlackWorld(t)
		w.c.registry.Configure([]api.Model{
			{Name: "large", Wire: "openai", Upstream: "primary"},
			{Name: "small", Wire: "openai", Upstream: "primary"},
			{Name: "text-embed", Wire: "openai", Upstream: "primary"},
			{Name: "spare", Wire: "openai", Upstream: "backup"},
		})
		w.reportFailures("gw-1", 1, "large", 24, map[string]string{"cause": "unreachable"})
		button := w.awaitButton("Fail over from primary")
		w.expectSlackTexts("This does not move text-embed", "andon failover --upstream primary large small --to spare")
		w.click(sink.SlackWorkspace, sink.SlackUser, button)
		time.Sleep(5 * time.Second)
		for id, model := range map[string]string{"c-1": "large", "c-2": "small"} {
			if made := w.get(id); !made.IsFailover() || made.Fallback != "spare" || made.Scope.Models[0] != model {
				t.Errorf("the click applied %s", jsonText(made))
			}
		}
	})
}

func TestSlackApp_TheButtonUsesOnlyConfiguredFallbacks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSlackWorld(t)
		w.c.registry.Configure([]api.Model{
			{Name: "large", Wire: "openai", Upstream: "primary", Fallback: "spare"},
			{Name: "private", Wire: "openai", Upstream: "primary"},
			{Name: "small", Wire: "openai", Upstream: "primary", Fallback: "spare"},
			{Name: "spare", Wire: "openai", Upstream: "backup"},
		})
		w.reportFailures("gw-1", 1, "large", 24, map[string]string{"cause": "unreachable"})
		button := w.awaitButton("Fail over from primary")
		w.expectSlackTexts("large to spare", "small to spare", "This does not move private")
		w.click(sink.SlackWorkspace, sink.SlackUser, button)
		time.Sleep(5 * time.Second)
		w.expectSlackTexts("Andon failed over 2 models. Skipped private: It has no configured fallback.")
	})
}

// expectSlackTexts checks that Slack's messages contain some texts.
func (w *slackWorld) expectSlackTexts(texts ...string) {
	w.t.Helper()
	messages := jsonText(w.app.Slack.Messages())
	for _, text := range texts {
		if !strings.Contains(messages, text) {
			w.t.Errorf("Slack was not told %q: %s", text, messages)
		}
	}
}
