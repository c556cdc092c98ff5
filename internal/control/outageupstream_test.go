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
		w.click(sink.SlackWorkspace, sink.SlackUser, w.awaitButton("Fail over from primary"))
		time.Sleep(5 * time.Second)
		for id, model := range map[string]string{"c-1": "large", "c-2": "small"} {
			if made := w.get(id); !made.IsFailover() || made.Fallback != "spare" || made.Scope.Models[0] != model {
				t.Errorf("the click applied %s", jsonText(made))
			}
		}
		if messages := jsonText(w.app.Slack.Messages()); !strings.Contains(messages, "Skipped text-embed") {
			t.Errorf("the skipped model is not named: %s", messages)
		}
	})
}
