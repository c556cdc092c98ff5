package correct

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/ops"
)

func (c *Service) changePreviewRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.PreviewChange, c.previewChange),
	}
}

func standingOf(cor *correction.Correction) api.Standing {
	return api.Standing{Share: preview.SharedOf(cor), ExpiresAt: cor.ExpiresAt, ReviewBy: cor.ReviewBy}
}

// previewChange previews a change of a correction. It runs the command's own code, see
// core.Core.Try.
func (c *Service) previewChange(cl *core.Call) (api.ChangePreview, error) {
	glass, noGlass, err := cl.BreakGlassFor()
	if err != nil {
		return api.ChangePreview{}, err
	}
	ask, err := core.Decode[api.ChangeAsk](cl)
	if err != nil {
		return api.ChangePreview{}, err
	}
	const reason = "preview" // required, but not stored
	id := cl.R.PathValue("id")
	run, ok := map[string]func(ctx context.Context) error{
		"lift": func(ctx context.Context) error {
			return c.LiftAll(ctx, cl.Op, LiftWhat{ID: id, Also: ask.Also, Reason: reason, OverrideCriteria: ask.OverrideCriteria}, glass)
		},
		"extend": func(ctx context.Context) error {
			return c.Extend(ctx, cl.Op, id, api.Extend{
				Reason:    reason,
				ExpiresAt: ask.ExpiresAt,
				For:       ask.For,
				ReviewBy:  ask.ReviewBy,
			})
		},
		"share": func(ctx context.Context) error {
			return c.setShare(ctx, cl.Op, id, api.NewShare{Share: ask.Share, Reason: reason}, glass)
		},
		"level": func(ctx context.Context) error {
			return c.setLevel(ctx, cl.Op, id, api.NewLevel{Level: ask.Level, Reason: reason}, glass)
		},
		"except": func(ctx context.Context) error {
			return c.Except(ctx, cl.Op, id, api.NewExcept{Except: *ask.Except, Reason: reason, FromScope: ask.FromScope, OverrideCriteria: ask.OverrideCriteria}, glass)
		},
		"ratify": func(ctx context.Context) error {
			return c.Ratify(ctx, cl.Op, id, api.Ratify{Reason: reason})
		},
	}[ask.Do]
	switch {
	case !ok:
		return api.ChangePreview{}, api.BadField("do",
			fmt.Sprintf("%q is not a change to a correction that Andon can preview.", api.Short(ask.Do)), "lift", "extend", "share", "except", "ratify", "level").WithNear(ask.Do)
	case (ask.Do == "except") != (ask.Except != nil):
		return api.ChangePreview{}, api.BadField("except",
			"The field \"except\" is required to preview an exception, and is not allowed for other changes.")
	case ask.Level != "" && ask.Do != "level":
		return api.ChangePreview{}, api.BadField("level", "The field \"level\" is allowed only when you preview a change of level.")
	case len(ask.Also) > 0 && ask.Do != "lift":
		return api.ChangePreview{}, api.BadField("also", "The field \"also\" is allowed only when you preview a lift.")
	}
	var v api.ChangePreview
	var parts []correction.Correction
	var whole correction.Correction
	err = core.Read(c.Core, func(s *state.State) error {
		r, err := callers.ActiveCorrection(s, id, c.EarliestNow())
		if err != nil {
			return err
		}
		v = api.ChangePreview{
			ID:     id,
			Do:     ask.Do,
			State:  r.StateAt(c.EarliestNow()),
			Status: r.Status(c.EarliestNow()),
			Mode:   r.Mode,
			Scope:  r.Scope,
			Now:    standingOf(&r.Correction),
		}
		parts = []correction.Correction{r.Correction}
		for _, one := range MadeWith(s, r, c.EarliestNow()) {
			v.With = append(v.With, one.ID)
			parts = append(parts, one.Correction)
		}
		whole = asAsked(s, r)
		return nil
	})
	if err != nil {
		return api.ChangePreview{}, err
	}

	t := &core.Trial{}
	v.Command = c.TryInto(cl.R.Context(), t, cl.Op, func(ctx context.Context) error {
		if noGlass != nil {
			return noGlass
		}
		return run(ctx)
	})
	given := ask.Except
	err = c.lists.WithLookups(cl.R.Context(), func(k *namedlist.Lookups) (err error) {
		ask.Except = given // changes replaces it
		v.Changes, err = c.changes(cl, k, id, &ask)
		return err
	})
	if err != nil {
		return api.ChangePreview{}, err
	}
	if ask.Do != "lift" {
		next := v.Now
		for _, d := range t.Drafts {
			if b, ok := d.Body.(entry.ChangedBody); ok && b.ID == id {
				next = afterChange(&b, next)
			}
		}
		if ask.Do == "share" {
			next.Share = ask.Share // even if it needs approval first
		}
		v.Next = &next
	}
	if c.concealPreview(cl.Op, &v) {
		return v, nil
	}
	v.Now.Reach, err = c.reachNow(cl.R.Context(), whole, parts)
	if err != nil {
		return api.ChangePreview{}, err
	}
	c.qualifyReach(cl, ask, &v, whole)
	if v.Command.Outcome == core.WouldRefuse || ask.Do != "except" && (ask.Do != "share" || v.Next.Share == v.Now.Share) {
		return v, nil
	}
	change := func(cor *correction.Correction) {
		cor.Share = cmp.Or(ask.Share, cor.Share)
		if ask.FromScope && ask.Except != nil {
			cor.Scope.Users = correction.UsersWithout(cor.Scope.Users, ask.Except.Users)
		} else if ask.Except != nil {
			cor.Except, _ = effect.AddExcept(cor.Except, ask.Except)
		}
	}
	change(&whole)
	for i := range parts {
		change(&parts[i])
	}
	v.Next.Reach, err = c.reachNow(cl.R.Context(), whole, parts)
	if err != nil {
		return api.ChangePreview{}, err
	}
	v.Next.Reach.Warnings = append(v.Next.Reach.Warnings, c.warnAboutException(whole, &ask)...)
	return v, nil
}

// warnAboutException returns what may be a mistake in the exception that a change adds, such as a misspelled name.
func (c *Service) warnAboutException(cor correction.Correction, ask *api.ChangeAsk) []api.Warning {
	if ask.Except == nil || ask.FromScope {
		return nil
	}
	cor.Except = ask.Except
	return slices.DeleteFunc(c.preview.Warnings(&cor), func(w api.Warning) bool { return !strings.HasPrefix(w.Field, "except") })
}

// concealPreview hides the details of a preview if its correction is hidden from the operator, and reports whether it is.
func (c *Service) concealPreview(op *state.Operator, v *api.ChangePreview) bool {
	return core.Read(c.Core, func(s *state.State) bool {
		if !s.HiddenFrom(op, v.ID) {
			return false
		}
		v.Scope = state.ConcealScope(v.Scope)
		fleet.ConcealChanges(s, op, v.Changes, v.ID)
		return true
	})
}

// changes returns what a lift or an exception changes for callers and, for a ratification, what
// happens if nobody ratifies the correction in time.
func (c *Service) changes(cl *core.Call, k *namedlist.Lookups, id string, ask *api.ChangeAsk) (out []api.ActChange, err error) {
	var more *correction.Scope
	if ask.Do == "except" {
		if ask.FromScope {
			more, err = c.usersInScope(id, *ask.Except)
		} else {
			more, err = c.exception(id, *ask.Except)
		}
		if err != nil {
			return nil, nil // the command says why
		}
		ask.Except = more
	}
	names := c.registry.ModelNames()
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		var drafts []core.Draft
		r := s.Correction(id)
		if r == nil || r.EndRecorded() {
			return nil, nil
		}
		switch lead := fleet.Leads(s, r); {
		case ask.Do == "lift":
			drafts = DraftLifted(s, r, "preview", c.EarliestNow())
		case ask.Do == "except":
			what := exceptWhat{ID: id, Except: more, Reason: "preview", FromScope: ask.FromScope}
			drafts, _ = c.draftExcept(s, what, now) // the command returns the error
		case ask.Do == "level" && slices.Contains(changeableLevels, ask.Level):
			drafts, _ = c.draftLevelChange(s, cl.Op, levelChange{ID: id, Was: r.Params.Level, Level: ask.Level}, now) // the command returns the error
		case ask.Do == "ratify" && lead.Ratification.Pending() && fleet.Lapses(s, lead):
			drafts = DraftLifted(s, lead, "preview", c.EarliestNow())
		}
		own := len(drafts)
		for _, other := range ask.Also {
			if o, err := callers.ActiveCorrection(s, other, c.EarliestNow()); err == nil {
				drafts = append(drafts, NotYetLifted(drafts, DraftLifted(s, o, "preview", c.EarliestNow()))...)
			}
		}
		out = slices.DeleteFunc(c.Changes(names, k, s, cl.Op, drafts, c.EarliestNow()), func(x api.ActChange) bool { // the others have their own previews
			return slices.ContainsFunc(drafts[own:], func(d core.Draft) bool {
				b, ok := d.Body.(entry.ChangedBody)
				return ok && b.ID == x.Subject
			})
		})
		return nil, nil
	})
	return out, err
}

// afterChange returns a correction's values after the change.
func afterChange(b *entry.ChangedBody, v api.Standing) api.Standing {
	if !b.ExpiresAt.IsZero() {
		v.ExpiresAt = b.ExpiresAt
	}
	if !b.ReviewBy.IsZero() {
		v.ReviewBy = b.ReviewBy
	}
	v.Share = cmp.Or(b.Share, v.Share)
	return v
}

const othersUnknown = "how many of these requests other corrections refuse"

// reachNow previews a correction in force. If it consists of several parts, each part is
// previewed for what other corrections already refuse, since the parts do not restrict each
// other.
func (c *Service) reachNow(ctx context.Context, whole correction.Correction, parts []correction.Correction) (*api.Preview, error) {
	v, err := c.preview.Preview(ctx, &whole)
	if err != nil || v.Already == nil {
		return &v, err
	}
	// A stop at L4 does not exempt its dependent systems, so gateways would count its parts as other corrections.
	partsOverlap := slices.ContainsFunc(parts[1:], func(own correction.Correction) bool { return preview.OverlapsDependent(&parts[0], &own) })
	if !v.Others || partsOverlap {
		v.Already, v.Maybe, v.Unknown = nil, nil, append(v.Unknown, othersUnknown)
		return &v, nil
	}
	if len(parts) == 1 {
		return &v, nil
	}
	*v.Already, v.Maybe = 0, nil
	var maybe int64
	for i := range parts {
		p, err := c.preview.Preview(ctx, &parts[i])
		if err != nil {
			return nil, err
		}
		if p.Already != nil {
			*v.Already += *p.Already
		}
		if p.Maybe != nil {
			maybe += *p.Maybe
			v.Maybe = &maybe
		}
	}
	if v.Requests != nil { // The parts were counted later, so they may include newer requests.
		*v.Already = min(*v.Already, *v.Requests)
		maybe = min(maybe, *v.Requests-*v.Already)
	}
	return &v, nil
}

// qualifyReach adds to the present reach of a correction what depends on the change that is asked for.
func (c *Service) qualifyReach(cl *core.Call, ask api.ChangeAsk, v *api.ChangePreview, whole correction.Correction) {
	n := v.Now.Reach
	if ask.Do == "ratify" {
		n.Warnings = c.listCurrentNotes(cl.R.Context(), cl.Op, v.ID, whole)
	}
	if ask.Do == "lift" {
		lifted := append([]string{v.ID}, ask.Also...)
		n.Warnings = append(c.WarnOfLiftedVersions(cl.Op, lifted), c.preview.WarnOfEarlyReturn(cl.Op, lifted)...)
		if unmoved := c.checkAliases(cl.R.Context(), lifted); len(unmoved) > 0 { // No advice may lead past the pin.
			isAdvice := func(w api.Warning) bool { return w.Code == api.WarningNameCovered }
			n.Warnings = append(unmoved, slices.DeleteFunc(n.Warnings, isAdvice)...)
		}
	}
	if ask.Do == "level" {
		n.Warnings = core.Read(c.Core, func(s *state.State) []api.Warning { return c.listLevelWarnings(s, v.ID, ask.Level) })
	}
	if len(ask.Also) > 0 && n.Already != nil && (*n.Already > 0 || n.Maybe != nil) { // gateways count those that are lifted with it
		n.Already, n.Maybe, n.Unknown = nil, nil, append(n.Unknown, othersUnknown)
	}
}
