package probe

import (
	"iter"
	"slices"
	"strconv"
	"strings"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/wire/hook"
	"andon/internal/wire/sample"
	"andon/order"
)

// These constants limit the search for test callers.
const (
	requestBudget = 4000    // One plan builds this many requests. A long request counts several times.
	maxTargets    = 8       // This many models are tried for one caller.
	maxValues     = 4       // This many values of a dimension are tried.
	maxUsers      = 100_000 // This many generated users are tried to find one inside or outside a share.
)

// planner finds the test requests for one correction at one gateway.
type planner struct {
	correction *correction.Correction
	gateway    *Gateway
	world      *World
	matchers

	hook       hook.Name      // hook is the route that the planner is for, or "" if it is for the APIs.
	endpoint   order.Endpoint // endpoint serves that route.
	needsModel bool           // needsModel means that the result of a check without a model is not certain.

	soloPolicy            *correction.Policy // This policy contains only the correction.
	targets, otherTargets []target           // These are the models inside and outside the scope.
	dependsOnModel        bool
	dependsOnUser         bool

	budget  int                // budget is what remains of requestBudget.
	verdict correction.Verdict // evaluatePolicy reuses this value.
}

func newPlanner(c *correction.Correction, g *Gateway, w *World) (*planner, error) {
	alone, err := correction.CompileWith([]correction.Correction{*c}, Lists(w.Lists))
	if err != nil {
		return nil, err
	}
	namesUserList := slices.ContainsFunc(c.Scope.Lists, func(l string) bool { return w.Lists[l] == "users" })
	p := &planner{
		correction:    c,
		gateway:       g,
		world:         w,
		soloPolicy:    alone,
		budget:        requestBudget,
		dependsOnUser: c.Params.Per == "user" || c.Params.Metric == "distinct_users" || namesUserList,
	}
	p.matchers, err = newMatchers(c, Lists(w.Lists))
	if err != nil {
		return nil, err
	}
	namesModels := func(s *correction.Scope) bool {
		return len(s.Models)+len(s.Versions) > 0 || strings.Contains(s.When, "model") ||
			strings.Contains(s.When, "version") || strings.Contains(s.When, "derivative")
	}
	p.dependsOnModel = namesModels(&c.Scope)
	for _, except := range c.Except.Alternatives() {
		p.dependsOnModel = p.dependsOnModel || namesModels(except)
	}
	for _, clause := range c.Returned {
		p.dependsOnModel = p.dependsOnModel || namesModels(&clause.Scope)
	}
	for _, t := range listTargets(g, &c.Scope) {
		var q correction.Request
		t.origins = w.Origins
		t.describeModel(&q)
		isOutside := p.models.Applies(&q) == effect.None
		switch {
		case isOutside && slices.Contains(c.ListCoveredModels(), t.entry.Name): // Whether it is served depends on pins.
		case isOutside:
			p.otherTargets = append(p.otherTargets, t)
		case c.IsSpendLimit() && t.entry.Price.IsFree(): // A free model is always served.
		case c.Params.Pin == "" || !t.isFineTune: // A pin does not apply to a fine-tune.
			p.targets = append(p.targets, t)
		}
	}
	return p, nil
}

// reachesSurface reports whether any caller of the gateway can be on a surface of the scope.
func (p *planner) reachesSurface() bool {
	s := &p.correction.Scope
	surface := p.gateway.Knows.Surface
	return p.gateway.Knows.Identity == "keys" || len(s.Surfaces) == 0 || slices.Contains(s.Surfaces, surface) ||
		surface == "" && s.Unknown == "include"
}

// listWires returns the APIs on which the gateway serves a model in the scope.
func (p *planner) listWires() []string {
	return slices.DeleteFunc(sample.AllWires(), func(wire string) bool { return len(p.filterByWire(wire, p.targets)) == 0 })
}

// filterByWire returns the first maxTargets targets that are served on an API. A hook is asked about all models.
func (p *planner) filterByWire(wire string, all []target) (some []target) {
	if p.hook != "" {
		return all[:min(len(all), maxTargets)]
	}
	for _, t := range all {
		if len(some) < maxTargets && slices.Contains(sample.Wires(t.entry.Wire), wire) {
			some = append(some, t)
		}
	}
	return some
}

// buildChecks returns the checks of a trial on one API. They cover a caller in scope, and that caller's control
// cases. With withNeighbors, they also cover callers outside the scope. It returns nil if it finds no caller in
// scope.
func (p *planner) buildChecks(wire string, t *trial, withNeighbors bool) []Check {
	affected, ok := p.findRequest(wire, p.keepOutsideStages(p.listCandidates(wire)), t.change, p.isRestricted)
	if !ok {
		return nil
	}
	want := t.want
	want.Correction = p.correction.ID
	if filter := p.correction.Params.Filter; filter.ReviewsSessions() {
		want.Detector = filter.Detector
	}
	want.Shadow = p.correction.Mode == correction.Shadow
	want.Shared = p.measureMasking(&affected.parsed) > 0
	if t.completeWant != nil && !t.completeWant(&affected, &want) {
		return nil
	}
	all := []Check{{wire, t.label, t.buildCalls(&affected), want}}
	addUnaffected := func(label string, req *testRequest, calls []call.Call, wantText string) {
		all = append(all, Check{wire, label, calls, Want{
			Correction: p.correction.ID,
			Neighbour:  true,
			Shadow:     want.Shadow,
			Filter:     want.Filter,
			Arrives:    wantText,
			Counted:    p.correction.Kind == correction.Rate && p.isRestricted(&req.parsed),
			Shared:     p.measureMasking(&req.parsed) > 0,
		}})
	}
	for _, control := range t.controls {
		s := affected.subject
		control.change(&s)
		req, ok := p.buildRequest(wire, s)
		if !ok || p.measureMasking(&req.parsed) == refusedByOther || !p.isInNoStage(&req.parsed) {
			continue
		}
		if control.isUsable != nil && !control.isUsable(&req) {
			continue
		}
		calls := []call.Call{req.call}
		if control.calls != nil {
			calls = control.calls(&affected, &req)
		}
		addUnaffected(control.label, &req, calls, control.wantText)
		if p.correction.Params.Clamp != nil && !want.Shadow {
			// A clamp may rewrite the request without lowering anything, so the values are compared.
			all[len(all)-1].Want.Keeps = map[string]float64{
				"output_tokens": float64(req.parsed.OutputTokens),
				"temperature":   req.parsed.Temperature,
			}
		}
	}
	if !withNeighbors {
		return all
	}
	isOutsideScope := func(q *correction.Request) bool { return p.scope.Applies(q) == effect.None }
	for label, neighbors := range p.listNeighbors(wire, affected.subject) {
		req, ok := p.findRequest(wire, neighbors, t.change, isOutsideScope)
		if ok && p.measureMasking(&req.parsed) < refusedByOther {
			addUnaffected(label, &req, t.buildCalls(&req), t.want.Withheld)
		}
	}
	return all
}

// listCandidates returns subjects that may be in the scope.
func (p *planner) listCandidates(wire string) iter.Seq[subject] {
	scope := p.sortRestrictedFirst()
	values := 1
	for _, d := range dimensions {
		values = max(values, min(len(*scope.Values(d.id)), maxValues))
	}
	var when strings.Builder
	when.WriteString(scope.When)
	for _, except := range p.correction.Except.Alternatives() {
		when.WriteString(" " + except.When)
	}
	targets := p.filterByWire(wire, p.targets)
	namesVersion := func(t target) bool { return t.name != t.entry.Name }
	own := slices.DeleteFunc(slices.Clone(targets), namesVersion)
	if p.correction.Params.Pin != "" && len(own) > 0 && p.isRefusedByOther(own[0]) {
		// A request for the pinned version would be served, and prove nothing about the model's callers.
		targets = own
	}
	return func(yield func(subject) bool) {
		for n := range values {
			for _, t := range targets {
				inScope := newSubject(t).enterScope(scope, n, p.correction.Action() != correction.ActionAllowOnly)
				for s := range generateVariants(when.String(), inScope) {
					if !yield(p.chooseUserForShare(s, true)) {
						return
					}
				}
			}
		}
	}
}

// chooseUserForShare returns the subject with a user who is inside or outside the correction's share. It returns the
// subject unchanged if the correction has no share, or if it finds no such user.
func (p *planner) chooseUserForShare(s subject, inside bool) subject {
	if p.correction.Share == 0 || p.correction.Share >= 1 {
		return s
	}
	listed := p.correction.Scope.Users
	if p.correction.Action() == correction.ActionAllowOnly {
		listed = nil
	}
	for i := 0; i < len(listed) || len(listed) == 0 && i < maxUsers && p.budget > 0; i++ {
		user := placeholder + "-" + strconv.Itoa(i)
		if len(listed) > 0 {
			user = listed[i]
		} else if i%256 == 255 {
			p.budget--
		}
		if p.isInShare(&correction.Request{Users: []string{user}}) == inside {
			s.User = user
			break
		}
	}
	return s
}

// listNeighbors returns a label for each way to leave the scope, with subjects that differ from s in only that way.
func (p *planner) listNeighbors(wire string, s subject) iter.Seq2[string, iter.Seq[subject]] {
	scope := &p.correction.Scope
	allows := p.correction.Action() == correction.ActionAllowOnly
	onModels := func(s subject, targets []target) (all []subject) {
		for _, s.target = range p.filterByWire(wire, targets) {
			all = append(all, s)
		}
		return all
	}
	return func(yield func(string, iter.Seq[subject]) bool) {
		more := true
		offer := func(label string, near ...subject) { more = more && yield(label, slices.Values(near)) }
		if allows {
			offer("an allowlisted caller", s.enterScope(scope, 0, true))
		}
		for _, d := range dimensions {
			if !scope.Has(d.id) || allows && d.id&correction.CallerDims != 0 {
				continue
			}
			var near []subject
			for i := range max(len(d.neighborValues), 1) {
				other := s
				if d.neighborValues == nil {
					d.set(&other, placeholder)
				} else {
					d.set(&other, d.neighborValues[i])
				}
				near = append(near, other)
			}
			offer(d.neighborLabel, near...)
		}
		if len(scope.Versions) > 0 {
			mislabeled, others := p.splitOtherVersions()
			for _, t := range mislabeled {
				offer("version "+t.version+", whose upstream_model wrongly names a restricted version", onModels(s, []target{t})...)
			}
			offer("another version", onModels(s, others)...)
		} else {
			offer("another model", onModels(s, p.otherTargets)...)
		}
		if scope.When != "" {
			offer("outside the scope's expression", slices.Collect(generateVariants(scope.When, s))...)
		}
		if p.correction.Share > 0 && p.correction.Share < 1 {
			offer("outside the affected percentage", p.chooseUserForShare(s, false))
		}
		excepts := 0
		for _, except := range p.correction.Except.Alternatives() {
			excepts++
			if excepts <= maxValues {
				exempt := s.enterScope(except, 0, true)
				offer("an exempt caller",
					append(slices.Collect(generateVariants(except.When, exempt)), onModels(exempt, p.targets)...)...)
			}
		}
	}
}

// splitOtherVersions separates the targets outside the scope that ask their provider for a version inside it. Gateways
// restrict them too, and the operator has to learn that the configuration is at fault, not the correction.
func (p *planner) splitOtherVersions() (mislabeled, others []target) {
	for _, t := range p.otherTargets {
		switch {
		case slices.ContainsFunc(p.targets, t.sendsSameAs):
			mislabeled = append(mislabeled, t)
		case t.version == "" && p.correction.Level() >= 2 && slices.Contains(p.correction.Scope.Models, t.model):
			// The provider may answer this alias with the stopped version, and gateways then rightly withhold the response.
		default:
			others = append(others, t)
		}
	}
	return mislabeled, others
}

// These are the results of measureMasking. A higher value hides more of what the probed correction does.
const (
	changedByOther = 1 + iota
	refusedByOther
)

// measureMasking returns how other active corrections affect a request: changedByOther, refusedByOther, or 0 if none
// applies to it.
func (p *planner) measureMasking(q *correction.Request) int {
	if p.world.InForce == nil {
		return 0
	}
	v := p.evaluatePolicy(p.world.InForce, q)
	changes := slices.Concat(v.Limits, v.Clamps, v.Strips, v.Guards, v.Filters, v.Pins, v.Instructions, v.Sessions)
	switch {
	case slices.ContainsFunc(v.Refused, p.isOther):
		return refusedByOther
	case slices.ContainsFunc(changes, p.isOther):
		return changedByOther
	}
	return 0
}

// isRefusedByOther reports whether another correction refuses a model even to a caller that no scope names.
func (p *planner) isRefusedByOther(t target) bool {
	q := correction.Request{Generates: true}
	t.describeModel(&q)
	return p.measureMasking(&q) == refusedByOther
}

func (p *planner) isOther(r *correction.Rule) bool { return r.Correction.ID != p.correction.ID }

// findRequest returns the request of a subject for which wanted is true. Among the first few such requests, it
// chooses the one that other corrections mask least. change may be nil, and is otherwise applied to each subject
// first.
func (p *planner) findRequest(
	wire string, subjects iter.Seq[subject], change func(*subject), wanted func(*correction.Request) bool,
) (best testRequest, found bool) {
	leastMasking := 0
	matches := 0
	try := func(s subject) (req testRequest, ok bool) {
		if change != nil {
			change(&s)
		}
		req, ok = p.buildRequest(wire, s)
		if !ok || !wanted(&req.parsed) {
			return req, false
		}
		if masking := p.measureMasking(&req.parsed); !found || masking < leastMasking {
			best = req
			leastMasking = masking
			found = true
		}
		return req, true
	}
	for s := range subjects {
		req, ok := try(s)
		if ok {
			matches++
		}
		for tries := 0; ok && leastMasking == refusedByOther && tries < maxValues; tries++ {
			s, ok = p.exemptFromOther(s, &req.parsed)
			if ok {
				req, ok = try(s)
			}
		}
		if found && leastMasking == 0 || matches == 2*maxTargets || p.budget <= 0 {
			break
		}
	}
	return best, found
}

// exemptFromOther changes the subject so that another correction, which refuses the request q, lets it pass. It
// returns false if that is not possible.
func (p *planner) exemptFromOther(s subject, q *correction.Request) (subject, bool) {
	rules := p.evaluatePolicy(p.world.InForce, q).Refused
	i := slices.IndexFunc(rules, p.isOther)
	switch {
	case i < 0:
		return s, false
	case rules[i].Correction.Action() == correction.ActionAllowOnly:
		return s.enterScope(&rules[i].Correction.Scope, 0, true), true
	case rules[i].Correction.Except != nil:
		return s.enterScope(rules[i].Correction.Except, 0, true), true
	case rules[i].Correction.Level() == 1 && !s.Continues:
		s.Continues = true
		return s, true
	}
	return s, false
}
