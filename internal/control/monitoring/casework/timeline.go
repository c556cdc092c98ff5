package casework

import (
	"cmp"
	"context"
	"io"
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/stix"
	"andon/internal/ops"
	"andon/ledger"
)

// place is an entry of a timeline and its incident.
type place struct {
	seq uint64
	in  *incident.Incident
}

func (c *Service) timelineRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.GetTimeline, c.getTimeline),
		core.HandleRaw(ops.ExportIncident.Spec, c.exportIncident).OrFormat(ops.MayReadIncidents, c.exportSTIX),
	}
}

// places returns up to limit entries of an incident and of those merged into it, as far as
// the reader may see them: the first after a number, or the last before one. more reports
// whether there are others.
func places(s *state.State, r incident.Reader, in *incident.Incident, after, before *uint64, limit int) (out []place, more bool) {
	b := s.Book()
	for _, f := range b.Family(in.ID) {
		if !b.Sees(r, f) {
			continue
		}
		from, n := 0, 0
		if after != nil {
			if from, _ = slices.BinarySearch(f.Entries, *after); from < len(f.Entries) && f.Entries[from] == *after {
				from++
			}
		}
		step, end := 1, len(f.Entries)
		if before != nil {
			from, _ = slices.BinarySearch(f.Entries, *before)
			from, step, end = from-1, -1, -1
		}
		for i := from; i != end && n <= limit; i += step {
			if seq := f.Entries[i]; b.Tells(r, f, seq) {
				out = append(out, place{seq, f})
				n++
			}
		}
	}
	slices.SortStableFunc(out, func(a, b place) int { return cmp.Compare(a.seq, b.seq) })
	out = slices.CompactFunc(out, func(a, b place) bool { return a.seq == b.seq })
	if len(out) > limit {
		more = true
		if before != nil {
			out = out[len(out)-limit:]
		} else {
			out = out[:limit]
		}
	}
	return out, more
}

// seek is an entry to be read, with its marking.
type seek struct {
	seq      uint64
	incident string
	marking  *incident.Marking
}

// readTimeline reads entries, which must be in order. Adjacent entries are read together.
func (c *Service) readTimeline(ctx context.Context, want []seek, home string) ([]api.TimelineEntry, error) {
	out := make([]api.TimelineEntry, 0, len(want))
	for i := 0; i < len(want); {
		j := i + 1
		for j < len(want) && want[j].seq == want[j-1].seq+1 {
			j++
		}
		err := c.Cfg.Log.Read(ctx, want[i].seq, want[j-1].seq+1, func(e ledger.Entry) error {
			w := want[i]
			i++
			v := api.TimelineEntry{Seq: e.Seq, At: e.At.UTC(), Type: e.Type, Actor: e.Actor}
			if w.incident != home {
				v.Incident = w.incident
			}
			if w.marking != nil {
				v.TLP, v.Restricted = w.marking.Label(), w.marking.Need != nil
			}
			t := core.Read(c.Core, func(s *state.State) incident.Told {
				return s.Tell(e)
			})
			v.Text, v.Refs, v.Personal, v.Commitment, v.HappenedAt = t.Text, t.Refs, t.Personal, t.Commitment, t.HappenedAt
			if t.Commitment != "" {
				var err error
				if v.Text, v.Erased, err = c.Personal(ctx, t.Commitment); err != nil {
					return err
				}
				v.Under = c.ErasedUnder(t.Commitment)
			}
			if t.Citation != "" {
				cited, _, err := c.Personal(ctx, t.Citation)
				if err != nil {
					return err
				}
				v.Text = t.WithCitation(cited)
			}
			out = append(out, v)
			return nil
		})
		if err != nil {
			return nil, err
		}
		i = j
	}
	return out, nil
}

// getTimeline returns a page of an incident's timeline: the ledger entries about it.
func (c *Service) getTimeline(cl *core.Call) (api.TimelinePage, error) {
	q := cl.Query()
	after := q.Seq("after")
	before := q.Seq("before")
	if after != nil && before != nil {
		return api.TimelinePage{}, core.BadQuery("before", "You cannot page through a timeline in both directions at once. Pass either \"after\" or \"before\".")
	}
	id := cl.R.PathValue("id")
	var more bool
	want, err := core.ReadPair(c.Core, func(s *state.State) ([]seek, error) {
		in, err := correct.Seen(s, cl.Op, id)
		if err != nil {
			return nil, err
		}
		var at []place
		at, more = places(s, s.ReaderOf(cl.Op), in, after, before, q.Number("limit", 100))
		return slicesx.Map(at, func(p place) seek { return seek{p.seq, p.in.ID, p.in.MarkingOf(p.seq)} }), nil
	})
	if err != nil {
		return api.TimelinePage{}, err
	}
	entries, err := c.readTimeline(cl.R.Context(), want, id)
	if err != nil {
		return api.TimelinePage{}, err
	}
	page := api.TimelinePage{Incident: id, Entries: entries}
	if more && before != nil {
		page.Before = &want[0].seq
	} else if more {
		page.After = &want[len(want)-1].seq
	}
	slices.SortStableFunc(page.Entries, func(a, b api.TimelineEntry) int { return a.When().Compare(b.When()) })
	return page, nil
}

// exportIncident writes the ledger entries of an incident and of those merged into it, with the
// cases and signals that led to them, as far as the reader may see them, each with its proof.
func (c *Service) exportIncident(cl *core.Call) error {
	id := cl.R.PathValue("id")
	var err error
	var entries, ofCases []uint64
	c.View(func(s *state.State) {
		_, err = correct.Seen(s, cl.Op, id)
		for _, in := range s.Book().Family(id) {
			if s.Book().Sees(s.ReaderOf(cl.Op), in) {
				entries = append(entries, in.Entries...)
				for _, k := range in.Cases {
					ofCases = append(ofCases, s.Book().Case(k).Entries...)
				}
			}
		}
	})
	if err != nil {
		return err
	}
	for _, seq := range ofCases {
		err := c.Cfg.Log.Read(cl.R.Context(), seq, seq+1, func(e ledger.Entry) error {
			return core.Read(c.Core, func(s *state.State) error {
				if _, body := VisibleTo(s, cl.Op, e); body {
					entries = append(entries, seq)
				}
				return nil
			})
		})
		if err != nil {
			return err
		}
	}
	return c.Stream(cl, "application/x-ndjson", func(w io.Writer) error { return ledger.Extract(cl.R.Context(), c.Cfg.Log, id, entries, w) })
}

func (c *Service) exportSTIX(cl *core.Call) error {
	id := cl.R.PathValue("id")
	if err := c.checkSeen(cl.Op, id); err != nil {
		return err
	}
	return c.Stream(cl, stix.MediaType, func(w io.Writer) error {
		return c.ExportFor(cl.Op).WriteSTIX(cl.R.Context(), w, id, c.EarliestNow())
	})
}
