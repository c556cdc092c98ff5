package term

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

const (
	sentNoticesPatience = 2 * time.Second
	maxSentRecipients   = 5 // that one line names
)

// PrintSentNotices names the notices that Andon sends to people outside the staff, without an approval, because of a
// command. thread is the ID of an incident, or of a correction or run that has none. since is when the control plane
// accepted the command. The command itself is done, so nothing is printed if the notices cannot be read in time.
func (c *Command) PrintSentNotices(ctx context.Context, thread string, since time.Time) {
	if c.Output == "json" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sentNoticesPatience)
	defer cancel()
	list, err := Fetch(ctx, c, ops.Call(ops.ListNotices).With("incident", thread).WithFlag("settled", true))
	if err != nil {
		return
	}
	for _, n := range slices.Backward(list.Notices) {
		recipients := listOutsiders(&n)
		switch {
		case recipients == "", n.Exercise, n.WrittenAt.Before(since), n.Withdrawn != "", len(n.ReleasedBy) > 0:
		case !n.ReleasedAt.IsZero():
			c.Printf("Andon is sending notice %s to %s: %s\n", n.ID, recipients, Tidy(n.Subject))
		case !n.ReleaseAt.IsZero():
			c.Printf("Andon will send notice %s to %s %s, unless you discard it: %s\n", n.ID, recipients, words.Until(n.ReleaseAt, c.Now()), Tidy(n.Subject))
		}
	}
}

// listOutsiders names the recipients of a notice who are not staff. It returns "" if there are none.
func listOutsiders(n *api.Notice) string {
	var names []string
	for _, delivery := range n.Deliveries {
		if delivery.Audience != notice.Staff {
			names = slicesx.AppendUnique(names, delivery.Recipient())
		}
	}
	if len(names) > maxSentRecipients { // A list of notices has only the first deliveries of each.
		return words.Plural(int64(n.Recipients), "contact")
	}
	return words.And(names)
}
