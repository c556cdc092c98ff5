package alerts

import (
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/problem"
)

// settleAtBest is the earliest end of a reported problem, so that one that comes and goes does not fill the ledger.
const settleAtBest = 10 * time.Minute

// findGatewayKind returns the kind of problem that an alert of the event gateway reports.
func findGatewayKind(a *state.Alert) *problem.Kind {
	switch a.Key {
	case entry.TroubleNoneLeft:
		return problem.NoGateway
	case entry.TroubleCrashing:
		return problem.Crashing
	}
	return problem.Gateway
}

// skipsGatewayAlert reports whether an alert is about gateways, and not for this destination. A pager gets only the
// problems that page. A chat that knows that no gateway is left need not hear that they have stopped reporting.
func (e *destination) skipsGatewayAlert(s *state.State, a *state.Alert) bool {
	switch {
	case a.Event != alertevent.Gateway:
		return false
	case e.Kind == api.AlertPagerDuty:
		return !findGatewayKind(a).Pages
	}
	return e.IsChat() && !a.Over && a.Key == entry.TroubleSilent && len(s.ListTroubled(entry.TroubleNoneLeft)) > 0
}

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
	for name, p := range c.registry.Points {
		for about, detail := range c.registry.FindTroubles(s, p, now) {
			if !s.HasTrouble(name, about) {
				add(began, about, name, detail)
			}
		}
	}
	for name, said := range s.Alert.Troubles {
		var is map[string]string
		if p := c.registry.Points[name]; p != nil {
			is = c.registry.FindTroubles(s, p, now)
		}
		for about, at := range said {
			if about == entry.TroubleNoneLeft {
				continue // Package registry ends this problem for all gateways at once.
			}
			_, continues := is[about]
			mayEnd := about == entry.TroubleCrashing || !early.Before(at.Add(settleAtBest)) // Crashes have their own delay.
			if !continues && mayEnd {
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
			b.Gateways = b.Gateways[:min(len(b.Gateways), entry.MaxTroubled)] // The rest follows in the next entry.
			out = append(out, core.Draft{Kind: set.kind, Body: *b})
		}
	}
	return out
}
