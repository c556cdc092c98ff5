package correct

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	"andon/internal/lib/words"
	"andon/recovery/stage"
)

// mayLiftAtOnce returns an error if the plan wants one of these corrections to end in stages. The caller must not
// hold mu.
func (c *Service) mayLiftAtOnce(ids []string) error {
	return core.Read(c.Core, func(s *state.State) error {
		for _, id := range ids {
			if r := s.Correction(id); r != nil && fleet.NeedsStages(s, r, c.EarliestNow()) {
				p := api.NewProblem("way_back_required", "Your plan requires access to be restored in stages, so correction "+id+" stays active.")
				p.Field, p.Hint = "at_once", "Add --at-once to lift it in one step anyway, or preview the stages: "+words.Command("restore", id, "--preview")
				return p
			}
		}
		return nil
	})
}

// stagesLeft names the stages that a lift of a correction would skip; "" if there are none.
func stagesLeft(s *state.State, id string) string {
	r := s.Restorations.Of(id)
	if r == nil || !r.Live() {
		return ""
	}
	left := fmt.Sprintf("%s has %d of %d stages left", r.ID, len(r.Stages.Steps)-r.Proven, len(r.Stages.Steps))
	if r.Cause != "" {
		left += ", and is " + r.State
	}
	if r.Cause != "" && s.RestrictedIncidents(r.ID) == nil { // The reason is not for every reader.
		left += ": " + r.Why
	}
	return left
}

// CanMatch reports whether anything checks the requests of a restoration with these stages: the judge of an eval, a
// filter that it lifts, or a watched detector.
func CanMatch(s *state.State, r *recovery.Record, stages *stage.Stages) bool {
	isFilter := func(id string) bool { return s.Correction(id).Params.Filter != nil }
	return len(r.Judges)+len(stages.Watch) > 0 || slices.ContainsFunc(r.Corrections, isFilter)
}

// stageChanges describes an entry of a restoration, before and after. An agreement has a line for each stage.
func stageChanges(s *state.State, d core.Draft, e *recovery.Event, at time.Time) (out []api.ActChange) {
	if e.Type != recovery.TypeAgreed {
		v := api.ActChange{What: api.ChangeBegins, Then: "after approval: " + s.Tell(d.Entry()).Text}
		if e.Type == recovery.TypeOpened {
			v.Then = fmt.Sprintf("after approval, stage %d of %s restores access for %s", e.Step, e.ID, e.Whom)
		}
		for _, g := range e.Gates {
			if g.Holds != "yes" {
				v.Unmet = append(v.Unmet, g.String())
			}
		}
		return []api.ActChange{v}
	}
	describeTerms := func(x *stage.Stage) string {
		r := s.Restorations.Get(e.ID)
		if r != nil && !CanMatch(s, r, e.Stages) {
			x = new(x.WithoutFinds())
		}
		return x.Terms()
	}
	now := "restricted"
	for i, x := range e.Stages.Steps {
		if r := s.Restorations.Get(e.ID); r != nil && r.Open && i == r.Proven { // its callers are served already
			now = "open for " + stage.OpenFor(r.Stages.Steps[:r.Step()]) + "; " + describeTerms(r.Stage())
		}
		served := stage.OpenFor(e.Stages.Steps[:i+1])
		if i >= e.To {
			terms := describeTerms(&x)
			hasSameGates := func(earlier stage.Stage) bool { return earlier.Pass == x.Pass && earlier.Breach == x.Breach }
			if same := slices.IndexFunc(e.Stages.Steps[e.To:i], hasSameGates); same >= 0 {
				withoutGates := stage.Stage{Soak: x.Soak, Samples: x.Samples}
				terms = fmt.Sprintf("%s, with the gates of stage %d", withoutGates.Terms(), e.To+same+1)
			}
			out = append(out, api.ActChange{What: api.ChangeChanges, Subject: fmt.Sprint("stage ", i+1), Now: now, Then: served + "; " + terms,
				Stage: &api.RestorationStage{Stage: x, Whom: x.Whom(), State: "closed"}})
		}
		now = served
	}
	left := slices.DeleteFunc(slices.Clone(e.Corrections), func(id string) bool { // some may have ended without the restoration
		k := s.Correction(id)
		return k != nil && k.Status(at).Ended()
	})
	if len(left) == 0 {
		return out
	}
	return append(out, api.ActChange{What: api.ChangeEnds, Subject: strings.Join(left, ", "), Now: now, Then: "lifted after the last stage"})
}

// withoutOldStages removes the clauses from the earlier version of a correction, unless it has the same ones now.
// Only a restoration opens a stage: no gate would watch one that came back in another way.
func withoutOldStages(old *correction.Correction, r *state.Record, stands bool) {
	if !stands || !reflect.DeepEqual(old.Returned, r.Returned) {
		old.Returned = nil
	}
}

// FindKnownUsers returns the users on a list that a restoration of a correction can return by name. The caller holds
// no lock.
func (c *Service) FindKnownUsers(ctx context.Context, list, correctionID string) namedlist.KnownUsers {
	return c.lists.FindKnownUsers(ctx, list, correctionID)
}
