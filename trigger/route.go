package trigger

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"

	"andon/signaltype"
)

// counter counts the signals of one or more rules.
type counter interface {
	// countSignal counts a signal that was observed at the time at. input is the index of the Match that selected the
	// signal: 0 for the rule's own, and higher for a later step of a sequence or the denominator of a share.
	countSignal(s *pendingSignal, at int64, input int)
	// advanceTo tells the counter that it has received all signals up to a time.
	advanceTo(complete int64)
	// collectStatus adds the status of each of the counter's rules to a map.
	collectStatus(now int64, into map[string]Status)
	// collectFirsts adds the time of each rule's first signal to a map.
	collectFirsts(into map[string]time.Time)
	// takeLate returns the signals that have arrived late since the last call, and reports whether there are any.
	takeLate() (Late, bool)
}

// route sends the signals that a Match selects to a counter.
type route struct {
	where   []condition // where leaves out the condition by which the route is indexed.
	when    cel.Program // when is nil if the Match has no When.
	counter counter
	input   int
	base    *counterBase
	absent  bool // The rule fires when signals stop.

	unnamed []string // unnamed has the measures that the Match would have to name to count them.
}

type condition struct{ field, value string }

// routeIndex holds the routes for one type of signal. A route with conditions is indexed by the value of one of them,
// so that a signal costs nothing for the rules that it does not match.
type routeIndex struct {
	always []*route
	fields []routesByValue
}

type routesByValue struct {
	field  string
	routes map[string][]*route
}

// addRoute adds a route for a Match to the index. It returns an error if the When condition is invalid.
func (e *Engine) addRoute(m Match, r *route) (err error) {
	if m.When != "" {
		r.when, err = compileWhen(m.When)
		if err != nil {
			return fmt.Errorf("the \"when\" condition is invalid: %w", err)
		}
	}
	r.unnamed = listUnnamedMeasures(m)
	index := e.routes[m.Signal]
	if index == nil {
		index = &routeIndex{}
		e.routes[m.Signal] = index
	}
	if len(m.Where) == 0 {
		index.always = append(index.always, r)
		return nil
	}
	// The route is indexed by the field whose value the fewest other routes have.
	var best map[string][]*route
	bestField := ""
	fields := slices.Sorted(maps.Keys(m.Where))
	for _, field := range fields {
		if by := index.indexField(field); best == nil || len(by[m.Where[field]]) < len(best[m.Where[bestField]]) {
			best = by
			bestField = field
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

// listUnnamedMeasures keeps a trigger that was written for declined requests from restricting on ratings.
func listUnnamedMeasures(m Match) []string {
	if m.Signal != signaltype.ChangeRegressed && m.Signal != signaltype.TrafficRegressed {
		return nil
	}
	isNamed := func(measure string) bool { return m.Where["measure"] == measure || strings.Contains(m.When, measure) }
	return slices.DeleteFunc(slices.Clone(signaltype.OptInMeasures), isNamed)
}

// indexField returns the routes by the values of a field. It adds the field to the index if necessary.
func (index *routeIndex) indexField(field string) map[string][]*route {
	i := slices.IndexFunc(index.fields, func(f routesByValue) bool { return f.field == field })
	if i < 0 {
		i = len(index.fields)
		index.fields = append(index.fields, routesByValue{field, map[string][]*route{}})
	}
	return index.fields[i].routes
}

// appendMatches appends the routes that a signal matches.
func (index *routeIndex) appendMatches(out []*route, s *Signal) []*route {
	for _, r := range index.always {
		if r.matchesSignal(s) {
			out = append(out, r)
		}
	}
	var one [1]string
	for _, f := range index.fields {
		values := s.Values(f.field, &one)
		for i, v := range values {
			if slices.Contains(values[:i], v) {
				continue
			}
			for _, r := range f.routes[v] {
				if r.matchesSignal(s) {
					out = append(out, r)
				}
			}
		}
	}
	return out
}

func (r *route) matchesSignal(s *Signal) bool {
	if s.Repeated && !r.absent || len(r.unnamed) > 0 && slices.Contains(r.unnamed, s.Data["measure"]) {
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
		r.base.countSkipped(s)
	}
	return v == types.True
}

// Counts reports whether a signal counts for a subject of r, which must be the engine's only rule. For a sequence,
// only the signals of the first step count, and for a share only those of the numerator. It changes no count.
func (e *Engine) Counts(r *Rule, s *Signal, subject Subject) bool {
	var one [1]string
	index := e.routes[s.Type]
	if index == nil || r.Sum != "" && s.Amounts[r.Sum] <= 0 || r.Distinct != "" && len(s.Values(r.Distinct, &one)) == 0 {
		return false
	}
	return slices.Contains(s.appendSubjects(nil, r.Per), subject) &&
		slices.ContainsFunc(index.appendMatches(nil, s), func(to *route) bool { return to.input == 0 })
}
