package restorations

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/watch"
	"andon/internal/lib/words"
	"andon/recovery/stage"
)

// agreement is what approvers agree to: all stages that have not passed, to go on without the gates, or an override.
type agreement struct {
	ID      string          `json:"id"`
	Version int             `json:"version"` // of the restoration when this was asked for
	Reason  string          `json:"reason"`
	Stages  *stage.Stages   `json:"stages,omitzero"` // missing: it is an advance or an override
	Source  string          `json:"source,omitempty"`
	New     *recovery.Event `json:"new,omitzero"` // the first entry, which the command that asks writes, too

	Override []recovery.Unmet `json:"override,omitempty"` // the evals and criteria that held it when this was asked for
}

// wanted returns the command that needs an agreement. verb says what it does, unless it is an advance.
func (c *Service) wanted(s *state.State, r *recovery.Record, a *agreement, verb string, glass bool) core.Wanted {
	a.ID, a.Version = r.ID, r.Version
	w := core.Wanted{Do: core.DoesRestoration, Subject: r.ID, Subjects: append([]string{r.ID}, r.Corrections...), What: a, Reason: a.Reason, Glass: glass, Questions: loosening(s, r)}
	what := nameCorrections(s, inForce(s, r, c.EarliestNow()))
	switch next := r.Step() + 1; {
	case a.Override != nil:
		w.Skips = entry.CheckUnmet
		w.Says = fmt.Sprintf("let restoration %s lift %s although %s", r.ID, words.Few(r.Corrections, shownNames), recovery.ListUnmet(a.Override))
	case a.Stages != nil:
		w.Says = fmt.Sprintf("%s %s in %s as %s", verb, what, words.Plural(int64(len(a.Stages.Steps)-r.Proven), "stage"), r.ID)
		if r.History[0].AllVersions {
			w.Says += ", including faulty and untested versions"
		}
	case next > len(r.Stages.Steps):
		w.Skips = entry.CheckGates
		w.Says = fmt.Sprintf("skip the checks of the last stage of restoration %s, and lift %s", r.ID, what)
	default:
		w.Skips = entry.CheckGates
		w.Says = fmt.Sprintf("open stage %d of restoration %s for %s without waiting for its checks to pass, which loosens %s", next, r.ID, r.Stages.Steps[next-1].Whom(), what)
	}
	if r.State == recovery.Tightened {
		last := r.Last(recovery.TypeBreached, recovery.TypeTightened)
		why := last.Says()
		if b := r.Last(recovery.TypeBreached, recovery.TypeAgreed); b != nil && b != last && b.Type == recovery.TypeBreached { // no approver has seen it
			why = b.Says() + "; then " + why
		}
		w.Says += " [" + why + "]"
	}
	return w
}

// nameCorrections lists corrections with their titles and what is unmet. The stops of dependent systems follow their
// main stop without a title, unless they have a note of their own.
func nameCorrections(s *state.State, all []*state.Record) string {
	var titled []*state.Record
	parts := map[string][]string{}
	for _, k := range all {
		note := correct.UnmetWords(s, k.ID)
		if slices.Contains(all, s.Correction(k.With)) && (note == "" || note == correct.UnmetWords(s, k.With)) {
			parts[k.With] = append(parts[k.With], k.ID)
		} else {
			titled = append(titled, k)
		}
	}
	var names []string
	for _, k := range titled {
		name := k.ID + " (" + s.Title(&k.Correction) + ")" + correct.UnmetWords(s, k.ID)
		if ids := parts[k.ID]; len(ids) > 0 {
			name += " with " + words.And(ids) + " (dependent systems)"
		}
		names = append(names, name)
	}
	return strings.Join(names, " and ")
}

// loosening returns the questions to the authority rules: those for a lift of each correction.
func loosening(s *state.State, r *recovery.Record) (out []authority.Question) {
	for _, id := range r.Corrections {
		k := s.Correction(id)
		out = append(out, core.Question(s, authority.Loosen, &k.Correction, k.TrafficShare()))
	}
	return out
}

// doAgreed drafts what follows from an agreement.
func (c *Service) doAgreed(s *state.State, _ *state.Operator, a agreement, now time.Time) ([]core.Draft, error) {
	var err error
	r := s.Restorations.Get(a.ID)
	if r == nil && a.New != nil {
		r, err = requested(a.New)
	} else if r == nil || !r.Live() || r.Version != a.Version || c.overtaken(s, r) != nil {
		err = api.NewProblem("changed_since", "Restoration "+a.ID+" has changed since approval was requested. Check its current state, and request the change again.")
	}
	if err != nil {
		return nil, err
	}
	if a.Override != nil {
		e := r.Event(recovery.TypeOverridden, recovery.ByOperator, a.Reason)
		e.Unmet = a.Override
		return c.drafts(s, r, []*recovery.Event{e}, now)
	}
	if a.Stages == nil {
		return c.advance(s, r, &a, now)
	}
	e := r.Event(recovery.TypeAgreed, "", a.Reason)
	e.Stages, e.Digest, e.Source, e.To = a.Stages, a.Stages.Digest(r.Corrections), a.Source, r.Proven
	next, err := r.After(incident.Meta{At: now}, e)
	if err != nil {
		return nil, err
	}
	events := []*recovery.Event{e}
	return core.ReadPair(c.Core, func(*state.State) ([]core.Draft, error) {
		if in := c.input(s, next); !next.Open && len(watch.Waits(next, in)) == 0 {
			events = append(events, next.Opening(next.Proven+1, in.Versions, ""))
		}
		drafts, err := c.drafts(s, r, events, now)
		return slices.Concat(c.draftKeptStops(s, next), c.extensions(s, next, now), drafts), err
	})
}

// advance drafts the opening of the next stage, whatever its own gates say. Evals and criteria still hold it.
func (c *Service) advance(s *state.State, r *recovery.Record, a *agreement, now time.Time) ([]core.Draft, error) {
	return core.ReadPair(c.Core, func(*state.State) ([]core.Draft, error) {
		if err := c.refuseWhileHeld(s, r); err != nil {
			return nil, err
		}
		in, found := c.look(s, r)
		if r.Open {
			return c.draftProgress(s, r, r.Passing(found.Gates, recovery.ByOperator, in.Versions, a.Reason), now)
		}
		if in.Other != "" {
			return nil, refused("The next stage cannot open while restoration "+in.Other+" is testing a stage on the same model, because Andon could not tell which of them caused a problem.",
				"Wait for that stage to pass, or close it: andon restorations show "+in.Other)
		}
		var events []*recovery.Event
		if r.State == recovery.Paused {
			events = append(events, r.Event(recovery.TypeResumed, "", ""))
		}
		return c.draftProgress(s, r, append(events, r.Opening(r.Proven+1, in.Versions, "an operator skipped the wait; the requester's reason: "+a.Reason)), now)
	})
}
