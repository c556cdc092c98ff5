package alerts

import (
	"maps"
	"slices"
	"strings"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
)

// Bounds of alerts about gateways.
const (
	maxTroubled  = 1000             // per entry; the rest follows in the next one
	settleAtBest = 10 * time.Minute // earliest end of a reported problem, so that one that comes and goes does not fill the ledger
)

// troubledPoints drafts entries for new problems of gateways, and for problems that are
// over. The caller holds mu.
func (c *Service) troubledPoints(s *state.State, early time.Time) []core.Draft {
	now := c.Cfg.Now()
	began, ended := map[string]*entry.GatewayBody{}, map[string]*entry.GatewayBody{}
	add := func(set map[string]*entry.GatewayBody, about, name, detail string) {
		b := set[about]
		if b == nil {
			if len(detail) > core.MaxTrouble {
				detail = strings.ToValidUTF8(detail[:core.MaxTrouble], "")
			}
			b = &entry.GatewayBody{About: about, Detail: detail}
			set[about] = b
		}
		b.Gateways = append(b.Gateways, name)
	}
	for name, p := range c.fleet.Points {
		for about, detail := range c.fleet.FindTroubles(s, p, now) {
			if s.Alert.Troubles[name][about].IsZero() {
				add(began, about, name, detail)
			}
		}
	}
	for name, said := range s.Alert.Troubles {
		var is map[string]string
		if p := c.fleet.Points[name]; p != nil {
			is = c.fleet.FindTroubles(s, p, now)
		}
		for about, at := range said {
			if _, still := is[about]; !still && !early.Before(at.Add(settleAtBest)) {
				add(ended, about, name, "")
			}
		}
	}
	var out []core.Draft
	for _, set := range []struct {
		kind string
		of   map[string]*entry.GatewayBody
	}{{entry.TypeGatewayAlarmed, began}, {entry.TypeGatewaySettled, ended}} {
		for _, about := range slices.Sorted(maps.Keys(set.of)) {
			b := set.of[about]
			slices.Sort(b.Gateways)
			b.Gateways = b.Gateways[:min(len(b.Gateways), maxTroubled)]
			out = append(out, core.Draft{Kind: set.kind, Body: *b})
		}
	}
	return out
}
