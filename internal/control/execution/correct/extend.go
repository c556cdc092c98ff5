package correct

import (
	"context"
	"fmt"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/callers"
	"andon/internal/control/state"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// Extend moves a correction's expiry or review to a later time. An earlier expiry would
// loosen it, which needs a lift.
func (c *Service) Extend(ctx context.Context, op *state.Operator, id string, x api.Extend) error {
	if err := op.MayCall(ops.ExtendCorrection.Spec); err != nil {
		return err
	}
	if err := api.ReasonGiven(x.Reason); err != nil {
		return err
	}
	if x.For != 0 && !x.ExpiresAt.IsZero() {
		return api.BadField("for", "Set either \"for\" or \"expires_at\", not both.")
	}
	if x.ReviewIn != 0 && !x.ReviewBy.IsZero() {
		return api.BadField("review_in", "Set either \"review_in\" or \"review_by\", not both.")
	}
	choosesReminder := x.ReviewIn != 0 || !x.ReviewBy.IsZero()
	if x.NoReminder && choosesReminder {
		return api.BadField("no_reminder", "Set either a new reminder or no_reminder, not both.")
	}
	if x.For == 0 && x.ExpiresAt.IsZero() && !choosesReminder && !x.NoReminder {
		return api.BadField("expires_at", "To extend a correction, set a new expiry (expires_at or for) or a new reminder (review_by or review_in).")
	}
	_, err := c.Execute(ctx, op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		r, err := callers.ActiveCorrection(s, id, c.EarliestNow())
		if err != nil {
			return nil, err
		}
		if err := s.InCustody(id, "extended"); err != nil {
			return nil, err
		}
		if _, err := core.Require(s, op, core.Question(s, authority.Tighten, &r.Correction, r.TrafficShare())); err != nil {
			return nil, err
		}
		now = c.StartSpanAt(now)
		b := entry.ChangedBody{ID: id, Reason: x.Reason, ExpiresAt: core.UTC(x.ExpiresAt), ReviewBy: core.UTC(x.ReviewBy)}
		if x.For != 0 {
			b.ExpiresAt = now.Add(time.Duration(x.For))
		}
		if x.ReviewIn != 0 {
			b.ReviewBy = now.Add(time.Duration(x.ReviewIn))
		}
		if !b.ExpiresAt.IsZero() {
			if err := notEarlier(r, b.ExpiresAt); err != nil {
				return nil, err
			}
		}
		if b.ExpiresAt.After(r.PlannedExpiry()) {
			if err := c.checkUndoing(s, op, changedTo(r, &b), nil); err != nil {
				return nil, err
			}
		}
		if b.ReviewBy.IsZero() && !r.ReviewBy.IsZero() && !r.ReviewBy.After(now) {
			b.ReviewBy = now.Add(state.DefaultReview) // it was overdue and is being reviewed now
		} else if b.ReviewBy.IsZero() && r.ReviewBy.IsZero() {
			b.ReviewBy = core.ReviewDate(changedTo(r, &b), now)
		}
		b.Reminder = classifyReminder(&b, choosesReminder)
		if x.NoReminder {
			b.ReviewBy = time.Time{}
			b.Reminder = entry.ReminderNever
		}
		return c.changed(s, entry.TypeExtended, r, b, now)
	})
	return err
}

// classifyReminder returns who has set the date of a change's reminder, or "" if the change has none.
func classifyReminder(b *entry.ChangedBody, isChosen bool) entry.Reminder {
	switch {
	case b.ReviewBy.IsZero():
		return ""
	case isChosen:
		return entry.ReminderChosen
	}
	return entry.ReminderDefault
}

func notEarlier(r *state.Record, expires time.Time) error {
	var p *api.Problem
	planned := r.PlannedExpiry()
	switch {
	case planned.IsZero():
		p = api.NewProblem("loosening", "Correction "+r.ID+" does not expire, so setting an expiry would shorten it instead of extending it.")
	case expires.Before(planned):
		p = api.NewProblem("loosening", fmt.Sprintf("Correction %s expires at %s, so the new expiry would shorten it instead of extending it.", r.ID, planned.Format(time.RFC3339)))
	default:
		return nil
	}
	p.Field, p.Hint = "expires_at", "To end the correction earlier, lift it."
	if planned.IsZero() {
		p.Hint += " To postpone its reminder, run: " + words.Command("corrections", "extend", r.ID, "--remind-in", "24h", "--reason", "TEXT")
	}
	return p
}
