package correct

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/actuator"
	"andon/internal/domain/monitoring/advisory"
	"andon/internal/domain/recovery"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/plan"
)

// Changes describes the entries of a command, before and after. n are the names of models. The caller runs a
// command, and does not hold the core's lock.
func (c *Service) Changes(n *registry.ModelNames, k *namedlist.Lookups, s *state.State, op *state.Operator, drafts []core.Draft, now time.Time) (out []api.ActChange) {
	after, lists := inForceAfter(s, drafts, now), listReader{n, s, k, now}
	unmet := func(id string) []string {
		holding := describeUnmet(s, op, FindUnmet(s, c.lockingEvalGate, []string{id}, ""))
		return append(holding, DescribeExitConditions(s, op, id)...)
	}
	ends := func(id string) {
		r := s.Correction(id)
		v := api.ActChange{What: api.ChangeEnds, Subject: id, Now: s.Title(&r.Correction), Then: "nothing changes for callers, because the correction has not started", Unmet: unmet(id)}
		v.Correction = new(asSet(r.Correction))
		if left := stagesLeft(s, id); left != "" {
			v.Unmet = append(v.Unmet, left)
		}
		if !r.Status(now).Scheduled() {
			v.Then, v.Still = back(lists, &r.Correction, reachedInFull(&r.Correction), after)
			for _, name := range c.fleet.ListDisabledActuators(s, id) {
				v.Then += "; requests may fail until you enable actuator " + name
			}
		}
		out = append(out, v)
	}
	for _, d := range drafts {
		switch b := d.Body.(type) {
		case entry.ChangedBody:
			if d.Kind == entry.TypeLifted {
				ends(b.ID)
				continue
			}
			v := changed(s, s.Correction(b.ID), &b)
			if d.Kind == entry.TypeLevelChanged {
				v.Then = b.LevelAction() + " from " + b.WasLevel + " to " + b.Level
				if b.With == "" {
					v.Then += "; " + describeLevelChange(&b)
				}
				if order := s.Correction(b.ID).LegalOrder; order != "" && !b.Raises() {
					v.Then += "; the legal order " + order + " may require the higher level"
				}
			}
			if b.Spares != nil || len(b.UsersOut) > 0 {
				then := ""
				then, v.Still = backFor(lists, s.Correction(b.ID), &b, after)
				v.Then, v.Unmet = v.Then+"; "+then, unmet(b.ID)
			}
			out = append(out, v)
		case actuator.Commanded:
			out = append(out, api.ActChange{What: api.ChangeChanges, Subject: actuator.Subject(b.Name), Now: string(s.Actuators.Records[b.Name].Desired),
				Then: string(b.Desired) + "; stops of its models stay active"})
		case entry.CreatedBody:
			if b.KeptBy != "" { // The restoration lists what stays stopped.
				continue
			}
			out = append(out, c.describeUndoing(s, &b, unmet)...)
			out = append(out, api.ActChange{What: api.ChangeBegins, Subject: b.Correction.ID, Then: s.Title(&b.Correction) + untilWords(&b.Correction), Correction: &b.Correction})
		case entry.RestoredBody:
			for _, id := range b.Lift {
				ends(id)
			}
			for i := range b.Reinstate {
				out = append(out, api.ActChange{What: api.ChangeBegins, Subject: b.Reinstate[i].ID, Then: s.Title(&b.Reinstate[i]) + untilWords(&b.Reinstate[i]), Correction: &b.Reinstate[i]})
			}
			for i := range b.Change {
				r := s.Correction(b.Change[i].ID)
				out = append(out, api.ActChange{What: api.ChangeChanges, Subject: r.ID, Now: s.Title(&r.Correction) + untilWords(&r.Correction),
					Then: s.Title(&b.Change[i]) + untilWords(&b.Change[i]), Correction: &b.Change[i]})
			}
		case *recovery.Event:
			out = append(out, holdChanges(s, op, c.lockingEvalGate, b)...)
			out = append(out, stageChanges(s, d, b, now)...)
		case entry.ListBody:
			v := api.ActChange{What: api.ChangeChanges, Subject: "list " + b.List.Name, Then: words.Plural(b.Names, "entry")}
			if l := s.Lists[b.List.Name]; l != nil {
				v.Now = words.Plural(l.Names(), "entry")
			}
			out = append(out, v)
		case entry.PlanBody:
			out = append(out, planChanges(s, &b)...)
		case ledger.Erased:
			for _, name := range b.Commitments {
				out = append(out, api.ActChange{What: api.ChangeEnds, Subject: personal(s, op, name), Now: name[:min(16, len(name))] + "…", Then: "erased permanently"})
			}
		case advisory.Header: // the request shows the whole bundle
		case entry.LinkedBody, core.Private: // part of another change
		default:
			out = append(out, api.ActChange{What: api.ChangeBegins, Then: s.Tell(d.Entry()).Text})
		}
	}
	out = append(out, describePassedEvals(s, op, c.lockingEvalGate, drafts)...)
	return append(out, announcedChanges(s, drafts)...)
}

// Results describes what has become of the corrections of a command that was carried out: what those in
// force do, and what still restricts the callers of lifted ones.
func Results(n *registry.ModelNames, k *namedlist.Lookups, s *state.State, ids []string, now time.Time) (out []api.ActChange) {
	after, lists := inForceAfter(s, nil, now), listReader{n, s, k, now}
	for _, id := range ids {
		r := s.Correction(id)
		if r == nil {
			continue
		}
		switch status := r.Status(now); {
		case !status.Ended():
			out = append(out, api.ActChange{What: api.ChangeBegins, Subject: id, Then: s.Title(&r.Correction) + untilWords(&r.Correction)})
		case status.Lifted:
			v := api.ActChange{What: api.ChangeEnds, Subject: id, Now: s.Title(&r.Correction)}
			v.Then, v.Still = back(lists, &r.Correction, reachedInFull(&r.Correction), after)
			out = append(out, v)
		}
	}
	return out
}

// Begun returns the corrections that a command puts in force.
func Begun(drafts []core.Draft) (out []correction.Correction) {
	for _, d := range drafts {
		switch b := d.Body.(type) {
		case entry.CreatedBody:
			if b.KeptBy == "" { // A kept stop restricts nobody further.
				out = append(out, b.Correction)
			}
		case entry.RestoredBody:
			out = slices.Concat(out, b.Reinstate, b.Change)
		}
	}
	return out
}

// DescribeGatewayWarnings returns warnings about gateways as lines of what a command changes.
func DescribeGatewayWarnings(warnings []api.Warning) (out []api.ActChange) {
	for _, w := range warnings {
		out = append(out, api.ActChange{What: api.ChangeChanges, Subject: "gateways:", Then: w.Detail})
	}
	return out
}

// maxTitled is how many characters about one correction the title of a request for approval has.
const maxTitled = 120

// titled describes a correction in the title of a request. Its changes have the whole text.
func titled(s *state.State, cor *correction.Correction) string {
	text := []rune(s.Title(cor))
	if len(text) > maxTitled {
		return string(text[:maxTitled]) + "…"
	}
	return string(text)
}

// changed describes a change of a correction that stays in force.
func changed(s *state.State, r *state.Record, b *entry.ChangedBody) api.ActChange {
	next := changedTo(r, b)
	return api.ActChange{What: api.ChangeChanges, Subject: r.ID, Now: s.Title(&r.Correction) + untilWords(&r.Correction),
		Then: s.Title(next) + untilWords(next)}
}

// backFor is back for the callers whom a change spares, or takes out of the scope.
func backFor(lists listReader, r *state.Record, b *entry.ChangedBody, after []*correction.Correction) (then string, still []string) {
	who := b.Spares
	if who == nil {
		who = &correction.Scope{Users: b.UsersOut}
	}
	part := lists.names.Catalog.Exempted(&r.Correction, who)
	spared := who.Spared() // not the whole scope, which would read as if the rest was spared, too
	if b.Spares != nil && sparesUsers(who) {
		spared += ", but only if an API key, a token or a trusted proxy verifies the user"
		if len(r.Scope.Users) > 1 && r.Action() != correction.ActionAllowOnly {
			spared += " (for users who are named only in the request, use --from-scope)"
		}
	}
	others := slices.DeleteFunc(slices.Clone(after), func(o *correction.Correction) bool { return o.ID == r.ID })
	then, still = back(lists, part, spared, others)
	if b.Spares == nil && len(r.Links) > 0 {
		then += "; " + linksStay(&r.Correction)
	}
	return then, still
}

func sparesUsers(except *correction.Scope) bool {
	for _, s := range except.Alternatives() {
		if len(s.Users) > 0 {
			return true
		}
	}
	return false
}

// changedTo returns a correction as it is after a change.
func changedTo(r *state.Record, b *entry.ChangedBody) *correction.Correction {
	if b.WasLevel != "" {
		return new(state.ApplyLevel(*b, r.Correction))
	}
	next := r.Correction
	if !b.ExpiresAt.IsZero() {
		next.ExpiresAt = b.ExpiresAt
	}
	next.Share = cmp.Or(b.Share, next.Share)
	next.Params.Level = cmp.Or(b.Level, next.Params.Level)
	if b.Except != nil {
		next.Except = b.Except
	}
	if b.Needs != nil {
		next.Needs = b.Needs
	}
	if len(b.UsersOut) > 0 {
		next.Scope.Users = correction.UsersWithout(next.Scope.Users, b.UsersOut)
	}
	return &next
}

// inForceAfter returns the corrections that restrict callers once a command is carried out.
func inForceAfter(s *state.State, drafts []core.Draft, now time.Time) (out []*correction.Correction) {
	over := map[string]bool{} // ended or replaced by the command
	var next []*correction.Correction
	end := func(ids ...string) {
		for _, id := range ids {
			over[id] = true
		}
	}
	begin := func(cor *correction.Correction) {
		end(cor.ID)
		next = append(next, cor)
	}
	for _, d := range drafts {
		switch b := d.Body.(type) {
		case entry.ChangedBody:
			if end(b.ID); d.Kind != entry.TypeLifted {
				begin(changedTo(s.Correction(b.ID), &b))
			}
		case entry.CreatedBody:
			end(b.Replaces...)
			begin(&b.Correction)
		case entry.RestoredBody:
			end(b.Lift...)
			for _, set := range [][]correction.Correction{b.Reinstate, b.Change} {
				for i := range set {
					begin(&set[i])
				}
			}
		}
	}
	for _, r := range s.Unended {
		if !over[r.ID] && r.Status(now).EnforcedOrSuspended() {
			out = append(out, &r.Correction)
		}
	}
	return append(out, slices.DeleteFunc(next, func(cor *correction.Correction) bool {
		return cor.Mode == correction.Shadow || now.Before(cor.StartsAt)
	})...)
}

// back says who is served again when a correction ends, and lists those that go on to restrict the
// same callers. whom describes its callers.
func back(lists listReader, cor *correction.Correction, whom string, after []*correction.Correction) (then string, still []string) {
	if then = backWords(cor, whom); cor.Mode == correction.Shadow {
		return then, nil
	}
	resolved, found := lists.resolve(cor, after)
	rest := lists.names.Catalog.AffectedBy(cor).Remaining(resolved)
	byID := map[string]*correction.Correction{}
	for _, o := range slices.Backward(after) {
		byID[o.ID] = o
	}
	for _, o := range rest.Restrict {
		o = byID[o.ID] // with its lists
		still = append(still, o.ID+" ("+lists.s.Describe(o)+untilWords(o)+")")
	}
	var refusing []*correction.Correction
	var diverted []string
	callers, whole := lists.names.Catalog.AffectedBy(cor), false
	remaining := effect.Snapshot{Models: lists.names.Catalog}
	for _, o := range resolved {
		remaining.Active = append(remaining.Active, effect.Active{Correction: o})
	}
	for _, o := range resolved {
		by := remaining.FallbacksFor(callers, o)
		if by == nil {
			refusing = append(refusing, o)
			continue
		}
		whole, diverted = whole || callers.RefusedBy(o) == effect.All, append(diverted, o.ID+" to "+strings.Join(by, " or "))
	}
	if diverted != nil {
		if rest = callers.Remaining(refusing); rest.All == nil {
			sent := "some or all of these requests are still sent"
			if then += "; "; whole {
				then, sent = "not yet served by the requested model, because ", "these requests are still sent"
			}
			then += sent + " to a fallback model where possible (by " + entry.Few(diverted) + ")"
		}
	}
	switch {
	case len(rest.All) == 1:
		then = "not served yet, because correction " + rest.All[0] + " refuses the same callers"
	case len(rest.All) > 1:
		then = "not served yet, because corrections " + entry.Few(rest.All) + " refuse the same callers"
	case len(rest.Some) > 0:
		then += "; some or all of these requests may still be refused by " + entry.Few(rest.Some) + lists.unknown(cor, rest)
	}
	if len(found) > 0 {
		then += " (" + entry.Few(found) + ")"
	}
	if ids, all := endedKeys(lists.s, cor, lists.now); len(ids) > 0 {
		if then += "; "; all {
			then = "not served: "
		}
		then += "requests with " + entry.Few(ids) + " get status 401, because the API key was revoked or has expired"
		still = append(still, "the revocation or expiry of "+entry.Few(ids))
	}
	return then, still
}

// backWords says who is served again when a correction ends, whatever else is in force.
func backWords(cor *correction.Correction, whom string) string {
	if rest, isAll := strings.CutPrefix(whom, "everything"); isAll {
		whom = "all callers" + rest
	}
	switch {
	case cor.Mode == correction.Shadow:
		return "nothing changes for callers, because the correction was in shadow mode"
	case cor.Action() == correction.ActionAllowOnly:
		who, rest := cor.Scope.Only(correction.CallerDims), cor.Scope.Without(correction.CallerDims)
		text := "requests are served again for all callers except " + who.Allowed()
		if !rest.All && !rest.HasOnly(0) {
			text += ", on " + rest.String()
		}
		return text
	case cor.IsFailover():
		return "requests no longer go to the fallback for " + whom
	case cor.Action().Refuses():
		return "requests are served again for " + whom
	case cor.RollsBack != "":
		return "change " + cor.RollsBack + " applies again to " + whom + ", unless it has been undone at its source"
	}
	return "the restriction ends for " + whom
}

// reachedInFull describes whom a correction reaches without the stages of its restoration, which end with it.
func reachedInFull(cor *correction.Correction) string {
	return cor.Keeping(func(*correction.Clause) bool { return false }).Reaches()
}

func untilWords(cor *correction.Correction) string {
	if cor.ExpiresAt.IsZero() {
		return ""
	}
	return ", until " + cor.ExpiresAt.UTC().Format("2006-01-02 15:04 UTC")
}

// personal says what a personal value is, as far as an operator may know.
func personal(s *state.State, op *state.Operator, commitment string) string {
	if incident, seq := s.Retention.NoteOf(commitment); incident != "" && fleet.Knows(s, op, incident) {
		return fmt.Sprintf("a note in incident %s (audit log entry %d)", incident, seq)
	}
	return "an item of personal data"
}

// planChanges compares a plan with the one in force. Those that loosen come first.
func planChanges(s *state.State, b *entry.PlanBody) (out []api.ActChange) {
	var next plan.Plan
	if err := json.Unmarshal(b.Plan, &next); err != nil {
		return nil
	}
	changes := plan.Diff(s.Plan.Current, &next)
	plan.Sort(changes)
	for _, ch := range changes {
		v := api.ActChange{What: map[string]string{plan.Added: api.ChangeBegins, plan.Removed: api.ChangeEnds, plan.Changed: api.ChangeChanges}[ch.What],
			Subject: strings.Join(strings.Fields(ch.Section+" "+ch.Name+" "+ch.Field), " "), Now: ch.Old, Then: ch.New, Loosens: ch.Loosens}
		out = append(out, v)
	}
	return out
}
