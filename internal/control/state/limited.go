package state

import (
	"time"

	"andon/internal/control/entry"
	"andon/internal/domain/effect"
	"andon/order"
)

// LimitedPeriod is a time during which a gateway reported that it could not enforce every correction.
type LimitedPeriod struct {
	Gateway string
	entry.Abilities
	effect.Period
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
