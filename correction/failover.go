package correction

import (
	"cmp"
	"slices"
)

// CauseOutage is the value of Params.Cause that makes a stop a failover: the model does no harm, but its provider is
// failing. Requests keep the model's restrictions at the fallback, and Andon may test the provider.
const CauseOutage = "outage"

// EveryFailover stands for all failovers in Request.Excepted. Unlike an ID, it can never match another kind of stop.
const EveryFailover = "every failover"

// FailoverParams returns the parameters of a failover.
func FailoverParams() Params { return Params{Level: "L2", Cause: CauseOutage} }

// IsFailover reports whether the correction is a stop that only avoids a failing provider.
func (c *Correction) IsFailover() bool { return c.Params.Cause == CauseOutage }

// IsFailover reports whether the rule is a failover, or the cap of a stage that ends one.
func (r *Rule) IsFailover() bool {
	return r.Correction.IsFailover() || r.IsCap() && r.detail.effect.ofFailover
}

// isExcepted reports whether the correction does not apply to a request with this Request.Excepted.
func (c *Correction) isExcepted(excepted []string) bool {
	if c.IsFailover() && slices.Contains(excepted, EveryFailover) {
		return true
	}
	return slices.Contains(excepted, c.ID) && c.Level() < 4
}

func (c *Correction) checkCause() *FieldError {
	switch {
	case c.Params.Cause == "":
	case !c.IsFailover():
		return oneOf("params.cause", "cause", c.Params.Cause, []string{CauseOutage})
	case c.Level() != 2:
		return wrong("params.level", "A failover lets running requests finish, so its level must be L2. For another level, stop the model instead.")
	case c.Fallback == NoFallback:
		return wrong("fallback", "A failover needs a fallback model. To refuse the requests, stop the model instead.")
	case c.LegalOrder != "":
		return wrong("legal_order", "A failover cannot carry out a legal order, because Andon keeps testing the model. Stop the model instead.")
	}
	return nil
}

func (d describer) describeFailover(whom string) Wording {
	models := cmp.Or(d.describeModels(), "all models")
	rest := " to " + cmp.Or(d.Fallback, "the fallback") + whom
	if d.Params.Drain != 0 {
		rest += " (" + d.Params.Drain.String() + " to drain)"
	}
	title := models + " failed over" + rest
	return Wording{Title: title, Imperative: "fail over " + models + rest, Result: title}
}

// describeSuspendedFailover describes a failover whose callers a restoration has all sent back to the model.
func (d describer) describeSuspendedFailover() Wording {
	whole := *d.Correction
	whole.Returned = nil
	d.Correction = &whole
	w := d.buildWording()
	w.Title = "Failover of " + cmp.Or(d.describeModels(), "all models") + " to " + cmp.Or(d.Fallback, "the fallback") +
		" suspended" + addPrefix(" for ", d.describeCallers()) + d.describeConditions()
	return w
}
