package notices

import (
	"context"
	"strings"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/notice"
	"andon/internal/ops"
)

// findReplaced returns the draft that a new notice replaces, and the root of its thread.
func (c *Service) findReplaced(cl *core.Call, b *api.NewNotice) (old *notice.Notice, root string, err error) {
	if len(b.To) > 0 || b.Org != "" || b.Incident != "" || b.Kind != "" {
		return nil, "", api.BadField("replaces", "A notice that replaces a draft keeps the draft's recipients, incident and kind. Remove those fields.")
	}
	if old, err = c.seen(cl, b.Replaces); err != nil {
		return nil, "", err
	}
	if err := cl.Op.MayCall(ops.WithdrawNotice.Spec); err != nil {
		return nil, "", err
	}
	c.View(func(s *state.State) {
		root = rootOf(s, old.Thread)
	})
	return old, root, nil
}

// withdrawIfOutdated withdraws a draft if a correction has changed since it was written. The caller holds c.writing.
func (c *Service) withdrawIfOutdated(ctx context.Context, n *notice.Notice) (err error) {
	var root string
	var current bool
	c.View(func(s *state.State) {
		root = rootOf(s, n.Thread)
		current = c.upToDate(s, n) || c.paused(s) != ""
	})
	if !current {
		_, err = c.tell(ctx, root)
	}
	return err
}

// draftReplacement returns a notice with new words for exactly the recipients of an earlier draft.
func (c *Service) draftReplacement(t *topic, b api.NewNotice, old *notice.Notice) (*draft, error) {
	recipients, err := c.outbox.Status(old)
	if err != nil {
		return nil, err
	}
	if old.Thread == "" { // The topic has only the addresses of a thread.
		if err := c.readAddressees(t, old); err != nil {
			return nil, err
		}
	}
	to := addressees{public: old.Public}
	for i := range recipients {
		to.parties = append(to.parties, recipients[i].Party)
	}
	b.To, b.Kind = old.To, old.Kind
	promise := old.PromiseLine()
	if b.NextUpdateIn > 0 {
		b.Text = strings.Replace(b.Text, promise, "", 1)
	}
	if err := checkNew(&b); err != nil { // again, because the kind is known now
		return nil, err
	}
	d, err := c.draftOwn(t, &b, to)
	if err != nil {
		return nil, err
	}
	if promise != "" && strings.Contains(d.Text, promise) {
		d.NextUpdate, d.Shown.Promise = old.NextUpdate, promise
	}
	if old.Request != nil {
		d.markAsRequest(old.Request)
	}
	if old.Kind == notice.Last && old.Audience == notice.Partners { // A partner reads only of the models that it hosts.
		d.Models = old.Models
	}
	d.replaces = old
	return d, nil
}
