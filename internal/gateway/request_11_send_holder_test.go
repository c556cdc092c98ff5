package gateway

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// addChangedGateway starts a gateway that has seen no earlier turn, and whose configuration differs.
func (p *twoProviders) addChangedGateway(name string, change func(*Config)) *Gateway {
	return p.start(p.sim, func(c *Config) {
		p.configure(c)
		c.Name = name
		change(c)
	})
}

func TestHolder_APinDoesNotMoveConversationsToTheFallback(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startTwoProviders(t, "all")
		gateways := map[string]*Gateway{
			"the same upstream": p.addChangedGateway("same-upstream", func(c *Config) { c.Models[1].Upstream = "first" }),
			"the same account": p.addChangedGateway("same-account", func(c *Config) {
				c.Upstreams[1].BaseURL = c.Upstreams[0].BaseURL
				c.Upstreams[1].Key = c.Upstreams[0].Key
			}),
		}
		for path := range storedAPIs {
			for name, g := range gateways {
				_, seen := continueStored(t, g, path, "")
				_, unseen := continueStored(t, p.g, path, "")
				id := p.apply(3, pinToVersionZero)
				for _, previous := range []string{seen, unseen} {
					before := len(received(t, p.sim))
					a, _ := continueStored(t, g, path, previous)
					if a.status != http.StatusUnprocessableEntity || !strings.Contains(a.body, id) {
						t.Errorf("%s with a fallback at %s: want the error of %s, got %d %s", path, name, id, a.status, a.body)
					}
					if n := len(received(t, p.sim)) - before; n != 1 {
						t.Errorf("%s with a fallback at %s: the providers got %d requests, want 1", path, name, n)
					}
				}
				p.lift(3, id)
			}
		}
	})
}

func TestHolder_AnUnknownIDSendsThePromptNowhereElse(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startTwoProviders(t, "all")
		for _, fallbackAt := range []string{"first", "second", "third"} {
			g := p.addChangedGateway("at-"+fallbackAt, func(cfg *Config) { cfg.Models[1].Upstream = fallbackAt })
			before := len(received(t, p.sim))
			a, _ := continueStored(t, g, "/v1/responses", "resp_sim_mistyped")
			if a.status/100 != 4 || !strings.Contains(a.body, "previous_response_not_found") || a.header.Get("Andon-Fallback-From") != "" {
				t.Errorf("with the fallback at %s, the caller got %d %v %s", fallbackAt, a.status, a.header, a.body)
			}
			var asked []string
			for _, request := range received(t, p.sim)[before:] {
				var sent struct{ Model string }
				json.Unmarshal([]byte(request.Body), &sent)
				if sent.Model != "" {
					asked = append(asked, sent.Model)
				}
			}
			if !slices.Equal(asked, []string{"sim-large"}) {
				t.Errorf("with the fallback at %s, the request went to %v", fallbackAt, asked)
			}
		}
	})
}
