package notices

import (
	"context"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
)

// periodicTestPace is the time between two searches for contacts that are due for a test. Each search sends to at
// most maxNamed contacts.
const periodicTestPace = time.Minute

// sendPeriodicTests sends a test message to the contacts with verify_every that have neither been sent a test nor
// answered one within that time. Both facts come from the ledger, so a restart repeats no message.
//
// Tests wait while a severe incident is open, because their text says that nothing has happened.
func (c *Service) sendPeriodicTests(ctx context.Context) error {
	dir, err := c.directory()
	if err != nil || dir.plan == nil {
		return err
	}
	now := c.Cfg.Now()
	if now.Sub(c.watch.searchedForTests).Abs() < periodicTestPace {
		return nil
	}
	var due []string
	var tested map[string]time.Time
	var wait bool
	c.View(func(s *state.State) {
		for _, k := range dir.plan.Contacts {
			if k.Every == 0 || len(due) == maxNamed || !dir.sendable(k.Name) {
				continue
			}
			if tested == nil {
				tested, c.watch.searchedForTests = s.Notices.TestedAt(), now
			}
			if now.Sub(tested[k.Name]) > time.Duration(k.Every) {
				due = append(due, k.Name)
			}
		}
		wait = len(due) == 0 || s.HasSevereIncident()
	})
	if wait {
		return nil
	}
	slices.Sort(due)
	return c.publish(ctx, core.System, []*draft{draftTest(dir, due, "")})
}

// draftTest returns a test message to contacts of the plan, on their channels of one kind or, if kind is "", on all.
func draftTest(dir *directory, names []string, kind string) *draft {
	d := &draft{Kind: notice.Test, Audience: notice.Named, To: names[:min(len(names), maxNamed)]}
	for _, name := range names {
		own := slices.DeleteFunc(dir.channels(name), func(ch thread.Channel) bool { return kind != "" && ch.Kind != kind })
		channels := thread.Route(own, nil, false)
		for i := range channels {
			channels[i].Standby = false
		}
		if len(channels) > 0 {
			d.to = append(d.to, thread.Recipient{Contact: name, Audience: dir.audiences[name], Channels: channels})
		}
	}
	d.address()
	d.Subject = "Test: please confirm that you received this message"
	d.Text = "Hello " + notice.YouMark + ",\n\nThis is a test message from " + dir.plan.Org + ". There is no incident. " +
		"If we ever restrict an AI model in a way that affects you, we will notify you at this address."
	return d
}
