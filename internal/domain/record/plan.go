package record

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/spend"
	"andon/internal/lib/field"
)

// plan is a correction prepared to decide recorded calls: its users and addresses are
// pseudonyms, as in the rows.
type plan struct {
	c        correction.Correction
	now      correction.Span
	full     *correction.Policy
	inForce  func() *correction.Policy // the other corrections in force, compiled when first needed; nil from it: unknown, and recorded refusals count
	itself   bool                      // whether c is in force; it is left out of inForce
	possible *correction.Policy        // applies to every call to which full might apply; nil: full can decide all calls

	beside  *correction.Policy // corrections in force that affect versions; nil: none
	origins correction.Origins // of those models
	models  effect.Catalog     // the versions and fallbacks of the models

	usualChannel effect.Channel // see channelOf
	agentChannel effect.Channel // of checks from coding agents

	share *shareDraw // draws the callers of the correction's share, which full and possible lack; nil: it has none

	tariff   func(*profile) spend.Tariff
	unpriced func(model, derivative string) bool // nil: prices do not matter

	users, addr bool         // full cannot decide calls with a user, or with an address
	absent      bool         // it uses a list that is still being loaded: full can decide nothing
	byList      bool         // it uses a list of values that differ within a profile
	known       *recentUsers // nil unless a list needs the names of users
	reach       []*listed    // lists of users that alone decide about a user whose pseudonym they have
	names       bool         // it depends on tools or use cases, of which a profile may lack some
	cutUsers    bool         // it depends on users, of which a row may lack some
	byProfile   bool         // it has the same effect on all calls of a profile

	dims       []known
	incomplete bool // recorded calls cannot show all that the correction reaches
	unknown    []string
	notes      []string

	rules *rulePlan // nil unless the rows can show what a filter matches

	cutoff     int64  // Beside.Cutoff in Unix ns; 0: there is none
	replayNote string // says whose calls a rate limit is replayed with; may be empty

	allOrgs      bool // See order.PreviewsAsk.
	passesUnseen bool // requests that cannot carry the instruction are served
}

const ruleID = "preview"

// plan compiles a correction as if it were the only one, and enforced from now on.
func (r *Recorder) plan(c correction.Correction, lists correction.Lists, now correction.Span) (*plan, error) {
	alone(&c)
	p := &plan{now: now}
	if by := c.Params.AcknowledgeBy; !by.IsZero() && by.UnixNano() > now.Late {
		p.now = correction.At(by)
		p.notes = append(p.notes, "the preview shows what happens after the deadline if no caller has acknowledged the restriction by then")
	}
	open := c // without the conditions that cannot be decided, so that it applies to more calls
	allowOnly := c.Action() == correction.ActionAllowOnly
	scope, left := r.mask(&c.Scope, lists, p, !allowOnly)
	c.Scope = scope
	open.Scope = left
	if p.doubts() {
		open.Except = nil
	}
	if c.Except != nil {
		scopeOpen := p.doubts()
		c.Except = c.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) {
			masked, _ := r.mask(&s, lists, p, false)
			return masked, true
		})
		if open.Except = c.Except; scopeOpen || p.doubts() {
			open.Except = nil
		}
	}
	c.Returned, open.Returned = r.maskClauses(&c, p), nil
	if allowOnly {
		open.Params.Mode, open.Except = "block", nil
		open.Scope = c.Scope.Only(correction.TargetDims)
	}
	whole(&open.Scope)
	lists = r.withLists(lists, append(slices.Clone(c.Scope.Lists), exceptLists(&c)...), p)
	if !allowOnly && len(exceptLists(&c)) == 0 {
		p.reaching(lists, c.Scope.Lists)
	}
	var err error
	if p.share, err = r.newShareDraw(&c); err != nil {
		return nil, err
	}
	everyone := c
	everyone.Share, open.Share = 0, 0
	if p.full, err = compile(lists, everyone); err != nil {
		return nil, err
	}
	if p.doubts() {
		if p.possible, err = compile(lists, open); err != nil {
			return nil, err
		}
	}
	p.c = c
	p.byProfile = !p.doubts() && !p.byList && c.Params.Clamp == nil && c.Level() != 1 && (c.Share == 0 || c.Share == 1) && c.Returned == nil
	asks := func(s *correction.Scope) {
		p.byProfile = p.byProfile && s.When == "" && len(s.Users) == 0 && len(s.IPs) == 0 && len(s.Countries) == 0
		p.cutUsers = p.cutUsers || len(s.Users) > 0
		p.names = p.names || len(s.Tools) > 0 || len(s.UseCases) > 0 || s.When != ""
	}
	asks(&c.Scope)
	for _, s := range c.Except.Alternatives() {
		asks(s)
	}
	drawn := false
	for _, cl := range c.Returned {
		asks(&cl.Scope)
		drawn = drawn || cl.Share > 0 && cl.Share < 1 && correction.DrawsUsers(cl.By)
	}
	p.names = p.names || c.Params.UseCase != "" || c.NamesTools()
	if dim := c.Params.PerCaller(); dim != "" {
		p.dims = add(p.dims, dim, "")
	}
	if c.Scope.Sessions != nil {
		p.unknown = append(p.unknown, "past requests of these sessions, because a preview counts only their running requests")
		p.incomplete = true
	}
	if drawn {
		p.notes = append(p.notes, noteStagesEstimated)
	}
	return p, nil
}

// doubts reports whether there may be calls that full cannot decide.
func (p *plan) doubts() bool { return p.users || p.addr || p.absent || p.byList && p.cutUsers }

func exceptLists(c *correction.Correction) (names []string) {
	for _, s := range c.Except.Alternatives() {
		names = append(names, s.Lists...)
	}
	return names
}

// alone changes a correction so that it is enforced now and without end.
func alone(c *correction.Correction) {
	c.ID, c.Mode = cmp.Or(c.ID, ruleID), correction.Enforce
	c.StartsAt, c.AppliedAt, c.ReviewBy, c.ExpiresAt = time.Time{}, time.Time{}, time.Time{}, time.Time{}
}

// Alone compiles a correction as if it were the only one in force now.
func Alone(c correction.Correction, lists correction.Lists) (*correction.Policy, error) {
	alone(&c)
	return correction.CompileWith([]correction.Correction{c}, lists)
}

// whole replaces a scope without conditions by its meaning: everything.
func whole(s *correction.Scope) {
	if !s.All {
		for d := range correction.AllDims.Each() {
			if *s.Values(d) != nil {
				return
			}
		}
		if s.When != "" {
			return
		}
	}
	*s = correction.Scope{All: true}
}

// mask replaces users and addresses by their pseudonyms, and records in p what cannot be
// decided with pseudonyms. left is the scope without those conditions. reaches tells whether
// the scope selects the calls that are restricted, and not exceptions; then a user also
// matches in its normalized form.
func (r *Recorder) mask(s *correction.Scope, lists correction.Lists, p *plan, reaches bool) (masked, left correction.Scope) {
	masked = *s
	var wider []string
	masked.Users, wider = r.maskUsers(s.Users, reaches)
	masked.IPs = r.maskIPs(s.IPs)
	left = masked
	if wider != nil {
		p.users, left.Users = true, wider
		p.unknown = append(p.unknown, "requests of the same user in other sessions (specify only the user to include them)")
	}
	if !p.noteLists(s.Lists, lists) {
		left.Lists = nil
	}
	if s.When != "" && !p.noteExpression(s.When) {
		left.When = ""
	}
	p.noteDimensions(s)
	return masked, left
}

// maskUsers returns the pseudonyms of users; reaches is as for mask. wider also has those of
// users inside longer user ids that clients send, and is nil if there are none; rows only have
// pseudonyms of the whole ids.
func (r *Recorder) maskUsers(users []string, reaches bool) (masked, wider []string) {
	if users == nil {
		return nil, nil
	}
	masked = make([]string, 0, len(users))
	var within []string
	for _, u := range users {
		if correction.IsExactPseudonym(u) {
			masked = append(masked, u[len("~~"):])
			continue
		}
		if reaches && correction.IsPseudonym(u) {
			masked = append(masked, correction.FoldUser(u)[1:]) // as rows have it
			continue
		}
		masked = append(masked, r.names.User(u))
		if f := correction.FoldUser(u); reaches && f != u && f != "" {
			masked = append(masked, r.names.User(f))
		}
		if in, _ := correction.EndUser(u); reaches && in != u {
			within = append(within, r.names.User(in))
		}
	}
	if within == nil {
		return masked, nil
	}
	return masked, slices.Concat(masked, within)
}

// maskIPs returns the pseudonyms of addresses and prefixes.
func (r *Recorder) maskIPs(ips []string) []string {
	if ips == nil {
		return nil
	}
	masked := make([]string, len(ips))
	for i, text := range ips {
		masked[i] = text
		if x, err := field.ParsePrefix(text); err == nil { // else Compile says what is wrong with it
			masked[i] = r.names.Prefix(x).String()
		}
	}
	return masked
}

// noteLists records what the named lists depend on, and reports whether they can decide all
// recorded calls.
func (p *plan) noteLists(names []string, lists correction.Lists) (decidable bool) {
	decidable = true
	for _, name := range names {
		l := lists[name]
		if l == nil {
			p.absent, decidable = true, false
			p.unknown = append(p.unknown, fmt.Sprintf("who is on the list %q, because a gateway is still loading it (try again in a moment)", name))
			continue
		}
		switch l.Dimension() {
		case "users":
			p.byList, p.cutUsers, decidable = true, true, false
		case "ips":
			p.byList = true
		}
		p.dims = add(p.dims, l.Dimension(), "")
	}
	return decidable
}

// noteExpression records what an expression depends on, and reports whether it can decide all
// recorded calls.
func (p *plan) noteExpression(when string) (decidable bool) {
	decidable = true
	says := mentions(when)
	if says("user") || says("users") {
		p.users, decidable = true, false
		p.unknown = append(p.unknown, "requests with a user, because the expression needs user names and the request history has only pseudonyms")
	}
	if says("ip") {
		p.addr, decidable = true, false
		p.unknown = append(p.unknown, "requests with an IP address, because the expression needs addresses and the request history has only pseudonyms")
	}
	for v, dim := range map[string]string{"user": "users", "users": "users", "ip": "ips", "country": "countries", "org": "orgs", "key": "keys", "tier": "tiers", "version": "versions"} {
		if says(v) {
			p.dims = add(p.dims, dim, "")
		}
	}
	return decidable
}

// noteDimensions records the dimensions in which a scope names values.
func (p *plan) noteDimensions(s *correction.Scope) {
	const mayBeUnknown = correction.DimVersions | correction.DimUseCases | correction.DimOrgs | correction.DimUsers |
		correction.DimKeys | correction.DimTiers | correction.DimIPs | correction.DimCountries
	for d := range mayBeUnknown.Each() {
		if s.Has(d) {
			p.dims = add(p.dims, d.Name(), "")
		}
	}
	for _, a := range s.Attributes {
		name, _, _ := strings.Cut(a, "=")
		p.dims = add(p.dims, "attributes", name)
	}
}

var quoted = regexp.MustCompile(`"[^"]*"|'[^']*'`)

// mentions returns a function that reports whether an expression may use a variable. If the
// expression has strings in an unusual notation, it may report variables that are only
// mentioned in them.
func mentions(expr string) func(string) bool {
	if !strings.ContainsAny(expr, `\`) && !strings.Contains(expr, `"""`) && !strings.Contains(expr, `'''`) {
		expr = quoted.ReplaceAllString(expr, " ")
	}
	return func(name string) bool { return regexp.MustCompile(`\b` + name + `\b`).MatchString(expr) }
}

// known is a dimension for which a preview counts the calls without a value.
type known struct{ dim, attribute string }

func (k known) String() string {
	if k.attribute != "" {
		return k.dim + "." + k.attribute
	}
	return k.dim
}

func add(dims []known, dim, attribute string) []known {
	if k := (known{dim, attribute}); !slices.Contains(dims, k) {
		dims = append(dims, k)
	}
	return dims
}

// missing reports whether a call has no value in this dimension.
func (k known) missing(p *profile, x *row) bool {
	switch k.dim {
	case "versions":
		return p.req.Version == ""
	case "orgs":
		return p.req.Org == ""
	case "keys":
		return p.req.Key == ""
	case "tiers":
		return p.req.Tier == ""
	case "use_cases":
		return len(p.req.UseCases) == 0
	case "users":
		return x.names&15 == 0
	case "ips":
		return x.flags&(flagIPv4|flagIPv6) == 0
	case "countries":
		return x.country[0] == 0
	case "attributes":
		return !slices.ContainsFunc(p.req.Attributes, func(a string) bool {
			name, _, _ := strings.Cut(a, "=")
			return k.attribute == "" || name == k.attribute
		})
	}
	return false
}

func whatFor(p *plan) string {
	switch {
	case p.known != nil:
		return "whether users who were last seen long ago, or before the gateway restarted, are on a list"
	case p.rules != nil:
		return "what the filter would match beyond its built-in rules"
	case p.c.Params.Filter != nil, p.c.Params.Basis == "inferred":
		return "what the filter would match"
	case p.c.Params.Clamp != nil:
		return "which sessions would exceed the limit"
	case p.c.Params.Disables():
		return "which responses called a disabled tool"
	}
	return "the effect on requests that had too many tools or use cases to record"
}

// excludes reports whether a profile's organization or API key is outside the correction's scope. Most corrections name
// one caller, so this spares the decision for nearly all calls.
func (p *plan) excludes(calls *profile) bool {
	const mostCompared = 16 // The policy's index is faster for more.
	isOther := func(named []string, value string) bool {
		return len(named) > 0 && len(named) <= mostCompared && value != "" && !slices.Contains(named, value)
	}
	isOutside := isOther(p.c.Scope.Orgs, calls.req.Org) || isOther(p.c.Scope.Keys, calls.req.Key)
	return isOutside && p.c.Action() != correction.ActionAllowOnly // An allowlist acts on those whom it does not name.
}
