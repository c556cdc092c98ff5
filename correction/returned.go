package correction

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"time"

	"andon/internal/lib/words"
)

// Bounds of clauses.
const (
	MaxClauses       = 64 // of one correction
	MaxWatched       = 8  // detectors of one clause
	MinUnwatched     = 2 * time.Second
	MaxUnwatched     = 24 * time.Hour
	DefaultUnwatched = 5 * time.Minute
)

// The subjects by which a clause draws its share.
const (
	ByUser = "user"
	ByKey  = "key"
	ByOrg  = "org"
	// ByClaimedUser also draws the user IDs that requests claim. A client that controls this ID can choose one that is
	// back, so only an operator may select it.
	ByClaimedUser = "claimed_user"
)

// DrawsUsers reports whether a value of Clause.By draws users.
func DrawsUsers(by string) bool { return by == "" || by == ByUser || by == ByClaimedUser }

// Patience returns Unwatched, or its default.
func (cl *Clause) Patience() time.Duration {
	return cmp.Or(time.Duration(cl.Unwatched), DefaultUnwatched)
}

// Params returns the cap as the parameters of a rate correction.
func (c *Cap) Params() Params {
	return Params{Metric: c.Metric, Limit: new(c.Limit), Window: Window(c.Window), Per: c.Per}
}

// Keeping returns the correction with only the clauses for which keep is true; c itself if that
// is all of them.
func (c *Correction) Keeping(keep func(*Clause) bool) *Correction {
	var kept []Clause
	for i := range c.Returned {
		if keep(&c.Returned[i]) {
			kept = append(kept, c.Returned[i])
		}
	}
	if len(kept) == len(c.Returned) {
		return c
	}
	next := *c
	next.Returned = kept
	next.Needs = next.deriveNeeds()
	return &next
}

// Back says how much of a restriction the stages of a restoration have given back.
type Back int

// From least to most.
const (
	BackToNone Back = iota
	BackToSome      // to some callers, or it cannot be told to which
	BackCapped      // to all, with a rate limit
	BackToAll
)

// BackTo says how far access has been given back to the callers of some orgs. Without orgs, it
// says so for all callers in scope.
func (c *Correction) BackTo(orgs ...string) Back {
	if len(orgs) == 0 && !c.allowOnly() {
		orgs = c.Scope.Orgs
	}
	if len(orgs) == 0 {
		return c.backTo("")
	}
	least, most := BackToAll, BackToNone
	for _, org := range orgs {
		b := c.backTo(org)
		least, most = min(least, b), max(most, b)
	}
	return max(least, min(most, BackToSome))
}

// backTo is BackTo for one org; "" stands for all.
func (c *Correction) backTo(org string) (b Back) {
	for i := range c.Returned {
		cl := &c.Returned[i]
		rest := cl.Scope
		if rest.All = false; slices.Contains(rest.Orgs, org) {
			rest.Orgs = nil
		}
		drawn := org != "" && cl.By == ByOrg // the share has all of the org, or none of it
		whole := (drawn || shareLimit(cl.Share) == math.MaxUint64) && reflect.DeepEqual(rest, Scope{}) && len(cl.Names) == 0
		whole = whole && (org != "" || len(cl.ExceptOrgs) == 0)
		switch {
		case slices.Contains(cl.ExceptOrgs, org):
		case org != "" && len(rest.Orgs) > 0, drawn && !drawOf(cl).inside(&Request{Org: org}): // for other orgs
		case whole && cl.Cap == nil:
			b = BackToAll
		case whole, b == BackToAll && cl.Cap != nil: // the newest clause sets the cap
			b = BackCapped
		default:
			b = max(b, BackToSome)
		}
	}
	return b
}

// CheckReturned returns a *FieldError if gateways would refuse the correction's clauses.
func (c *Correction) CheckReturned() error {
	if err := c.checkReturned(); err != nil {
		return err
	}
	return nil
}

func (c *Correction) checkReturned() *FieldError {
	switch {
	case len(c.Returned) == 0:
		return nil
	case len(c.Returned) > MaxClauses:
		return wrong("returned", fmt.Sprintf("The correction has %d restoration stages, but the maximum is %d.", len(c.Returned), MaxClauses))
	case c.Level() >= 5:
		return wrong("returned", "A stop at level "+c.Params.Level+" cannot be lifted in stages. It ends only through the custody record of the model's weights.")
	}
	for i := range c.Returned {
		cl := &c.Returned[i]
		err := cl.check()
		if err == nil && slices.ContainsFunc(c.Returned[:i], func(o Clause) bool { return o.Stage == cl.Stage }) {
			err = wrong("stage", words.QuoteInput(cl.Stage)+" is the name of more than one restoration stage. Give each stage its own name.")
		}
		if err != nil {
			err.Field = fmt.Sprintf("returned[%d].%s", i, err.Field)
			return err
		}
	}
	return nil
}

// Validate returns a *FieldError about the first fault of a clause.
func (cl *Clause) Validate() error {
	if err := cl.check(); err != nil {
		return err
	}
	return nil
}

func (cl *Clause) check() *FieldError {
	if err := checkName("stage", cl.Stage, MaxValueBytes); err != nil {
		return err
	}
	if err := cl.checkScope(); err != nil {
		return err
	}
	if err := cl.checkNames(); err != nil {
		return err
	}
	if err := cl.checkExceptOrgs(); err != nil {
		return err
	}
	if err := cl.checkJudges(); err != nil {
		return err
	}
	if !(cl.Share >= 0 && cl.Share <= 1) {
		return wrong("share", fmt.Sprintf("The stage's share of callers is %v, but it must be above 0 and at most 1.", cl.Share))
	}
	if cl.Seed != "" || cl.Share > 0 && cl.Share < 1 {
		if err := checkName("seed", cl.Seed, MaxValueBytes); err != nil {
			return err
		}
	}
	if err := oneOf("by", "subject", cmp.Or(cl.By, ByUser), []string{ByUser, ByKey, ByOrg, ByClaimedUser}); err != nil {
		return err
	}
	if cl.Cap != nil {
		if err := oneOf("cap.metric", "metric", cl.Cap.Metric, without(metrics, MetricSpend)); err != nil {
			return err
		}
		if err := (&Correction{Params: cl.Cap.Params()}).checkRate(); err != nil {
			err.Field = "cap" + err.Field[len("params"):]
			return err
		}
	}
	if len(cl.Watch) > MaxWatched {
		return wrong("watch", fmt.Sprintf("The stage watches %d detectors, but the maximum is %d.", len(cl.Watch), MaxWatched))
	}
	for i, name := range cl.Watch {
		if err := checkName(fmt.Sprintf("watch[%d]", i), name, MaxValueBytes); err != nil {
			return err
		}
	}
	if d := cl.Patience(); d < MinUnwatched || d > MaxUnwatched {
		return wrong("unwatched", d.String()+" is out of range. The time for which a stage stays open without the control plane must be from 2s to 24h.")
	}
	return nil
}

func (cl *Clause) checkScope() *FieldError {
	s := &cl.Scope
	for _, f := range []struct {
		name, why string
		given     bool
	}{
		{"lists", "by list, because a list can change after the stage is approved. Name the organizations, users or API keys instead.", s.Lists != nil},
		{"sessions", "by session, because callers choose their own session IDs.", s.Sessions != nil},
		{"tools", "by tool, because callers choose which tools to offer.", s.Tools != nil},
		{"unknown", "by unknown values, because unidentified callers get access back last.", s.Unknown != ""},
		{"only_named", "with \"only_named\", which is only for the scope of a failover.", s.OnlyNamed},
		{"or", "with \"or\". Add a stage for each scope instead.", s.Or != nil},
		{"users", "by pseudonym. Use the user's name instead.", slices.ContainsFunc(s.Users, IsPseudonym)},
	} {
		if f.given {
			return wrong("scope."+f.name, "A restoration stage cannot select callers "+f.why)
		}
	}
	return s.check("scope", true)
}

// ListJudges returns the judges of all open stages. An eval's judge appears once for each stage that has it.
func (c *Correction) ListJudges() (judges []Judge) {
	for i := range c.Returned {
		judges = append(judges, c.Returned[i].Judges...)
	}
	return judges
}
