package fleet

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/order"
)

// SamePlace reports whether two pins apply to the same calls.
func SamePlace(a, b *correction.Correction) bool {
	return a.Share == b.Share && reflect.DeepEqual(a.Scope, b.Scope) && reflect.DeepEqual(a.Except, b.Except)
}

// OtherPins returns the active and scheduled pins to other versions that may apply to the
// same calls as a pin, and that it does not replace.
func OtherPins(s *state.State, cor *correction.Correction, now time.Time) (out []*state.Record) {
	if cor.Params.Pin == "" || cor.Mode == correction.Shadow {
		return nil
	}
	apart := func(a, b []string) bool {
		return len(a) > 0 && len(b) > 0 && !slices.ContainsFunc(a, func(v string) bool { return slices.Contains(b, v) })
	}
	for _, r := range s.Unended {
		if r.Params.Pin == "" || r.Params.Pin == cor.Params.Pin || r.Mode == correction.Shadow || r.ID == cor.ID || r.Status(now).Ended() ||
			apart(r.Scope.Models, cor.Scope.Models) || apart(r.Scope.Surfaces, cor.Scope.Surfaces) || apart(r.Scope.Orgs, cor.Scope.Orgs) || apart(r.Scope.Keys, cor.Scope.Keys) ||
			!cor.StartsAt.After(now) && r.Status(now).Active() && SamePlace(&r.Correction, cor) {
			continue
		}
		out = append(out, r)
	}
	return out
}

// PinMismatch says which gateway has seen another model answer for a pin's version. It returns "" if none has.
// The caller holds mu.
func (c *Service) PinMismatch(pin *correction.Correction) string {
	if pin.Params.Pin == "" {
		return ""
	}
	text := ""
	for _, p := range c.registry.Ordered() {
		text = cmp.Or(text, describePinMismatch(pin, p.Gateway, p.PinMismatches))
	}
	for i := range c.hits.Processes {
		former := &c.hits.Processes[i]
		found := describePinMismatch(pin, former.Gateway, former.PinMismatches)
		if found != "" && slices.ContainsFunc(c.registry.Ordered(), func(p *registry.Point) bool { return c.hasReplaced(p, former) }) {
			text = cmp.Or(text, found)
		}
	}
	return text
}

// describePinMismatch returns what one gateway has reported against a pin, or "".
func describePinMismatch(pin *correction.Correction, gateway string, reported []order.PinMismatch) string {
	for _, m := range reported {
		if m.Pin == pin.ID {
			return fmt.Sprintf("gateway %s requested the pinned version %s, but the provider responded with %q", gateway, pin.Params.Pin, api.Short(m.Answered))
		}
	}
	return ""
}
