package preview

import (
	"cmp"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/effect"
	"andon/order"
)

func TestSubstitute_CountsByAPI(t *testing.T) {
	models := effect.NewCatalog([]effect.Entry{
		{Name: "gpt", API: "openai"},
		{Name: "mini", API: "openai"},
		{Name: "claude", API: "anthropic"},
		{Name: "haiku", API: "anthropic"},
		{Name: "claude-chat", API: "openai", SameAs: "claude", ChatOnly: true, IgnoresSchemas: true},
	})
	for _, test := range []struct {
		model, fallback   string
		served            int64
		unknown, warnings int
	}{
		{model: "gpt", fallback: "mini", served: 106},
		{model: "gpt", fallback: "claude"},
		{model: "gpt", fallback: "claude-chat", served: 4, unknown: 1, warnings: 1},
		{model: "claude", fallback: "haiku", served: 2, unknown: 1},
		{model: "claude", fallback: "gpt", served: 4, unknown: 1},
		{model: "haiku", fallback: "gpt"},
	} {
		stop := &correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L2"},
			Scope: correction.Scope{Models: []string{test.model}}, Fallback: test.fallback}
		snapshot := effect.Snapshot{Models: models}
		forecast := snapshot.ForecastRefused(stop)
		var v api.Preview
		for _, model := range models.Sorted() {
			v.Instead = append(v.Instead, insteadOf(model, forecast, forecast)...)
		}
		var m Merged
		m.Add(&order.Preview{Gateway: "older", Refused: 100, Models: []order.Reach{{Name: test.model, Requests: 100}}})
		m.Add(&order.Preview{Gateway: "current", Refused: 7,
			Models: []order.Reach{{Name: test.model, Requests: 7, NoReroute: 1, Chat: 4, ChatSchema: 3, NotChat: 2}}})
		m.substitute(&v, stop, models)
		served := *cmp.Or(v.Substituted, new(int64))
		if served != test.served || len(v.Unknown) != test.unknown || len(v.Warnings) != test.warnings {
			t.Errorf("%+v: %d are served, with %q and %v", test, served, v.Unknown, v.Warnings)
		}
	}
}
