package correction

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Act names what the correction does by the command that makes it: "stop L3", "block", "disable
// web_search". It has no numbers; Does has all parameters.
func (c *Correction) Act() string {
	p := &c.Params
	switch {
	case p.Mode != "":
		return strings.ReplaceAll(p.Mode, "_", "-")
	case p.Metric != "":
		return "limit " + p.Metric
	case p.Disables():
		return "disable " + strings.Join(p.ListDisabled(), ", ")
	case len(p.Clamp) > 0:
		return "clamp " + strings.Join(slices.Sorted(maps.Keys(p.Clamp)), ", ")
	case p.Filter != nil:
		return "filter " + p.Filter.where()
	case p.Pin != "":
		return "pin to version " + p.Pin
	case p.Instruct != nil:
		return "instruct"
	case p.UseCase != "":
		return "prohibit " + p.UseCase
	case p.Level != "":
		return string(c.Kind) + " " + p.Level
	}
	return string(c.Kind)
}

// Does describes the correction's effect for operators: what it does with its parameters, such as
// "clamp output_tokens<=5". Together with [Correction.Reaches] it has everything that an approver
// decides about.
func (c *Correction) Does() string {
	p := &c.Params
	text := c.Act()
	if len(p.Clamp) > 0 {
		text = "clamp"
		for _, name := range slices.Sorted(maps.Keys(p.Clamp)) {
			text += fmt.Sprintf(" %s<=%v", name, p.Clamp[name])
		}
	}
	if p.Basis == "inferred" {
		text += " inferred by " + p.Detector
	}
	if by := p.AcknowledgeBy; !by.IsZero() {
		text += " to be acknowledged by " + by.UTC().Format(time.RFC3339)
	}
	if len(p.Linked) > 0 {
		text += " and callers with the same " + strings.Join(p.Linked, " or ")
	}
	if p.Filter != nil {
		text += " by " + p.Filter.words(p.Ready)
	}
	if c.IsFailover() {
		text += " failover"
	}
	if p.Drain > 0 {
		text += " drain " + p.Drain.String()
	}
	if p.Amount != "" {
		text += " <=$" + p.Amount
	} else if p.Limit != nil {
		text += " <=" + strconv.FormatInt(*p.Limit, 10)
	}
	if p.Window > 0 {
		text += "/" + p.Window.String()
	}
	if p.Per != "" {
		text += " per " + p.Per
	}
	if c.Quiet {
		text += " (quiet)"
	}
	if c.Mode == Shadow {
		text += " (shadow)"
	}
	return text
}

// Reaches describes whom the correction reaches, whom it spares, its share, and whom it was given back to. Like
// [Scope.String] it names subjects.
func (c *Correction) Reaches() string {
	text := c.Scope.String()
	if c.allowOnly() {
		text = c.Scope.Allowed()
	}
	if c.Except != nil {
		text += ", except " + c.Except.Spared()
	}
	if c.Share > 0 && c.Share < 1 {
		text += fmt.Sprintf(", %.6g%% of callers", c.Share*100)
	}
	if back := c.givenBack(); back != "" { // a stage may be for other orgs than those in scope
		text += "; access restored for " + back
	}
	return text
}

// givenBack describes the clauses that no later one contains.
func (c *Correction) givenBack() string {
	var all []string
	for i := range c.Returned {
		cl := &c.Returned[i]
		share := shareLimit(cl.Share)
		if one := (Correction{Scope: c.Scope, Params: c.Params, Returned: c.Returned[i : i+1]}); one.BackTo() == BackToNone {
			continue
		}
		callers := cl.Scope
		if callers.Orgs = slices.DeleteFunc(slices.Clone(callers.Orgs), c.leavesOut); len(callers.Orgs) == 0 && len(cl.Scope.Orgs) > 0 {
			continue
		}
		if slices.ContainsFunc(c.Returned[i+1:], func(o Clause) bool {
			hasItsUsers := len(o.Names) == 0 || len(cl.Names) > 0 // A clause has the names of the earlier ones.
			return hasItsUsers && shareLimit(o.Share) >= share && (o.Scope.All || reflect.DeepEqual(o.Scope, cl.Scope))
		}) {
			continue
		}
		who := "all callers"
		if len(cl.Names) > 0 {
			who = "some of its users by name"
		} else if !cl.Scope.All {
			who = callers.Spared()
		} else if !c.Scope.All || c.Except != nil {
			who += " in scope"
		}
		if share != math.MaxUint64 {
			who = fmt.Sprintf("%.4g%% of %s (by %s)", cl.Share*100, who, cmp.Or(cl.By, ByUser))
		}
		all = append(all, who)
	}
	return strings.Join(all, ", and for ")
}

// leavesOut reports whether the correction names other orgs only, or excepts all calls of this one.
func (c *Correction) leavesOut(org string) bool {
	if c.Except != nil && slices.Contains(c.Except.Orgs, org) && reflect.DeepEqual(*c.Except, Scope{Orgs: c.Except.Orgs, Or: c.Except.Or}) {
		return true
	}
	return !c.allowOnly() && len(c.Scope.Orgs) > 0 && !slices.Contains(c.Scope.Orgs, org)
}

// where names the direction of a filter.
func (f *Filter) where() string {
	if f.ReviewsSessions() {
		return "sessions"
	}
	if f.Direction == "both" {
		return "input and " + f.describeParts() + "output"
	}
	return f.describeParts() + f.Direction
}

// words describes a filter by its number of patterns and its action. It leaves out the texts that
// it looks for, since they are what must not be shown.
func (f *Filter) words(ready []string) string {
	what := "detector " + f.Detector
	if f.UsesFingerprint() {
		if what = "similarity to a recorded prompt"; f.Exact {
			what = "exact match with a recorded prompt"
		}
	}
	if n := len(f.Patterns) + len(f.Regexps); n > 0 {
		what = strconv.Itoa(n) + " pattern"
		if n > 1 {
			what += "s"
		}
	}
	if ready != nil { // Only package ready can tell the sets' patterns from the operator's own.
		what = "built-in rules"
		if len(f.Patterns) > 0 {
			what += " and patterns"
		}
	}
	if f.ByName {
		what = "every call to " + nameValues("tool", f.Patterns)
	}
	if f.Threshold > 0 {
		what += fmt.Sprintf(" with threshold %v", f.Threshold)
	}
	if f.Lag > 0 {
		what += " and lag " + strconv.Itoa(f.Lag)
	}
	return what + ", " + f.Action
}
