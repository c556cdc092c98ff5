package drills

import (
	"context"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim"
)

func TestFallbackDrill_FindsARequestThatTheModelTakes(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		provider, err := sim.New(sim.Config{Network: bubble.Hosts(t).Host("provider"), Listen: ":80"})
		if err != nil {
			t.Fatal(err)
		}
		if err := provider.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		defer provider.Stop(context.Background())
		countServed := func(model string, routes ...api.ModelRoute) int {
			l := &load{gateway: "http://provider", calls: 5, parallel: 2, http: bubble.Client(t)}
			l.buildRequests(&api.Model{Name: model, Wire: "openai", Routes: routes})
			l.run(t.Context())
			return len(l.took)
		}
		for _, model := range []string{sim.ResponsesModel, sim.OldLimitModel, sim.NewLimitModel, sim.ThinkingModel} {
			if served := countServed(model); served != 5 {
				t.Errorf("%s has served %d of 5 requests", model, served)
			}
		}
		if countServed(sim.EmbeddingModel, api.ModelRoute{API: "openai.embeddings"}) != 5 {
			t.Error("a model whose callers ask for embeddings fails the drill")
		}
		if countServed(sim.EmbeddingModel) > 0 || countServed(sim.ResponsesModel, api.ModelRoute{API: "openai.chat"}) > 0 {
			t.Error("a model passes the drill on a route that its callers may not use")
		}
	})
}
