package casework

import (
	"cmp"
	"context"
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/ledger"
)

// Timeline returns the first entries of an incident that an operator may see, in the order of their times,
// and whether there are more than limit. It adds those of further entries that the operator may see, such
// as the ones of a triage case; id need not be an incident. The caller must not hold a lock.
func (c *Service) Timeline(ctx context.Context, op *state.Operator, id string, further []uint64, limit int) (_ []api.TimelineEntry, more bool, err error) {
	var want []seek
	c.View(func(s *state.State) {
		in := s.Book().Incident(id)
		if in != nil {
			var at []place
			at, more = places(s, s.ReaderOf(op), in, nil, nil, limit)
			for _, p := range at {
				want = append(want, seek{p.seq, p.in.ID, p.in.MarkingOf(p.seq)})
			}
		}
	})
	for _, seq := range further[:min(len(further), limit)] {
		if err := c.Cfg.Log.Read(ctx, seq, seq+1, func(e ledger.Entry) error {
			return core.Read(c.Core, func(s *state.State) error {
				if _, body := VisibleTo(s, op, e); body {
					w, b := seek{seq: seq, incident: id}, s.Book()
					about, _ := state.About(e) // it has been folded
					if x := b.Signal(about.Signal); x != nil {
						w.marking, about.Case = x.Marking, x.Case
					}
					if k := b.Case(about.Case); k != nil {
						w.marking = cmp.Or(w.marking, k.Marking)
					}
					want = append(want, w)
				}
				return nil
			})
		}); err != nil {
			return nil, false, err
		}
	}
	slices.SortStableFunc(want, func(a, b seek) int { return cmp.Compare(a.seq, b.seq) })
	entries, err := c.readTimeline(ctx, slices.CompactFunc(want, func(a, b seek) bool { return a.seq == b.seq }), id)
	slices.SortStableFunc(entries, func(a, b api.TimelineEntry) int { return a.When().Compare(b.When()) })
	return entries, more || len(further) > limit, err
}
