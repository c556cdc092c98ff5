package term

import (
	"slices"
	"time"

	"andon/api"
)

// isLimited reports whether a gateway has a correction, but cannot enforce all of it.
func isLimited(p api.PointEffect) bool { return p.State == "limited" }

// WithoutLimited returns an effect that lists only the gateways that are not limited. It returns nil for nil.
func WithoutLimited(e *api.Effect) *api.Effect {
	if e == nil {
		return nil
	}
	rest := *e
	rest.Points = slices.DeleteFunc(slices.Clone(e.Points), isLimited)
	return &rest
}

// OnlyLimited reports whether all gateways have a correction, and some of them cannot enforce all of it.
func OnlyLimited(e *api.Effect) bool {
	return e != nil && slices.ContainsFunc(e.Points, isLimited) &&
		!slices.ContainsFunc(e.Points, func(p api.PointEffect) bool { return p.State != "synced" && !isLimited(p) })
}

// HasGaps reports whether a gateway cannot enforce all of a correction, whether or not it has the correction yet.
func HasGaps(e *api.Effect) bool { return e != nil && len(e.Gaps()) > 0 }

// NotEnforced returns the error, with exit code 4, for a change that some gateways do not fully enforce.
func NotEnforced(e *api.Effect) error {
	if HasGaps(e) && OnlyLimited(e) && len(e.OpenGaps()) == 0 {
		return Exits(ExitPending, "the correction is active, but some requests are refused that it should change or send to a fallback")
	}
	if HasGaps(e) {
		return Exits(ExitPending, "not every gateway can fully enforce the correction")
	}
	return Exits(ExitPending, "not every gateway enforces the change yet")
}

// PrintGaps explains what each limited gateway cannot enforce.
func (c *Command) PrintGaps(e *api.Effect) {
	if e == nil {
		return
	}
	for _, gap := range e.Gaps() {
		c.Printf("%s\n", Prose(Tidy(gap)))
	}
}

// PrintUnconfirmed prints the gateways that do not have a change, if there are any.
func (c *Command) PrintUnconfirmed(e *api.Effect, wait time.Duration) {
	if pending, hope := Pending(WithoutLimited(e)); len(pending) > 0 && !OnlyLimited(e) {
		c.Missing(pending, hope, wait)
	}
}

// FallsShort reports whether a command exits with code 4: gateways are pending although it has waited, or a gateway
// cannot fully enforce the change, which is known without waiting.
func FallsShort(e *api.Effect, pending []string, wait time.Duration) bool {
	return len(pending) > 0 && wait > 0 || HasGaps(e)
}
