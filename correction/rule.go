package correction

import (
	"math"
	"time"
)

// Rule is one correction of a Policy.
type Rule struct {
	Correction *Correction // read-only

	// Rules are rarely in the CPU's cache, such as a block of one user among a million. So the
	// fields that decide about most requests fit into one cache line.
	start, end int64 // in force from start until just before end, Unix ns
	severity   uint8 // of Correction; see compareRules
	act        act
	shadow     bool
	settled    dim     // dimension that the index has already matched; numDims: none
	compiled   bool    // all fields are set
	detail     *detail // nil if the index has checked everything
}

// detail holds the conditions that remain to be checked after the index has found a rule.
type detail struct {
	reach    []cond    // the other dimensions of the scope; uses first if there is only one
	first    [1]cond   // stored here so that most rules need one allocation
	targets  []cond    // of a stop with covered names: its models and versions, which are not in reach
	when     *whenTree // nil if there is none
	linked   *linked   // nil if no accounts are linked
	sessions *sessions // nil if the scope names none
	listed   *spared   // allow_only: who is allowed
	except   *spared   // nil if there is none
	returned *clauses  // nil if there are none
	share    uint64    // see shareLimit
	due      int64     // actDrain: when running requests end, too; actAcknowledge: the deadline; Unix ns
	effect   *effect   // nil if act says everything

	onlyNamed bool // see Scope.OnlyNamed
}

// act is what a rule does to the requests that it reaches.
type act uint8

const (
	actNothing act = iota
	actWaiting     // names a missing list
	actRefuse
	actRefuseNew // L1
	actFreeze    // L0
	actDrain     // L2
	actDisable
	actClamp
	actFilter // a filter, or an inferred use
	actPin
	actInstruct
	actAcknowledge
	actLimit
)

// compile sets the rule's fields. settled is the dimension that the index has matched before
// the rule is judged; ls has all dimensions by which the rule could be indexed.
func (r *Rule) compile(settled dim, ls []literal, lists Lists) error {
	c := r.Correction
	r.settled, r.detail, r.compiled = settled, nil, true
	r.start, r.end = start(c), math.MaxInt64
	if !c.ExpiresAt.IsZero() {
		r.end = nanos(c.ExpiresAt)
	}
	r.shadow = c.Mode == Shadow
	if len(c.Scope.Lists) > 0 && lists.missing(c.Scope.Lists) {
		r.act = actWaiting
		return nil
	}

	d := detail{share: shareLimit(c.Share), sessions: newSessions(c), onlyNamed: c.CoversOnlyNamedEntries()}
	r.act = d.setAct(c)
	if len(c.Covers) > 0 {
		ls = appendListed(c, nil)
	}
	var room [2]cond
	reach, err := d.setReach(c, settled, ls, lists, room[:0])
	if err != nil {
		return err
	}
	if len(c.Covers) > 0 {
		reach = d.separateTargets(reach)
	}
	if c.Scope.When != "" {
		if d.when, err = compileReach(c.Scope.When); err != nil {
			return err
		}
	}
	if c.allowOnly() {
		if d.listed, err = newSpared(&c.Scope, (*dimension).subject, lists); err != nil {
			return err
		}
	}
	for _, s := range c.Except.Alternatives() {
		if d.effect.keepTools(s) {
			continue
		}
		next, err := newSpared(s, func(*dimension) bool { return true }, lists)
		if err != nil {
			return err
		}
		next.tools = c.Params.Disables()
		if len(s.Models) > 0 && len(c.Scope.Models) > 0 {
			named := textCond(dimModel, c.Scope.Models)
			next.models = &named
		}
		if s.When != "" {
			if next.when, err = compileWhen(s.When); err != nil {
				return err
			}
		}
		next.or, d.except = d.except, next
	}
	if d.returned, err = newClauses(c, lists); err != nil {
		return err
	}
	if len(reach)+len(d.targets) > 0 || d.onlyNamed || d.needed(r.act) {
		own := d
		own.reach = append(own.first[:0], reach...)
		r.detail = &own
	}
	return nil
}

// setReach compiles the scope's dimensions that the index does not check, into reach. With
// linked accounts, the dimensions that name subjects go into d.linked instead.
func (d *detail) setReach(c *Correction, settled dim, ls []literal, lists Lists, reach []cond) ([]cond, error) {
	if len(c.Links) > 0 {
		d.linked = newLinked(c.Links)
	}
	add := func(cd cond, err error) error {
		if d.linked != nil && cd.dim.subject() {
			d.linked.subjects = append(d.linked.subjects, cd)
		} else {
			reach = append(reach, cd)
		}
		return err
	}
	for _, l := range ls {
		if l.dim == settled || l.dim == dimSession { // linked accounts are indexed by their links, not by this dimension
			continue
		}
		if err := add(newCond(l.dim, l.values, false, false)); err != nil {
			return nil, err
		}
	}
	if c.Scope.Unknown == include {
		for i, l := range c.Scope.lists() {
			if len(*l) == 0 || !dimensions[i].unknown {
				continue
			}
			values := *l
			if d := dimensions[i].dim; d == dimUseCase || d == dimVersion {
				values = c.Scope.values(d)
			}
			if err := add(newCond(dimensions[i].dim, values, true, true)); err != nil {
				return nil, err
			}
		}
	}
	if len(c.Scope.Lists) > 0 && !c.allowOnly() {
		if err := add(newListCond(c.Scope.Lists, lists, c.Scope.Unknown == include)); err != nil {
			return nil, err
		}
	}
	return reach, nil
}

// needed reports whether a rule with this detail has conditions or effects beyond its act and
// the dimensions of its scope.
func (d *detail) needed(a act) bool {
	return d.when != nil || d.listed != nil || d.except != nil || d.returned != nil || d.linked != nil || d.sessions != nil || d.share != math.MaxUint64 || d.effect != nil || a == actDrain
}

// setAct returns what a correction does and sets the details for it.
func (d *detail) setAct(c *Correction) act {
	switch c.Kind {
	case Stop:
		switch c.Level() {
		case 0:
			return actFreeze
		case 1:
			return actRefuseNew
		case 2:
			drain := time.Duration(c.Params.Drain)
			if drain == 0 {
				drain = DefaultDrain
			}
			from := began(c)
			if d.due = from + int64(drain); d.due < from {
				d.due = math.MaxInt64
			}
			return actDrain
		}
	case Use:
		switch {
		case c.Params.Basis == inferred:
			d.effect = &effect{filter: inferredFilter(&c.Params)}
			return actFilter
		case c.Params.Action == acknowledge:
			d.effect = newAcknowledged(c.Acknowledged)
			d.due = nanos(c.Params.AcknowledgeBy)
			return actAcknowledge
		}
	case Capability:
		switch c.Action() {
		case ActionDisable:
			d.effect = newDisable(&c.Params)
			return actDisable
		case ActionClamp:
			d.effect = newClamp(c.Params.Clamp)
			return actClamp
		case ActionInstruct:
			return actInstruct
		case ActionFilter:
			d.effect = &effect{filter: c.Params.Filter.effective()}
			return actFilter
		}
		return actPin
	case Rate:
		return actLimit
	}
	return actRefuse
}

// start returns when a correction takes effect. A correction without a later start is in force
// as soon as it is in an order: a gateway whose clock is slow must not wait.
func start(c *Correction) int64 {
	if c.StartsAt.IsZero() || !c.StartsAt.After(c.AppliedAt) {
		return math.MinInt64
	}
	return nanos(c.StartsAt)
}

// began returns the time from which a drain is counted: when the correction was accepted or
// when it starts, whichever is later.
func began(c *Correction) int64 {
	from := int64(math.MinInt64)
	if !c.AppliedAt.IsZero() {
		from = nanos(c.AppliedAt)
	}
	return max(from, start(c))
}

// nanos returns t in Unix nanoseconds, or the smallest or largest int64 if it does not fit.
func nanos(t time.Time) int64 {
	switch y := t.UTC().Year(); {
	case y < 1678:
		return math.MinInt64
	case y > 2261:
		return math.MaxInt64
	}
	return t.UnixNano()
}
