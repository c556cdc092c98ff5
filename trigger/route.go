package trigger

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
)

// counter counts the signals of one or more rules.
type counter interface {
	// take counts a signal that was observed at a time. input says which of the counter's matches it has.
	take(s *taken, at int64, input int)
	// advance says that the signals up to a time are complete.
	advance(complete int64)
	status(now int64, into map[string]Status)
	firsts(into map[string]time.Time)
	overdue() (Late, bool)
}

// route leads the signals of a match to a counter.
type route struct {
	where  []condition // without the one under which the route is found
	when   cel.Program // or nil
	to     counter
	input  int
	usage  *usage
	absent bool // its rule waits for signals to stop
}

type condition struct{ field, value string }

// routes are the routes of one type of signal. Those with conditions are found by the value of one of
// them, so that a signal costs nothing for the rules that it does not match.
type routes struct {
	always []*route
	fields []routesByValue
}

type routesByValue struct {
	field  string
	routes map[string][]*route
}

// route adds a route.
func (e *Engine) route(m Match, r *route) (err error) {
	if m.When != "" {
		if r.when, err = compileWhen(m.When); err != nil {
			return fmt.Errorf("the \"when\" condition is invalid: %w", err)
		}
	}
	all := e.routes[m.Signal]
	if all == nil {
		all = &routes{}
		e.routes[m.Signal] = all
	}
	if len(m.Where) == 0 {
		all.always = append(all.always, r)
		return nil
	}
	var best map[string][]*route // of the field whose value the fewest routes have
	bestField := ""
	fields := slices.Sorted(maps.Keys(m.Where))
	for _, field := range fields {
		if by := all.by(field); best == nil || len(by[m.Where[field]]) < len(best[m.Where[bestField]]) {
			best, bestField = by, field
		}
	}
	for _, field := range fields {
		if field != bestField {
			r.where = append(r.where, condition{field, m.Where[field]})
		}
	}
	best[m.Where[bestField]] = append(best[m.Where[bestField]], r)
	return nil
}

func (all *routes) by(field string) map[string][]*route {
	i := slices.IndexFunc(all.fields, func(f routesByValue) bool { return f.field == field })
	if i < 0 {
		i = len(all.fields)
		all.fields = append(all.fields, routesByValue{field, map[string][]*route{}})
	}
	return all.fields[i].routes
}

// match appends the routes that a signal matches.
func (all *routes) match(out []*route, s *Signal) []*route {
	for _, r := range all.always {
		if r.matches(s) {
			out = append(out, r)
		}
	}
	var one [1]string
	for _, f := range all.fields {
		values := s.Values(f.field, &one)
		for i, v := range values {
			if slices.Contains(values[:i], v) {
				continue
			}
			for _, r := range f.routes[v] {
				if r.matches(s) {
					out = append(out, r)
				}
			}
		}
	}
	return out
}

func (r *route) matches(s *Signal) bool {
	if s.Repeated && !r.absent {
		return false
	}
	var one [1]string
	for _, c := range r.where {
		if !slices.Contains(s.Values(c.field, &one), c.value) {
			return false
		}
	}
	if r.when == nil {
		return true
	}
	v, _, err := r.when.Eval(variables{s})
	if err != nil {
		r.usage.skip(s)
	}
	return v == types.True
}

// Counts reports whether a signal counts for a subject of r, which has to be the engine's only rule. Of a sequence
// that is a signal of its first step, and of a share one of the part. It changes no count.
func (e *Engine) Counts(r *Rule, s *Signal, who Subject) bool {
	var one [1]string
	all := e.routes[s.Type]
	if all == nil || r.Sum != "" && s.Amounts[r.Sum] <= 0 || r.Distinct != "" && len(s.Values(r.Distinct, &one)) == 0 {
		return false
	}
	return slices.Contains(s.subjects(nil, r.Per), who) && slices.ContainsFunc(all.match(nil, s), func(to *route) bool { return to.input == 0 })
}
