package preview

import (
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
)

// callRoute is how a gateway follows pins and fallbacks for a call.
type callRoute struct {
	by      string               // the model that answers; "" if the call is refused
	refused []string             // ids of the corrections that refuse the model that was asked for
	later   []string             // ids of the others, which refuse its fallbacks
	pins    []string             // ids of the pins that choose a version
	calls   []correction.Request // what was decided, in order
}

// routeOf follows a caller's call to m under a policy. A model without a name answers nothing.
func routeOf(p *correction.Policy, models map[string]api.Model, m api.Model, caller *correction.Request, now time.Time) (r callRoute) {
	on := core.ModelApis(&m)
	for hop := range mostHops + 1 {
		var ok bool
		if on, ok = common(on, core.ModelApis(&m)); m.Name == "" || !ok {
			break
		}
		rules, next := r.decide(p, models, m, *caller, now)
		if len(rules) == 0 {
			r.by = m.Name
			break
		}
		for _, rule := range rules {
			if id := rule.Correction.ID; hop == 0 {
				r.refused = append(r.refused, id)
			} else if !slices.Contains(r.refused, id) && !slices.Contains(r.later, id) {
				r.later = append(r.later, id)
			}
		}
		m = models[next]
	}
	return r
}

// decide returns the rules that refuse a call to m, or to the version that a pin requires instead,
// and the fallback that they permit.
func (r *callRoute) decide(p *correction.Policy, models map[string]api.Model, m api.Model, q correction.Request, now time.Time) (refused []*correction.Rule, fallback string) {
	var v correction.Verdict
	for range 2 {
		called := core.ModelCalled(&m)
		q.Model, q.Version, q.Derivative, q.Features = called.Model, called.Version, called.Derivative, called.Features
		r.calls = append(r.calls, q)
		p.Decide(&q, correction.At(now), &v)
		pin, _ := v.Pin()
		if pin != "" && !slices.Contains(r.pins, v.Pins[0].Correction.ID) {
			r.pins = append(r.pins, v.Pins[0].Correction.ID)
		}
		switch {
		case !v.Allowed():
			return v.Refused, v.Fallback(m.Fallback)
		case pin == "" || pin == m.Version:
			return nil, ""
		case pin != models[m.Name].Version && !slices.Contains(slices.Collect(maps.Values(m.Versions)), pin):
			unknown := correction.Verdict{Refused: v.Pins[:1]}
			return unknown.Refused, unknown.Fallback("")
		}
		m.Version = pin
	}
	return nil, ""
}
