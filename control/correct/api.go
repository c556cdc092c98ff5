package correct

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/control/callers"
	"andon/control/core"
	"andon/control/fleet"
	"andon/control/state"
)

func (c *Service) PostCorrection(cl *core.Call) error {
	defer c.Priority.Begin()()
	cor, hash, err := cl.DecodeCorrection(c.preview.SpanStart())
	if err != nil {
		return err
	}
	idem, err := cl.Idempotency(hash)
	if err != nil {
		return err
	}
	unheld, err := cl.Flag("hold_down", "override")
	if err != nil {
		return err
	}
	unhad, err := cl.Flag("unknown_version", "accept")
	if err != nil {
		return err
	}
	glass, err := cl.BreakGlass()
	if err != nil {
		return err
	}
	ctx, err := EvidenceOptions(cl, c)
	if err != nil {
		return err
	}
	made, err := c.Create(ctx, cl.Op, cor, Created{idem: idem, Glass: glass, unheld: unheld, unhad: unhad})
	if err != nil {
		return err
	}
	id := made.ID
	named, err := c.fleet.NameModels(&cor)
	if err != nil {
		c.Log.Debug("a model's name became unknown after the correction was accepted", "correction", id, "error", err)
	}
	v, err := c.fleet.ShowCorrection(cl.Op, id)
	if err != nil {
		return err
	}
	if made.Replayed {
		cl.W.Header().Set("Idempotency-Replayed", "true")
	}
	cor.AppliedAt = v.AppliedAt // as requested, before dependent systems were split off
	v.Named, v.Instead, v.Warnings = named, c.preview.Instead(&cor), append(append(cl.PastedWarnings(), c.preview.ReplacedWarnings(id)...), c.preview.Warnings(&cor)...)
	c.RLock()
	v.Warnings = append(v.Warnings, callers.HoldWarnings(c.State, &cor, v.Held, unheld)...)
	c.RUnlock()
	v.Warnings = append(v.Warnings, c.preview.BesideOthers(&cor, id)...)
	v.Warnings = append(v.Warnings, c.preview.RecordedWarnings(cl.R.Context(), cor)...)
	if made.Already != nil {
		v.Warnings = append([]api.Warning{*made.Already}, v.Warnings...)
	}
	cl.W.Header().Set("Location", "/api/v1/corrections/"+id)
	return cl.Reply(http.StatusCreated, v)
}

// correctionsMost is the largest page. Clients continue until the answer has no next.
const correctionsMost = 500

func (c *Service) getCorrections(cl *core.Call) error {
	q := cl.Query()
	states, kind, words := q.Values["state"], q.Get("kind"), strings.Fields(strings.ToLower(q.Get("q"))) // state may be repeated
	limit, newest, lapsed := q.Number("limit", 0), q.Get("order") == "newest", q.Get("lapsed") == "true"
	due, changedAfter := q.Get("due") == "true", q.Seq("changed_after")
	brief, err := cl.Flag("brief", "true")
	if err != nil {
		return err
	}
	list := api.CorrectionList{Corrections: []api.Correction{}}
	c.RLock()
	all := c.State.List
	switch {
	case q.Has("after"): // which may have ended since
	case lapsed:
		all = c.lapsed.Of(c.State, lapsedOnes)
	case len(states) > 0 && !slices.ContainsFunc(states, func(s string) bool { return s != "active" && s != "scheduled" }):
		all = c.Unended()
	}
	size, from := len(all), 0 // from counts in the order of the answer
	if q.Has("after") {
		at := slices.IndexFunc(all, func(r *state.Record) bool { return r.ID == q.Get("after") })
		if from = at + 1; newest && at >= 0 {
			from = size - at
		}
	}
	c.RUnlock()
	if q.Has("after") && from == 0 {
		return core.BadQuery("after", "there is no correction "+strconv.Quote(api.Short(q.Get("after"))))
	}
	page := func() {
		c.Lock()
		defer c.Unlock()
		now := c.Cfg.Now()
		early, effect := c.EarliestNow(), c.fleet.Tally(now)
		dayAgo := early.Add(-24 * time.Hour)
		list.Revision = c.State.Revision
		for end := min(size, from+correctionsMost); from < end; from++ {
			at := from
			if newest {
				at = size - 1 - from
			}
			r := all[at]
			if lapsed && (r.Changed.Before(dayAgo) || !r.Lapsed()) {
				continue
			}
			if len(states) > 0 && !slices.Contains(states, r.StateAt(early)) || kind != "" && string(r.Kind) != kind {
				continue
			}
			if changedAfter != nil && r.Revision <= *changedAfter || due && !isDue(c.State, r, now) {
				continue
			}
			var v api.Correction
			if brief {
				v = c.fleet.ViewWith(cl.Op, r, effect)
			} else {
				v = c.fleet.ViewFor(cl.Op, r)
			}
			if !c.mentions(&v, words) {
				continue
			}
			if limit > 0 && len(list.Corrections) == limit {
				list.Next, from = list.Corrections[limit-1].ID, size
				return
			}
			list.Corrections = append(list.Corrections, v)
		}
	}
	for { // release the lock between pages, so that others do not wait long
		if page(); from >= size {
			return cl.Reply(http.StatusOK, list)
		}
	}
}

// lapsedOnes returns the corrections that have ended because they were not ratified.
func lapsedOnes(s *state.State) []*state.Record {
	return slices.DeleteFunc(slices.Clone(s.List), func(r *state.Record) bool { return r.Gone == "" || !r.Lapsed() })
}

// isDue reports whether a correction waits for its ratification or its review.
func isDue(s *state.State, r *state.Record, now time.Time) bool {
	return r.Gone == "" && (fleet.Leads(s, r).Ratification.Pending() || !r.ReviewBy.IsZero() && now.After(r.ReviewBy))
}

// mentions reports whether a correction, as its reader sees it, contains all words, which are in
// lower case. The caller holds mu.
func (c *Service) mentions(v *api.Correction, words []string) bool {
	if len(words) == 0 {
		return true
	}
	text := strings.ToLower(strings.Join([]string{v.ID, v.Does(), v.Reaches(), v.Reason, v.Incident, c.State.NameOf(v.CreatedBy)}, "\n"))
	return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(text, w) })
}

func (c *Service) getCorrection(cl *core.Call) error {
	v, err := c.fleet.ShowCorrection(cl.Op, cl.R.PathValue("id"))
	if err != nil {
		return err
	}
	return cl.Reply(http.StatusOK, v)
}

func (c *Service) postLift(cl *core.Call, x api.LiftCorrections) error {
	return fleet.ChangeOne(c.fleet, cl, x, loosening(c, cl, func(ctx context.Context, id string, x api.LiftCorrections, glass bool) error {
		ids := append([]string{id}, x.Also...)
		if err := c.mayLiftAtOnce(ids); err != nil && !x.AtOnce {
			return err
		}
		c.fleet.Probes.Before(ctx, x.Also...)
		return c.LiftAll(ctx, cl.Op, ids, x.Reason, glass)
	}), c.unmetWarnings)
}

// loosening returns a change that may need approvals. It reads from the request whether to break the
// glass, and which evidence to take first.
func loosening[T any](c *Service, cl *core.Call, do func(ctx context.Context, id string, x T, glass bool) error) func(context.Context, *state.Operator, string, T) error {
	return func(_ context.Context, _ *state.Operator, id string, x T) error {
		glass, err := cl.BreakGlass()
		if err != nil {
			return err
		}
		ctx, err := EvidenceOptions(cl, c)
		if err != nil {
			return err
		}
		c.fleet.Probes.Before(ctx, id)
		return do(ctx, id, x, glass)
	}
}

func (c *Service) postExtend(cl *core.Call, x api.Extend) error {
	return fleet.ChangeOne(c.fleet, cl, x, c.Extend)
}
func (c *Service) postRatify(cl *core.Call, x api.Ratify) error {
	return fleet.ChangeOne(c.fleet, cl, x, c.Ratify)
}
