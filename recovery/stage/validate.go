package stage

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/lib/words"
)

// Bounds of stages.
const (
	MaxSteps = 12
	MaxSoak  = 30 * 24 * time.Hour
	maxKeys  = 16 // types of signals and cases that the gates read
)

// Validate returns everything that is wrong with stages. signal returns why gates cannot read a type of
// signal, or ""; if it is nil, they can read any.
func (s *Stages) Validate(signal func(name string) string) []*correction.FieldError {
	c := &checker{signal: signal}
	if len(s.Steps) == 0 || len(s.Steps) > MaxSteps {
		c.add("steps", fmt.Sprintf("the restoration has %d stages, but must have 1 to %d", len(s.Steps), MaxSteps))
		return c.faults
	}
	for i := range s.Steps {
		c.stage(fmt.Sprintf("steps[%d].", i), &s.Steps[i])
	}
	c.like("", "", correction.Clause{Scope: all, Watch: s.Watch})
	c.like("", "", correction.Clause{Scope: all, Unwatched: s.Unwatched})
	if len(c.faults) > 0 {
		return c.faults
	}
	filled := s.Filled()
	for i := range filled.Steps {
		if j := slices.IndexFunc(filled.Steps[:i], filled.Steps[i].within); j >= 0 {
			c.add(fmt.Sprintf("steps[%d]", i), fmt.Sprintf("stage %d adds no callers to those of stage %d, so it would get no requests; "+
				"make each stage cover more callers than the earlier ones, or the same callers with a different cap or gate", i+1, j+1))
		}
	}
	reads := filled.Reads()
	if n := len(Keys(Signals, reads)) + len(Keys(Eval, reads)); n > maxKeys {
		c.add("steps", fmt.Sprintf("the gate expressions use %d different signal types and evals, but the limit is %d", n, maxKeys))
	}
	for _, name := range slices.Sorted(maps.Keys(s.Every)) {
		if !slices.Contains(reads, Key(Signals, name)) {
			c.add("every", "this setting has no effect, because no gate expression uses the signal type "+words.QuoteInput(name), Keys(Signals, reads)...).Value = name
			break
		}
		c.length("every."+name, s.Every[name])
	}
	return c.faults
}

// within reports whether a filled stage is a proper part of an earlier one.
func (x *Stage) within(earlier Stage) bool {
	if same := reflect.DeepEqual(x.Scope(), earlier.Scope()); same && *x.Share == *earlier.Share || !same && !earlier.Scope().All {
		return false
	}
	return *earlier.Share == 1 || x.By == earlier.By && *x.Share <= *earlier.Share
}

type checker struct {
	signal func(string) string
	faults []*correction.FieldError
}

// add adds a fault, and returns it for setting its Value.
func (c *checker) add(path, detail string, allowed ...string) *correction.FieldError {
	f := &correction.FieldError{Field: path, Detail: detail, Allowed: allowed}
	c.faults = append(c.faults, f)
	return f
}

func (c *checker) length(path string, d correction.Duration) {
	if d != 0 && (time.Duration(d) < time.Second || time.Duration(d) > MaxSoak) {
		c.add(path, "the duration "+d.String()+" is out of range; use 1s to "+correction.Duration(MaxSoak).String())
	}
}

func (c *checker) stage(path string, x *Stage) {
	switch {
	case x.Share == nil && x.Who == nil && x.Surfaces == nil && x.Cap == nil:
		c.add(path+"share", "each stage must say which callers get access back; set share to a fraction, or to 1 for all callers")
	case x.Share != nil && !(*x.Share > 0 && *x.Share <= 1):
		c.add(path+"share", fmt.Sprintf("the share %g is out of range; use a fraction above 0 and up to 1, such as 0.1 for 10%%", *x.Share))
	}
	if x.By != "" && !slices.Contains(Bys, x.By) {
		c.add(path+"by", "a stage cannot select callers by "+words.QuoteInput(x.By), Bys...).Value = x.By
	}
	if x.Samples != nil && (*x.Samples < 0 || *x.Samples > 1e12) {
		c.add(path+"samples", "the number of requests that a stage needs must be from 0 to 1000000000000")
	}
	c.length(path+"soak", x.Soak)
	if x.Who != nil {
		c.like("scope", path+"who", correction.Clause{Scope: *x.Who})
		if x.Who.Surfaces != nil && x.Surfaces != nil {
			c.add(path+"surfaces", "the stage sets both surfaces and who.surfaces; remove one of them")
		}
	}
	if x.Surfaces != nil {
		c.like("scope.", path, correction.Clause{Scope: correction.Scope{Surfaces: x.Surfaces}})
	}
	c.like("", path, correction.Clause{Scope: all, Cap: x.Cap})
	c.gate(path+"pass", x.Pass, Pass)
	c.gate(path+"breach", x.Breach, Breach)
}

var all = correction.Scope{All: true}

// like checks a part of a stage as gateways check it in a clause, where its path begins with from.
func (c *checker) like(from, path string, clause correction.Clause) {
	clause.Stage = "any"
	if f, ok := errors.AsType[*correction.FieldError](clause.Validate()); ok {
		c.add(path+strings.TrimPrefix(f.Field, from), f.Detail, f.Allowed...)
	}
}

func (c *checker) gate(path, text string, role Role) {
	if text == "" {
		return
	}
	g, err := Compile(text, role)
	if err != nil {
		c.add(path, err.Error())
		return
	}
	for _, name := range Keys(Signals, g.Reads()) {
		if c.signal != nil && c.signal(name) != "" {
			c.add(path, c.signal(name))
		}
	}
}

// Needs returns how many calls a filled stage needs at least: its samples, or what under takes without a find.
func (x *Stage) Needs() int64 {
	calls := *x.Samples
	if g, err := Compile(x.Pass, Pass); err == nil {
		for i := range g.terms {
			for _, p := range g.terms[i].rates {
				calls = max(calls, Enough(0, p))
			}
		}
	}
	return calls
}

// Short returns a sentence for each filled stage that will not see the calls that it needs within its soak
// time, by its index. perSecond is the rate of calls that the corrections affect; 0 if it is not known, in which
// case only caps are considered. Scopes of stages are not, so the estimate is on the high side.
func (s *Stages) Short(perSecond float64) map[int]string {
	out, before := map[int]string{}, 0.0 // share of all callers that earlier stages serve
	for i := range s.Steps {
		x := &s.Steps[i]
		soak, needs := time.Duration(x.Soak).Seconds(), x.Needs()
		seen := perSecond * soak * (*x.Share - before)
		if k := x.Cap; k != nil && k.Metric == "requests" && (k.Per == "" || k.Per == "global") && float64(k.Limit)*(1+soak/time.Duration(k.Window).Seconds()) < float64(needs) {
			out[i] = fmt.Sprintf("stage %d needs %d requests to pass, but its rate limit (cap) allows only about %.0f in %s", i+1, needs, float64(k.Limit)*max(1, soak/time.Duration(k.Window).Seconds()), x.Soak)
		} else if perSecond > 0 && *x.Share > before && seen < float64(needs) {
			out[i] = fmt.Sprintf("stage %d needs %d requests to pass, but can expect only about %.0f in %s", i+1, needs, seen, x.Soak)
		}
		if x.Who == nil && x.Surfaces == nil {
			before = max(before, *x.Share)
		}
	}
	return out
}
