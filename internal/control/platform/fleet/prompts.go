package fleet

import (
	"context"
	"time"

	"andon/api"
	"andon/internal/control/platform/registry"
	"andon/order"
)

// promptsTime is how long a question about system prompts waits for a silent gateway.
const promptsTime = 2 * time.Second

// AskAboutPrompts passes each gateway's answer to add, and returns the gateways that gave none.
func (c *Service) AskAboutPrompts(ctx context.Context, ask *order.PromptsAsk, add func(gateway string, answer *order.Prompts)) ([]api.MissingRecord, error) {
	question := registry.Question{Subject: order.SubjectRequests, Body: order.RequestsAsk{Prompts: ask}, Within: promptsTime}
	answers, err := registry.Ask(ctx, c.registry, question, func(gateway string, a *order.Requests) registry.Extent {
		if a.Prompts == nil {
			return registry.Extent{Why: "the gateway does not compare system prompts"}
		}
		add(gateway, a.Prompts)
		return registry.Extent{}
	})
	return answers.Gaps, err
}
