package correction

import (
	"cmp"
	"math"
	"reflect"
	"slices"
)

// Return says that a rule would have applied to a request, and that a clause gave it back.
type Return struct {
	Rule   *Rule
	Clause *Clause // the one for which the call counts; read-only
}

// clause is a compiled Clause.
type clause struct {
	*Clause
	who      *spared
	names    *returnedNames // nil: any user
	share    uint64         // see shareLimit
	seed     uint64         // hash of the seed
	repeated bool           // a later clause reaches exactly the same requests
	cap      *Rule          // nil: none
}

// clauses are those of one rule, oldest first.
type clauses []clause

func newClauses(c *Correction, lists Lists) (*clauses, error) {
	if len(c.Returned) == 0 {
		return nil, nil
	}
	all := make(clauses, len(c.Returned))
	for i := range all {
		cl := &c.Returned[i]
		who, err := newSpared(&cl.Scope, func(*dimension) bool { return true }, nil)
		if err == nil && cl.Scope.When != "" {
			who.when, err = compileWhen(cl.Scope.When)
		}
		if err != nil {
			return nil, err
		}
		if len(cl.Scope.Models) > 0 && len(c.Scope.Models) > 0 {
			who.models = new(textCond(dimModel, c.Scope.Models))
		}
		all[i] = *drawOf(cl)
		all[i].who = who
		all[i].repeated = slices.ContainsFunc(c.Returned[i+1:], cl.sameCallers)
		all[i].names, err = newReturnedNames(c, cl, lists)
		if err != nil {
			return nil, err
		}
		if cl.Cap != nil && c.Mode != Shadow {
			all[i].cap = newCap(c, cl)
		}
	}
	return &all, nil
}

// drawOf compiles only a clause's share.
func drawOf(cl *Clause) *clause {
	return &clause{Clause: cl, share: shareLimit(cl.Share), seed: hashText(fnvOffset, cl.Seed) * fnvPrime}
}

func (cl *Clause) sameCallers(o Clause) bool {
	share := shareLimit(cl.Share)
	return share == shareLimit(o.Share) && reflect.DeepEqual(cl.Scope, o.Scope) && slices.Equal(cl.Names, o.Names) &&
		slices.Equal(cl.ExceptOrgs, o.ExceptOrgs) &&
		(share == math.MaxUint64 || cl.Seed == o.Seed && cmp.Or(cl.By, ByUser) == cmp.Or(o.By, ByUser))
}

// newCap returns the rate rule of a cap. It has the id of the correction, which callers are told.
func newCap(c *Correction, cl *Clause) *Rule {
	limit := &Correction{ID: c.ID, Kind: Rate, Params: cl.Cap.Params(), Scope: c.Scope, ReviewBy: c.ReviewBy, ExpiresAt: c.ExpiresAt,
		Reason: c.Reason, PublicReason: c.PublicReason, Incident: c.Incident, Fallback: c.Fallback, Quiet: c.Quiet}
	return &Rule{Correction: limit, start: math.MinInt64, end: math.MaxInt64, severity: capSeverity, act: actLimit, compiled: true,
		detail: &detail{effect: &effect{counter: cl.Counter(), ofStop: c.Kind == Stop, ofFailover: c.IsFailover()}}}
}

// Counter returns the name under which the clause's cap counts.
func (cl *Clause) Counter() string { return "cap of " + cl.Stage }

// capSeverity is the severity of all caps: behind every rule of a policy.
const capSeverity = severities

// IsCap reports whether a rule in Verdict.Limits stands for the Cap of a clause.
func (r *Rule) IsCap() bool { return r.severity == capSeverity }

// Counter returns the name under which a rate rule counts: the id of its correction or of the
// limit that it continues, or for a cap a name that all caps of the stage share.
func (r *Rule) Counter() string {
	if r.IsCap() {
		return r.detail.effect.counter
	}
	return cmp.Or(r.Correction.Counter, r.Correction.ID)
}

// giveBack reports whether a clause reaches the request, and then writes the stage and its cap into v.
func (all clauses) giveBack(r *Rule, q *query, v *Verdict) bool {
	var oldest, newest *clause
	for i := range all {
		cl := &all[i]
		if !cl.repeated && !slices.Contains(cl.ExceptOrgs, q.r.Org) && cl.inside(q.r) && cl.who.holds(q) && cl.names.holds(q) {
			oldest, newest = cmp.Or(oldest, cl), cl
		}
	}
	if oldest == nil {
		return false
	}
	v.Returned = append(v.Returned, Return{r, oldest.Clause})
	if free := q.r.Live || r.act == actRefuseNew && q.r.Continues; newest.cap != nil && !free {
		v.Limits = append(v.Limits, newest.cap)
	}
	return true
}

// inside reports whether the request's subject is in the clause's share. The draw is that of a
// correction's share (see inShare), over: seed, 0x00, tag, subject. A user is drawn together with
// its org, so that the users "1" of all orgs are independent.
func (cl *clause) inside(r *Request) bool {
	if cl.share == math.MaxUint64 {
		return true
	}
	user := ""
	if len(r.Users) > r.ClaimedUsers || cl.By == ByClaimedUser && len(r.Users) > 0 {
		user = r.Users[0]
	}
	var h uint64
	switch {
	case user != "" && (cl.By != ByKey && cl.By != ByOrg || r.Key == "" && r.Org == ""):
		h = hashText(hashText(hashByte(cl.seed, 'u'), r.Org)*fnvPrime, FoldUser(user))
	case r.Key != "" && (cl.By != ByOrg || r.Org == ""):
		h = hashText(hashByte(cl.seed, 'k'), r.Key)
	case r.Org != "":
		h = hashText(hashByte(cl.seed, 'o'), r.Org)
	default:
		return false
	}
	return scramble(h)>>11 < cl.share
}

// inOrderReturns sorts like the rules and removes duplicates.
func inOrderReturns(all []Return) []Return {
	slices.SortFunc(all, func(a, b Return) int {
		return cmp.Or(compareRules(a.Rule, b.Rule), cmp.Compare(a.Clause.Stage, b.Clause.Stage))
	})
	return slices.Compact(all)
}
