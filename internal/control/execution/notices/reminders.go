package notices

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/words"
	"andon/ledger"
)

// maxReminded is how many items one message to a person names.
const maxReminded = 20

// passReminderOn sends each operator whom a reminder addresses one message with their items, on the channels
// of the contact with their name. It reports whether the entry addresses any.
func (c *Service) passReminderOn(ctx context.Context, e ledger.Entry) (addressed bool, err error) {
	if e.Type != entry.TypeReminded {
		return false, nil
	}
	b, err := api.Read[entry.RemindedBody](e.Body)
	if err != nil {
		return false, err
	}
	lines, about := map[string][]string{}, map[string]string{}
	c.View(func(s *state.State) {
		for _, a := range b.To {
			for _, id := range a.Operators {
				name := state.AccountName(s, id)
				lines[name], about[name] = append(lines[name], reminderText(s, &b, &a, e.At)), a.Item
			}
		}
	})
	for _, name := range slices.Sorted(maps.Keys(lines)) {
		a := state.Alert{Key: fmt.Sprintf("%d %s %s", e.Seq, name, about[name]), Text: lines[name][0], Page: &triage.Page{Person: name}}
		if n := len(lines[name]); n > 1 {
			a.Key = fmt.Sprintf("%d %s", e.Seq, name)
			a.Text = words.Plural(int64(n), "reminder") + "\n\n" + strings.Join(lines[name][:min(n, maxReminded)], "\n\n") + "\n\nTo see everything that needs your attention: andon status"
		}
		if err := c.passOn(ctx, &a, e.Seq); err != nil {
			return true, err
		}
	}
	return len(lines) > 0, nil
}

// reminderText says what an operator is reminded of, and what they can do.
func reminderText(s *state.State, b *entry.RemindedBody, a *entry.Addressed, now time.Time) string {
	of := strings.Fields(a.Item)
	kind, id := of[0], of[len(of)-1]
	text := "Overdue: " + entry.ItemWords(a.Item) + ".\nTo see the postmortem: andon postmortems show " + of[min(1, len(of)-1)]
	if r := s.Correction(id); r != nil {
		what := id + " (" + preview.SaysAlone(s, r, now) + ")"
		switch kind {
		case "correction":
			text = "Is correction " + what + " still needed? Its reminder date has passed.\nTo keep it: " + words.Command("corrections", "extend", id, "--remind-in", "24h", "--reason", "TEXT")
			if !s.ServesFix(r) {
				text += "\nTo lift it: " + words.Command("lift", id, "--reason", "TEXT")
			}
		case "ending":
			at := b.Ending[max(0, slices.IndexFunc(b.Ending, func(x entry.Ending) bool { return x.ID == id }))].At
			text = "Correction " + what + " expires at " + at.UTC().Format("15:04 UTC") + ".\nTo keep it: " + words.Command("corrections", "extend", id, "--for", "2h", "--reason", "TEXT")
		case "ended":
			text = "Correction " + what + " has expired."
		}
	}
	if a.Escalated {
		return "Escalated to you. " + text
	}
	return text
}
