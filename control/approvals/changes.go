package approvals

import (
	"context"
	"time"

	"andon/api"
	"andon/control/core"
	"andon/control/correct"
	"andon/control/namedlist"
	"andon/control/state"
)

// maxChanges is how many changes a request for approval lists.
const maxChanges = 100

// draft drafts the command of a request as it is now. gone says why nothing is left to approve;
// err why it cannot be done at present.
func (c *Service) draft(s *state.State, p *state.PendingAct, now time.Time) (drafts []core.Draft, gone string, err error) {
	what, gone := c.StillDoes(s, p, now)
	if gone == "" {
		drafts, err = c.Actions[p.Do](s, s.Operators[p.By], what, now)
	}
	return drafts, gone, err
}

// changes returns what a request would do if it were approved now, before and after. It
// decides the command without writing anything.
func (c *Service) changes(ctx context.Context, op *state.Operator, id string) (out []api.ActChange) {
	if err := c.namedlist.Prepare(id); err != nil {
		return []api.ActChange{{What: api.ChangeNone, Then: api.AsProblem(err).Detail}}
	}
	err := c.namedlist.WithLookups(ctx, func(k *namedlist.Lookups) (err error) {
		out, err = c.drafted(ctx, k, op, id)
		return err
	})
	if err != nil || len(out) == 0 || out[0].What == api.ChangeNone {
		return out
	}
	out = append(out, c.namedlist.ChangedEntries(id)...)
	return out[:min(len(out), maxChanges)]
}

// drafted describes the entries that a request would write now.
func (c *Service) drafted(ctx context.Context, k *namedlist.Lookups, op *state.Operator, id string) (out []api.ActChange, err error) {
	_, err = c.Execute(ctx, op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		p := s.Authority.Acts[id]
		if p == nil || p.State != state.ActOpen {
			return nil, nil
		}
		drafts, gone, err := c.draft(s, p, now)
		if err != nil {
			gone = api.AsProblem(err).Detail
		}
		if gone != "" {
			out = []api.ActChange{{What: api.ChangeNone, Then: gone}}
			return nil, nil
		}
		out = correct.Changes(c.fleet.ModelNames(), k, s, op, drafts, c.EarliestNow())
		return nil, nil
	})
	return out, err
}
