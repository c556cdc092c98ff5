package state

import (
	"slices"
	"time"

	"andon/internal/control/entry"
	"andon/internal/domain/effect"
	"andon/ledger"
	"andon/order"
)

// LimitedPeriod is a time during which a gateway reported that it could not enforce every correction.
type LimitedPeriod struct {
	Gateway string
	entry.Abilities
	effect.Period
}

// foldModeChanged remembers which change was recorded last, and adds the time in observe mode that was reported late.
func foldModeChanged(s *State, e ledger.Entry, b entry.ModeBody, _ *order.Order) (func(), error) {
	return func() {
		if b.Boot != "" {
			if s.ModeBoots == nil {
				s.ModeBoots = map[string]string{}
			}
			s.ModeBoots[b.Name] = b.Boot
		}
		if b.Mode != order.ModeObserve || b.Since.IsZero() {
			return
		}
		period := effect.Period{From: b.Since, Until: b.Until}
		if b.Until.IsZero() {
			period.Until = e.At.UTC() // The gateway's description begins the next period.
		}
		s.Limited = append(s.Limited, LimitedPeriod{b.Name, entry.Abilities{Observes: true}, period})
	}, nil
}

// noteAbilities starts or ends a gateway's LimitedPeriod if what it can enforce has changed.
func (s *State) noteAbilities(gateway string, now entry.Abilities, at time.Time) {
	for i := range s.Limited {
		if p := &s.Limited[i]; p.Gateway == gateway && p.Until.IsZero() {
			if p.Same(now) {
				return
			}
			p.Until = at
		}
	}
	if now.Observes || order.Limited(now.Endpoints) {
		s.Limited = append(s.Limited, LimitedPeriod{gateway, now, effect.Period{From: at}})
	}
}

// HasHookOrg reports whether a gateway answers Anthropic's hooks for an organization, whose callers need no API key.
func (s *State) HasHookOrg(org string) bool {
	isOfOrg := func(e order.Endpoint) bool { return e.Type == order.EndpointAnthropicHooks && e.Org == org }
	return slices.ContainsFunc(s.Limited, func(p LimitedPeriod) bool {
		return p.Until.IsZero() && slices.ContainsFunc(p.Endpoints, isOfOrg)
	})
}

// CountObserving returns how many gateways are in observe mode, and whether all of them are.
func (s *State) CountObserving() (count int, areAll bool) {
	for _, gateway := range s.Points {
		if gateway.Observes {
			count++
		}
	}
	return count, count > 0 && count == len(s.Points)
}
