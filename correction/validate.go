package correction

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// Validate checks whether the correction can be accepted at the time now, as far as that is
// possible without other state: its kind and parameters, scope, bounds and times. The error is
// a *FieldError about the first fault, in a fixed order of checks.
func (c *Correction) Validate(now time.Time) error {
	if err := c.check(true); err != nil {
		return err
	}
	if err := c.checkSpared(); err != nil {
		return err
	}
	if err := c.checkOnlyNamed(); err != nil {
		return err
	}
	if err := c.checkText(); err != nil {
		return err
	}
	if err := c.checkTimes(now); err != nil {
		return err
	}
	return c.notYetKept()
}

// notYetKept refuses fields that the control plane sets, if it has not accepted the correction
// yet.
func (c *Correction) notYetKept() error {
	if !c.AppliedAt.IsZero() {
		return nil
	}
	for _, f := range fields {
		if f.ReadOnly && !f.presettable && !f.valueIn(c).IsZero() {
			return wrong(f.Name, "The control plane sets this field. Remove it from the correction.")
		}
	}
	return nil
}

// check does the checks that Compile and Validate share. direct adds those that apply only to a
// correction by an operator: the number of values, and no level that needs a quorum.
func (c *Correction) check(direct bool) *FieldError {
	if err := oneOf("kind", "kind", string(c.Kind), kinds); err != nil {
		return err
	}
	if c.Mode != "" {
		if err := oneOf("mode", "mode", string(c.Mode), modes); err != nil {
			return err
		}
	}
	if err := c.checkForeignParams(); err != nil {
		return err
	}
	var err *FieldError
	switch c.Kind {
	case Stop:
		err = c.checkStop(direct)
	case Access:
		err = c.checkAccess()
	case Use:
		err = c.checkUse()
	case Capability:
		err = c.checkCapability(direct)
	case Rate:
		err = c.checkRate()
	}
	if err != nil {
		return err
	}
	if err := c.Scope.check("scope", direct); err != nil {
		return err
	}
	if c.Except != nil {
		if c.Except.All {
			return wrong("except.all", "An exception cannot exempt every request. Lift the correction instead.")
		}
		if err := c.Except.check("except", direct); err != nil {
			return err
		}
		for i := range c.Except.Or {
			or, field := &c.Except.Or[i], fmt.Sprintf("except.or[%d]", i)
			if or.All {
				return wrong(field+".all", "An exception cannot exempt every request. Lift the correction instead.")
			}
			if or.Or != nil {
				return wrong(field+".or", "Exceptions cannot be nested. Put all alternatives directly in except.or.")
			}
			if err := or.check(field, direct); err != nil {
				return err
			}
		}
	}
	if c.allowOnly() && !c.Scope.Has(CallerDims) {
		return wrong("scope", "An allowlist must name the callers to allow. Add an organization, user, API key or other caller condition.", (CallerDims &^ DimSessions).names()...)
	}
	if !(c.Share >= 0 && c.Share <= 1) {
		return wrong("share", fmt.Sprintf("The share of callers is %v, but it must be above 0 and at most 1. Omit it to affect all callers in scope.", c.Share))
	}
	if c.Scope.Unknown != "" && c.allowOnly() {
		return wrong("scope.unknown", "An allowlist always refuses callers that it cannot identify. Remove the \"unknown\" option.")
	}
	if err := c.checkCovers(); err != nil {
		return err
	}
	if err := c.checkQuiet(); err != nil {
		return err
	}
	if err := c.checkSessions(); err != nil {
		return err
	}
	if err := c.checkReturned(); err != nil {
		return err
	}
	return c.checkKept()
}

// checkForeignParams refuses parameters of other kinds.
func (c *Correction) checkForeignParams() *FieldError {
	p := &c.Params
	if p.Observed && p.Pin == "" {
		return wrong("params.observed", "Only a pin takes this parameter.")
	}
	own := paramNames[c.Kind]
	for _, f := range []struct {
		name  string
		given bool
	}{
		{"mode", p.Mode != ""}, {"metric", p.Metric != ""}, {"limit", p.Limit != nil}, {"amount", p.Amount != ""}, {"window", p.Window != 0},
		{"per", p.Per != ""}, {"on_exceed", p.OnExceed != ""}, {"disable", p.Disable != nil}, {"clamp", p.Clamp != nil},
		{"use_case", p.UseCase != ""}, {"basis", p.Basis != ""}, {"action", p.Action != ""},
		{"level", p.Level != ""}, {"drain", p.Drain != 0}, {"linked", p.Linked != nil}, {"filter", p.Filter != nil}, {"pin", p.Pin != ""},
		{"instruct", p.Instruct != nil}, {"disable_prefixes", p.DisablePrefixes != nil}, {"ready", p.Ready != nil}, {"cause", p.Cause != ""},
		{"acknowledge_by", !p.AcknowledgeBy.IsZero()}, {"detector", p.Detector != ""}, {"threshold", p.Threshold != 0},
	} {
		if f.given && !slices.Contains(own, f.name) {
			return wrong("params."+f.name, "A correction of kind "+string(c.Kind)+" does not take this parameter.", own...)
		}
	}
	return nil
}

func (c *Correction) checkStop(direct bool) *FieldError {
	p := &c.Params
	level := c.Level()
	if level >= 5 && direct {
		return wrong("params.level", "Level "+p.Level+" seals or destroys model weights, so it needs a custody record and several approvals. Use a lower level, or create a custody record.", levels...)
	}
	if level < 5 {
		if err := oneOf("params.level", "level", p.Level, levels); err != nil {
			return err
		}
	}
	if err := c.checkCause(); err != nil {
		return err
	}
	if p.Drain != 0 && level != 2 {
		return wrong("params.drain", "Only a stop at level L2 has a drain period. Use level L2, or remove the period.")
	}
	if p.Drain < 0 || time.Duration(p.Drain) > MaxDrain {
		return wrong("params.drain", time.Duration(p.Drain).String()+" is out of range. The drain period must be above 0s and at most 24h.")
	}
	if level >= 4 {
		if len(c.Scope.Surfaces) > 0 {
			return wrong("scope.surfaces", "A stop at level "+p.Level+" applies everywhere that the model is offered. Use level L3 to stop only some surfaces.")
		}
		if c.Except != nil {
			return wrong("except", "A stop at level "+p.Level+" allows no exceptions. Use level L3 to exempt some callers.")
		}
	}
	return nil
}

// checkText checks free texts and the names that are looked up elsewhere.
func (c *Correction) checkText() *FieldError {
	if strings.TrimSpace(c.Reason) == "" {
		return wrong("reason", "A reason is required. Explain why the correction is needed, for other operators and the audit log.")
	}
	for _, f := range fields {
		if f.MaxBytes == 0 {
			continue
		}
		switch text := f.valueIn(c).String(); {
		case len(text) > f.MaxBytes:
			return wrong(f.Name, fmt.Sprintf("The text has %d bytes. Shorten it to at most %d.", len(text), f.MaxBytes))
		case !utf8.ValidString(text):
			return wrong(f.Name, "The text is not valid UTF-8.")
		case f.Format == LinkText && text != "" && !isLink(text):
			return wrong(f.Name, "The link must be a URL that starts with https:// or http:// and contains no password.")
		}
	}
	return nil
}

func isLink(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.Host != "" && u.User == nil
}

// checkTimes refuses times that contradict each other or have passed.
func (c *Correction) checkTimes(now time.Time) *FieldError {
	expires := c.ExpiresAt
	if !expires.IsZero() && !expires.After(now) {
		return wrong("expires_at", "The expiry time is in the past. Use a later time, or omit it.")
	}
	if !expires.IsZero() && !c.StartsAt.Before(expires) && !c.StartsAt.IsZero() {
		return wrong("starts_at", "The correction would never be active, because it expires before it starts. Set starts_at to a time before expires_at.")
	}
	if c.NoReminder && !c.ReviewBy.IsZero() {
		return wrong("no_reminder", "A correction cannot have both a reminder and no_reminder. Remove one of them.")
	}
	if !c.ReviewBy.IsZero() && !c.ReviewBy.After(now) {
		return wrong("review_by", "The reminder time is in the past. Use a later time, or omit it.")
	}
	// The deadline of an accepted correction may have passed since.
	if by := c.Params.AcknowledgeBy; !by.IsZero() && !by.After(now) && c.AppliedAt.IsZero() {
		return wrong("params.acknowledge_by", "The deadline for acknowledgements is in the past. Use a later time, or use action block to refuse requests immediately.")
	}
	return c.checkLikeExpiry(now)
}
