package alerts

import (
	"context"
	"slices"
	"time"

	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/recovery/afteractions"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/timex"
)

const (
	remindPace  = 5 * time.Second  // between two looks
	reviewsPace = time.Minute      // between two looks at after-action reviews, which read every recent incident; their dates are days apart
	endingSoon  = 15 * time.Minute // how long before its end a correction is announced; for short ones a quarter of their time
	ratifyAfter = time.Minute      // by then the share of traffic is measured, which can make a ratification unnecessary
	secondAfter = time.Hour        // from the first reminder to the second
	laterAfter  = 24 * time.Hour   // between later ones
	maxReminded = 1000             // of a kind, in one entry
)

// Remind tells operators what they should look at: corrections that have to be ratified, that
// end soon or have ended, and everything that is overdue, until it is done.
func (c *Service) Remind(ctx context.Context) {
	now := c.Cfg.Now()
	if since := now.Sub(c.reminded); since >= 0 && since < remindPace || now.Before(c.RecordAfter) {
		return
	}
	c.reminded = now
	reviews := now.Sub(c.reviewed).Abs() >= reviewsPace
	due := core.Read(c.Core, func(s *state.State) []core.Draft {
		return reminders(s, c.EarliestNow(), reviews)
	})
	if due == nil {
		if reviews {
			c.reviewed = now
		}
		return
	}
	_, err := c.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		return reminders(s, c.EarliestNow(), reviews), nil
	})
	if err != nil {
		c.Log.Warn("cannot write a reminder to the audit log and will retry", "error", err)
	}
}

func reminders(s *state.State, early time.Time, reviews bool) []core.Draft {
	var b entry.RemindedBody
	for _, id := range s.Open[state.OpenEnd].Due(early.Add(endingSoon)) {
		if r := s.Correction(id); endsSoon(r, early) && !r.EndTold.Equal(r.ExpiresAt) {
			b.Ending = append(b.Ending, entry.Ending{ID: id, At: r.ExpiresAt})
		}
	}
	for _, id := range s.Reminder.Ended {
		if r := s.Correction(id); r.ExpiryRecorded() && early.Sub(r.Changed) < time.Hour { // otherwise an earlier release ended it
			b.Ended = append(b.Ended, id)
		}
	}
	for _, id := range s.Open[state.OpenRatification].IDs() {
		if isTimeToAskForConfirmation(s.Correction(id), early) {
			b.Ratify = append(b.Ratify, id)
		}
	}
	who := map[string]*answerable{}
	for _, x := range overdue(s, early, reviews) {
		who[x.name] = x.who
		last := s.Reminder.Sent[x.name]
		if last.Times == 0 && x.told {
			last = state.Reminded{At: x.due, Times: 1}
		}
		pause := laterAfter
		if last.Times == 1 {
			pause = secondAfter
		}
		if last.Times == 0 {
			b.Overdue = append(b.Overdue, x.name)
		} else if !early.Before(last.At.Add(pause)) {
			b.Still = append(b.Still, x.name)
		}
	}
	if len(b.Ending)+len(b.Ended)+len(b.Ratify)+len(b.Overdue)+len(b.Still) == 0 {
		return nil
	}
	b.Ending = b.Ending[:min(len(b.Ending), maxReminded)]
	for _, list := range []*[]string{&b.Ended, &b.Ratify, &b.Overdue, &b.Still} { // the rest follows
		*list = (*list)[:min(len(*list), maxReminded)]
	}
	for _, x := range b.Ending {
		b.To = append(b.To, answersFor(s, s.Correction(x.ID)).address(s, "ending "+x.ID, false, early)...)
	}
	for _, id := range b.Ended {
		b.To = append(b.To, answersFor(s, s.Correction(id)).address(s, "ended "+id, false, early)...)
	}
	for i, item := range slices.Concat(b.Overdue, b.Still) {
		if who[item] != nil {
			b.To = append(b.To, who[item].address(s, item, i >= len(b.Overdue), early)...)
		}
	}
	return []core.Draft{{Kind: entry.TypeReminded, Body: b}}
}

// isTimeToAskForConfirmation reports whether the alert that a correction needs confirmation is due.
func isTimeToAskForConfirmation(r *state.Record, early time.Time) bool {
	need := r.Ratification
	if need.Told || need.Overdue || r.With != "" {
		return false
	}
	waited := early.Sub(r.Since())
	isHard := state.HardStop(&r.Correction)
	switch {
	case need.Then != authority.Lapse:
		return !isHard && waited >= ratifyAfter // The alert about a hard stop has asked already.
	case isHard:
		return waited >= remindPace // Few chats get that alert, and this stop ends unless someone hears of it.
	}
	return waited >= min(ratifyAfter, need.Until.Sub(r.Since())/2)
}

// endsSoon reports whether a correction that restricts callers now is about to end.
func endsSoon(r *state.Record, early time.Time) bool {
	begins := timex.Later(r.Created(), r.StartsAt)
	lead := min(endingSoon, r.ExpiresAt.Sub(begins)/4)
	return r.Mode != correction.Shadow && r.With == "" && early.Before(r.ExpiresAt) && !early.Before(r.ExpiresAt.Add(-lead))
}

// overdueItem is something that an operator should have done.
type overdueItem struct {
	name string // see entry.RemindedBody
	due  time.Time
	told bool        // when it became overdue, an entry of its own said so
	who  *answerable // nil: it is for all who can do it
}

// overdue lists what operators should have done by now. Exercises are left out, and so is what
// belongs to after-action reviews unless reviews is true.
func overdue(s *state.State, early time.Time, reviews bool) (out []overdueItem) {
	add := func(kind, id string, due time.Time, told bool) {
		out = append(out, overdueItem{kind + " " + id, due, told, nil})
	}
	for _, id := range s.Open[state.OpenLook].Due(early) {
		if r := s.Correction(id); r.With == "" {
			out = append(out, overdueItem{"correction " + id, r.ReviewBy, false, answersFor(s, r)})
		}
	}
	if reviews {
		for _, x := range afteractions.AllOverdue(s, early) {
			out = append(out, overdueItem{x.Item, x.Due, false, &answerable{x.Owner, x.Incident, true}})
		}
	}
	for _, id := range s.Open[state.OpenRatification].IDs() {
		if r := s.Correction(id); r.Ratification.Overdue && r.With == "" {
			add("ratification", id, r.Ratification.Until, true)
		}
	}
	for _, id := range s.Open[state.OpenApproval].IDs() {
		if p := s.Approval(id); p.Overdue {
			add("approval", id, p.Until, true)
		}
	}
	for _, id := range s.Open[state.OpenReview].IDs() {
		if v := s.Authority.Reviews[id]; v.Overdue && state.HasReviewer(s, v) {
			add("review", id, v.Due, true)
		}
	}
	for _, id := range s.Open[state.OpenDecision].IDs() {
		d := s.Decision.All.Get(id)
		if in := s.Book().Incident(d.Incident); d.Overdue != "" && (in == nil || in.Kind != incident.Exercise) {
			add("decision", id, d.Deadline, true)
		}
	}
	for _, in := range s.Book().Unclosed() {
		if in.MergedInto != "" || in.Kind == incident.Exercise {
			continue
		}
		for _, t := range in.Tasks {
			if t.Status == incident.TaskOpen && !t.Due.IsZero() && !early.Before(t.Due) {
				add("task", in.ID+" "+t.ID, t.Due, false)
			}
		}
	}
	return out
}
