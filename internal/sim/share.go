package sim

import (
	"math"
	"slices"
	"strings"
	"sync/atomic"
)

// shares counts the calls whose directive has a share, by a hash of model and message.
type shares [1024]atomic.Uint64

// nameInDirective returns the version behind a requested model if the directive's only names it, and otherwise the model.
func (s *Sim) nameInDirective(d Directive, model string) string {
	if d.Only == "" {
		return model
	}
	if version := s.conditions.findCondition(model).version; slices.Contains(strings.Split(d.Only, ","), version) {
		return version
	}
	return model
}

// narrow returns the directive for one call: d itself if only and share select the call, else one that
// keeps the length and the pace. The calls of a share are spread evenly and not by chance: with 0.3,
// any 10 consecutive ones have 3.
func (s *shares) narrow(d Directive, model, message string) Directive {
	selected := d.Only == "" || slices.Contains(strings.Split(d.Only, ","), model)
	if selected && d.Share > 0 {
		const whole = 1_000_000
		n, part := s[seedOf(model, message)%uint64(len(s))].Add(1), uint64(math.Round(d.Share*whole))
		selected = n*part%whole < part
	}
	if selected {
		return d
	}
	return Directive{Tokens: d.Tokens, Interval: d.Interval, First: d.First, After: -1, Cut: -1, Stall: -1}
}
