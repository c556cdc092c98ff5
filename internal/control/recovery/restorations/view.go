package restorations

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/failovers"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/watch"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/recovery/stage"
)

func (c *Service) viewRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListRestorations, c.listRestorations),
		core.Handle(ops.GetRestoration, c.getRestoration),
	}
}

// shownChanges is how much of its history a restoration shows.
const shownChanges = 200

func (c *Service) getRestoration(cl *core.Call) (api.Restoration, error) {
	return c.showAfter(cl, cl.R.PathValue("id"), nil)
}

func (c *Service) listRestorations(cl *core.Call) (api.RestorationList, error) {
	list, err := c.list(cl.Op, cl.Query())
	if err != nil {
		return api.RestorationList{}, err
	}
	return *list, nil
}

func (c *Service) list(op *state.Operator, q core.Query) (*api.RestorationList, error) {
	return core.ReadPair(c.Core, func(s *state.State) (*api.RestorationList, error) {
		book := &s.Restorations
		var listed []recovery.Listed
		if q.Get("open") == "true" {
			for _, r := range book.Live() {
				listed = append(listed, recovery.Listed{ID: r.ID, Incident: r.Incident})
			}
		} else {
			listed = book.ListAll()
		}
		if id := q.Get("incident"); id != "" {
			listed = slicesx.Filter(listed, func(r recovery.Listed) bool {
				own := r.Incident
				return own != "" && (own == id || s.Book().Root(own).ID == id) && fleet.Knows(s, op, own)
			})
		}
		ids := slicesx.Map(listed, func(r recovery.Listed) string { return r.ID })
		page, err := q.Page(len(ids), func(i int) string { return ids[i] })
		list, first := &api.RestorationList{Restorations: []api.Restoration{}}, max(0, page.Below-page.Limit)
		for _, id := range slices.Backward(ids[first:page.Below]) {
			list.Restorations = append(list.Restorations, *shownTo(s, op, book.Get(id), c.view(s, op, book.Get(id))))
		}
		if first > 0 {
			list.Next = ids[first]
		}
		return list, err
	})
}

// show returns a restoration with its history, its effect and its request for approval.
func (c *Service) show(cl *core.Call, id string) (*api.Restoration, error) {
	v, err := c.detailed(cl.Op, id)
	if err == nil && v.Approval != nil {
		*v.Approval, err = c.approvals.Show(cl, v.Approval.ID)
	}
	return v, err
}

func (c *Service) detailed(op *state.Operator, id string) (*api.Restoration, error) {
	return core.UpdatePair(c.Core, func(s *state.State) (*api.Restoration, error) { // computing the effect may complete its measurement
		r, err := find(s, id)
		if err != nil {
			return nil, err
		}
		v := c.view(s, op, r)
		for _, h := range r.History[max(0, len(r.History)-shownChanges):] {
			v.History = append(v.History, api.RestorationChange{At: h.At, By: s.LabelOf(h.By), Type: h.Type, Step: h.Step, Says: h.Says(), Entry: h.Entry})
		}
		latest := slices.MaxFunc(r.Corrections, func(a, b string) int { return cmp.Compare(s.Correction(a).Revision, s.Correction(b).Revision) })
		effect, _ := c.fleet.Effect(s, s.Correction(latest), c.Cfg.Now())
		v.Revision = s.Correction(latest).Revision
		v.Effect = &effect
		if op.MayCall(ops.GetApproval.Spec) == nil && asked(s, id) != "" {
			v.Approval = &api.PendingAct{ID: asked(s, id)}
		}
		return shownTo(s, op, r, v), nil
	})
}

// preview returns a restoration that was not requested.
func (c *Service) preview(cl *core.Call, e *recovery.Event, trial *api.Trial) (api.Restoration, error) {
	r, err := requested(e)
	if err != nil {
		return api.Restoration{}, err
	}
	var v *api.Restoration
	c.View(func(s *state.State) {
		v = describe(s, cl.Op, r, c.EarliestNow())
		in := c.input(s, r)
		in.Unmet = nil // v.Unmet lists them, with their details
		v.Needs = append(v.Needs, watch.Waits(r, in)...)
		v.Warnings = c.warnings(s, r)
		c.addCoverage(s, cl.Op, r, v)
		v.Unmet = c.viewUnmet(s, cl.Op, r)
		v.Warnings = append(v.Warnings, warnOfExitConditions(s, cl.Op, r)...)
	})
	v.Seed = r.Seed
	c.addForecast(cl.R.Context(), v, r)
	v.ID = ""
	v.Command = trial
	v.RequestedBy = cl.Op.Name
	v.RequestedAt = c.Cfg.Now().UTC()
	v.Says = "this is a preview, and nothing has changed"
	v.Next = api.RestorationNext{Step: 1, Says: "stage 1 would open for " + v.Steps[0].Whom}
	c.View(func(s *state.State) {
		v = shownTo(s, cl.Op, r, v)
	})
	return *v, nil
}

// describe returns what the ledger has of a restoration.
func describe(s *state.State, op *state.Operator, r *recovery.Record, now time.Time) *api.Restoration {
	v := &api.Restoration{ID: r.ID, State: r.State, Cause: r.Cause, Step: r.Step(), Proven: r.Proven, Needs: []string{}, Gates: []stage.Reading{}, Breach: []stage.Reading{},
		Corrections: r.Corrections, Models: modelsOf(s, r.Corrections), Watch: r.Stages.Watch, Every: r.Stages.Every, Unwatched: r.Stages.Unwatched.String(), Source: r.Source, Digest: r.Digest,
		Breaches: r.Breaches, RequestedBy: s.LabelOf(r.History[0].By), RequestedAt: r.History[0].At}
	v.AllVersions = r.History[0].AllVersions
	v.Announce = r.Announcements()
	if !s.HiddenFrom(op, r.Corrections...) {
		v.Headline = describeSetback(s, r, now)
	}
	if r.Cause != "" {
		v.Why = r.Why
	}
	if fleet.Knows(s, op, r.Incident) {
		v.Incident = r.Incident
	}
	for i := range r.Stages.Steps {
		x := api.RestorationStage{Stage: r.Stages.Steps[i], Whom: r.Stages.Steps[i].Whom(), State: "closed"}
		if i < r.Proven {
			x.State = "passed"
		} else if i < r.Step() {
			x.State = "open"
		}
		v.Steps = append(v.Steps, x)
	}
	for _, h := range r.History {
		if slices.Contains([]string{recovery.TypeOpened, recovery.TypePassed, recovery.TypeDone}, h.Type) && h.Step > 0 && h.Step <= r.Step() {
			v.Steps[h.Step-1].Since = h.At
		}
		if (h.Type == recovery.TypePassed || h.Type == recovery.TypeDone && h.Cause != recovery.Overtaken) && h.Step > 0 && h.Step <= r.Proven {
			v.Steps[h.Step-1].Advanced = h.Cause == recovery.ByOperator // the last entry counts: a stage can pass again after a tightening
		}
	}
	if last := r.Last(recovery.TypePassed, recovery.TypeDone); last != nil && r.Step() > 0 {
		v.Gates = append(v.Gates, last.Gates...)
	}
	if r.Cause == recovery.ByBreach {
		v.Breach = append(v.Breach, r.Last(recovery.TypeBreached).Gates...)
	}
	v.Says = says(s, r, now)
	return v
}

// describeSetback says what has happened to the callers of a tightened restoration. It returns "" for any other, and
// if one sentence cannot say it, because a correction has ended or no stage has ever opened.
func describeSetback(s *state.State, r *recovery.Record, now time.Time) string {
	_, ended := standing(s, r, now)
	if r.State != recovery.Tightened || len(ended) > 0 || r.Last(recovery.TypeOpened) == nil {
		return ""
	}
	if len(r.Corrections) == 1 && endsOnlyFailovers(s, r) {
		return failovers.DescribeRenewedFailover(s.Correction(r.Corrections[0]), r)
	}
	text := "Access"
	if models := modelsOf(s, r.Corrections); len(models) > 0 {
		text += " to " + words.AndFew(models, shownNames)
	}
	text += " is restricted again by " + words.AndFew(r.Corrections, shownNames)
	if r.Step() > 0 {
		text += ", except for " + stage.OpenFor(r.Stages.Steps[:r.Step()])
	}
	return text
}

// standing divides the corrections of a restoration into those that have not ended, and the others.
func standing(s *state.State, r *recovery.Record, now time.Time) (left, ended []string) {
	for _, id := range r.Corrections {
		if !s.Correction(id).Status(now).Ended() {
			left = append(left, id)
		} else {
			ended = append(ended, id)
		}
	}
	return left, ended
}

// says returns the state of a restoration's corrections in a line. Each can end, or come back, without it.
func says(s *state.State, r *recovery.Record, now time.Time) string {
	var parts []string
	add := func(ids []string, text string) {
		if len(ids) == 0 {
			return
		}
		what := words.And(ids)
		if models := modelsOf(s, ids); len(models) > 0 {
			what += " (" + strings.Join(models, ", ") + ")"
		}
		verb := " is "
		if len(ids) > 1 {
			verb = " are "
		}
		parts = append(parts, what+verb+text)
	}
	left, ended := standing(s, r, now)
	switch {
	case r.State == recovery.Done:
		add(left, "active again")
	case !r.Live() && slices.ContainsFunc(left, func(id string) bool { return len(s.Correction(id).Returned) > 0 }):
		add(left, "active, but a later restoration has given some callers access")
	case r.Step() == 0:
		add(left, "fully active")
	default:
		add(left, fmt.Sprintf("lifted for %s (stage %d of %d)", stage.OpenFor(r.Stages.Steps[:r.Step()]), r.Step(), len(r.Stages.Steps)))
	}
	add(ended, "no longer active")
	return strings.Join(parts, "; ")
}

// view adds what the gates know now. The caller holds the core's lock.
func (c *Service) view(s *state.State, op *state.Operator, r *recovery.Record) *api.Restoration {
	v := describe(s, op, r, c.EarliestNow())
	if r.Live() {
		v.Warnings = c.warnings(s, r)
	}
	c.addCoverage(s, op, r, v)
	switch r.State {
	case recovery.Done:
		v.Says += c.describeModelsStillStopped(s, r, v.KeptStopped)
		v.Next.Says = "the restoration is done"
		return v
	case recovery.Aborted:
		v.Next.Says = "the restoration was aborted"
		if command := again(s, r, c.EarliestNow()); command != "" {
			v.Next.Says += ". To start again: " + command
		}
		return v
	}
	if v.StillRefusing = c.otherRefusals(s, r); len(v.StillRefusing) > 0 && r.Step() > 0 {
		v.Says += "; the restored callers may still be refused by " + words.Few(v.StillRefusing, shownNames)
	}
	in, found := c.look(s, r)
	if n := &found.Counts; r.Step() > 0 {
		v.Breach, v.OnBreach = found.Breach, r.AfterBreach(in.Sev1)
		v.Counts = &api.RestorationCounts{Since: r.Count.Began(), Served: n.Served, Errors: n.Errors, Cut: n.Cut, Refused: n.Refused, Finds: n.Finds, WatchedMS: found.Soaked.Milliseconds()}
	}
	if r.Open {
		v.Gates = found.Gates
	}
	v.Unmet = c.viewUnmet(s, op, r)
	v.Warnings = append(v.Warnings, warnOfExitConditions(s, op, r)...)
	v.AwaitsGateways = found.Unopened
	if len(found.Unopened) > 0 {
		v.Says += "; stage " + strconv.Itoa(r.Step()) + " is waiting for " + watch.NameGateways(found.Unopened)
	}
	v.AwaitsTraffic = describeMissingTraffic(r, found)
	if v.Next = next(s, r, found, in); v.Next.Command != "" {
		v.Needs = append(v.Needs, v.Next.Says)
	}
	if r.State == recovery.Paused || r.State == recovery.Tightened {
		v.Next.Roles = (authority.SetOf(core.Ask(s, loosening(s, r)...).Roles...) & (ops.FindPermission("restoration.resume").Holders())).Names()
	}
	if v.Next.Command == resumeCommand(r) && !mayResume(s, op, r) {
		v.Next.Who = words.Any(v.Next.Roles)
	}
	v.Needs = append(v.Needs, found.Waits...)
	for _, g := range found.Gates {
		if g.Holds != stage.Yes {
			v.Needs = append(v.Needs, g.String())
		}
	}
	return v
}

// describeMissingTraffic says from whom the open stage needs requests. It returns "" if the stage has enough, or has
// some and is still within its soak time. It also does while a gateway has not opened the stage.
func describeMissingTraffic(r *recovery.Record, found *watch.Finding) string {
	if !r.Open || len(found.Unopened) > 0 {
		return ""
	}
	x := r.Stage()
	requests := found.Counts.Served + found.Counts.Errors
	if requests >= x.Needs() || requests > 0 && found.Soaked < time.Duration(x.Soak) {
		return ""
	}
	return fmt.Sprintf("stage %d is waiting for requests from %s", r.Step(), r.Stages.DescribeAdded(r.Proven))
}

// next says what comes next in a restoration that has not ended.
func next(s *state.State, r *recovery.Record, found *watch.Finding, in *watch.Input) api.RestorationNext {
	now := in.Now.UTC()
	n, then := api.RestorationNext{}, "the corrections are lifted"
	if step := r.Step(); step < len(r.Stages.Steps) {
		n.Step, then = step+1, fmt.Sprintf("stage %d opens for %s", step+1, r.Stages.Steps[step].Whom())
	}
	act, others := approvable(s, r)
	replaces := ""
	if others != nil { // they also replace a stage that is open
		replaces = fmt.Sprintf("stage %d opens for %s once approval request %s is approved, which replaces the stages that have not passed", r.Proven+1, others.Steps[r.Proven].Whom(), act)
	}
	switch {
	case others != nil && (!r.Agreed || r.Held()):
		n.Step, n.Says, n.Command = r.Proven+1, replaces, "andon approvals approve "+act
	case act != "" && (!r.Agreed || r.Held()):
		n.Says, n.Command = then+" once approval request "+act+" is approved", "andon approvals approve "+act
	case r.Cause == recovery.ByBreach && slices.ContainsFunc(in.Unmet, recovery.Unmet.IsEval):
		n.Says = "no stage opens until the evals pass and an operator resumes the restoration"
		n.Command = suggestUnblocking(s, r, in.Unmet)
	case r.State == recovery.Tightened || r.Held():
		n.Says, n.Command = "no stage opens until an operator resumes the restoration", resumeCommand(r)
	case len(in.Unmet) > 0:
		n.Says = "the restoration is blocked until its evals pass and its criteria for lifting are met, or an operator overrides them"
		n.Command = suggestUnblocking(s, r, in.Unmet)
	case len(found.Unopened) > 0:
		n.Says = fmt.Sprintf("the soak time of stage %d runs once the stage is open on %s, which needs a lease from the control plane",
			r.Step(), watch.NameGateways(found.Unopened))
	case r.Cause == recovery.Inconclusive:
		n.Says, n.Command = then+" when the missing data arrives, or when an operator advances the restoration", "andon restorations advance "+r.ID
	case r.State == recovery.Paused && r.Cause == recovery.NoData:
		n.Says = "the restoration continues when the missing data arrives, so reconnect any gateway that is offline, or delete it if it is permanently gone"
	case !r.Open:
		n.Says = then + " as soon as nothing blocks the restoration"
	case found.Soaked < time.Duration(r.Stage().Soak):
		n.At = now.Add(time.Duration(r.Stage().Soak) - found.Soaked).Round(time.Second)
		n.Says = then + " in " + words.Span(max(time.Second, (time.Duration(r.Stage().Soak)-found.Soaked).Round(time.Second))) + " at the earliest, if the current stage passes"
	default:
		n.Says = then + " as soon as the current stage passes"
	}
	if act != "" && r.Agreed && !r.Held() { // it goes on without that approval
		n.Says, n.Command = n.Says+"; "+cmp.Or(replaces, act+" is waiting for approval"), "andon approvals approve "+act
	}
	return n
}

// approvable is like asked, but leaves out a request that is about to fail since the restoration has changed.
// others are the stages of the request, if they differ from those of the restoration.
func approvable(s *state.State, r *recovery.Record) (act string, others *stage.Stages) {
	if act = asked(s, r.ID); act == "" {
		return "", nil
	}
	switch a, err := api.Read[agreement](s.Approval(act).What); {
	case err != nil:
	case a.Version != r.Version:
		return "", nil
	case a.Stages != nil && r.Proven < len(a.Stages.Steps) && a.Stages.Digest(r.Corrections) != r.Digest:
		others = a.Stages
	}
	return act, others
}

// again returns the command that restores those of the corrections that have not ended; "" if all have.
func again(s *state.State, r *recovery.Record, now time.Time) string {
	left, _ := standing(s, r, now)
	if len(left) == 0 {
		return ""
	}
	return words.Command(slices.Concat([]string{"restore"}, left, []string{"--preview"})...)
}

// needsProviderFacts reports whether a stage passes only if the provider's errors or latency are known.
func needsProviderFacts(x stage.Stage) bool {
	gate, err := stage.Compile(x.Pass, stage.Pass)
	return err == nil && slices.ContainsFunc(gate.Reads(), func(name string) bool { return slices.Contains(watch.ProviderFacts, name) })
}

// warnings names what will not work as the stages say. The caller holds the core's lock.
func (c *Service) warnings(s *state.State, r *recovery.Record) (out []string) {
	if ids := c.listObstacles(s, r); len(ids) > 0 {
		for i, id := range ids {
			ids[i] += " (" + s.Describe(&s.Correction(id).Correction) + ")"
		}
		out = append(out, "This restoration does not lift "+words.Few(ids, shownNames)+". The affected callers stay refused or on a fallback model, so their requests may not count toward a stage.")
	}
	if !slices.ContainsFunc(r.Stages.Steps, func(x stage.Stage) bool { return *x.Share == 1 && x.Scope().All }) {
		out = append(out, "No stage covers all callers. When the last stage passes, the remaining callers get access all at once, with no further checks.")
	}
	out = append(out, c.expiryWarnings(s, r)...)
	out = append(out, warnOfBaseline(r)...)
	out = append(out, c.warnOfHooks(s, r)...)
	out = append(out, c.fleet.WarnOfDisabledActuators(s, r.Corrections...)...)
	lacking := map[string][]string{} // gateways, by detector
	for _, p := range c.registry.Ordered() {
		for _, name := range r.Stages.Watch {
			if !p.Seen.IsZero() && !p.HasDetector(name) {
				lacking[name] = append(lacking[name], p.Gateway)
			}
		}
	}
	for _, name := range r.Stages.Watch {
		if len(lacking[name]) > 0 {
			out = append(out, "Detector "+name+" is not configured on "+words.Few(lacking[name], shownNames)+", so gates that count its matches (finds) cannot pass.")
		}
	}
	if guardrails := c.listGuardrails(s, r); len(guardrails) > 0 && slices.ContainsFunc(r.Stages.Steps[r.Proven:], needsProviderFacts) {
		out = append(out, "The LiteLLM guardrail of "+words.Few(guardrails, shownNames)+" does not see the provider's errors or latency, so gates on errors, error_rate or p95_ms cannot pass. Use another gate, or check LiteLLM's errors yourself and advance each stage.")
	}
	short := r.Stages.Short(0)
	for i := r.Proven; i < len(r.Stages.Steps); i++ {
		if short[i] != "" {
			out = append(out, words.Capital(short[i])+".")
		}
	}
	return out
}

// listSessions returns the sessions that a correction names, and those of their known subagents. It returns nil if
// the correction may apply to any session.
func listSessions(c *correction.Correction) []string {
	if c.ReachedMore {
		return nil
	}
	ids := slices.Clone(c.Scope.Sessions)
	for _, session := range c.Reached {
		ids = append(ids, session.ID)
	}
	return ids
}

// shownNames is how many names a message lists.
const shownNames = 5
