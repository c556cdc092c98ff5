package overview

import (
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// usageSources returns an item for each usage source that has been failing for a while, or that misses the gateways' own
// tokens. A bypass has its case instead.
func (m *maker) usageSources() (out []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListUsageSources).With("since", m.now.UTC().Format(time.RFC3339))) // It needs no counts.
	for _, source := range got.Sources {
		item := api.WaitingItem{
			Kind:   problem.Source.Name,
			ID:     source.Name,
			Late:   true,
			Action: words.ShowTraffic.New().Switch("sources"),
			Route:  ops.ListUsageSources.Spec.RequestLine(),
		}
		switch {
		case !source.FailingSince.IsZero():
			item.Says = "Usage source " + source.Name + " has been failing for " + words.Span(m.now.Sub(source.FailingSince).Truncate(time.Minute))
			item.Details = "Andon cannot detect bypasses or confirm stops at upstream " + source.Upstream + ": " + source.Error
		case len(source.MissedModels) > 0:
			item.Says = "Usage source " + source.Name + " misses the gateways' own tokens of " + words.Few(source.MissedModels, 3)
			item.Details = "It could miss a bypass too. Check that it covers every replica or account of upstream " + source.Upstream
		default:
			continue
		}
		out = append(out, item)
	}
	return out, err
}
