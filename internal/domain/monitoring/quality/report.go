package quality

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/mark"
)

// Selection picks the responses that a report counts.
type Selection func(Caller, Source, time.Time) bool

// visit passes on the selected responses and ratings as counts of marks. Responses alone have the mark "".
func (t *Table) visit(selects Selection, add func(source Source, at time.Time, m mark.Mark, count api.MarkCount)) {
	for caller, h := range t.Keys {
		rated := map[mark.Mark]bool{}
		for from := range h.Senders {
			rated[mark.OfRating(from.Name)] = true
		}
		for i := range h.Cells {
			c := &h.Cells[i]
			source, at := h.Sources[c.Source], time.Unix(c.Start, 0)
			if !selects(caller, source, at) {
				continue
			}
			add(source, at, "", api.MarkCount{Of: c.Responses})
			for position, d := range mark.Checked {
				add(source, at, d.Mark, api.MarkCount{Count: c.Marks[position].Events, Of: c.Marks[position].Trials})
			}
			for m := range rated {
				add(source, at, m, api.MarkCount{Of: c.Responses})
			}
		}
		for id, r := range h.Ratings {
			source, at := h.Sources[r.Source], time.Unix(r.At, 0)
			if r.IsBad && selects(caller, source, at) && !h.isOverruled(id) {
				add(source, at, mark.OfRating(id.Sender.Name), api.MarkCount{Count: 1})
			}
		}
	}
}

// isOverruled keeps a response from counting twice if an operator has given it a caller's name and rating.
func (h *History) isOverruled(id RatingID) bool {
	return !id.Sender.IsOperator && h.Ratings[RatingID{Sender{id.Sender.Name, true}, id.Request}].IsBad
}

// Count returns the marks of the selected responses.
func (t *Table) Count(selects Selection) api.Marks {
	marks := api.Marks{}
	t.visit(selects, func(_ Source, _ time.Time, m mark.Mark, count api.MarkCount) {
		if m != "" {
			marks.Add(m, count)
		}
	})
	return marks
}

// timelineSlots is about how many slots a report's timeline has.
const timelineSlots = 48

// Report returns a row for each source of some models' responses, or of all if models is empty.
func (t *Table) Report(models []string, since, now time.Time) api.Quality {
	since = time.Unix(findStart(since.Unix(), now), 0)
	width := findWidth(now.Sub(since))
	width *= 1 + int64(now.Sub(since).Seconds())/timelineSlots/width
	v := api.Quality{Since: since.UTC(), Slot: width, Rows: []api.QualityRow{}}
	v.Timeline = make([]api.Marks, 1+int64(now.Sub(since).Seconds())/width)
	for i := range v.Timeline {
		v.Timeline[i] = api.Marks{}
	}
	rows := map[Source]*api.QualityRow{}
	selects := func(_ Caller, s Source, at time.Time) bool {
		return !at.Before(since) && (len(models) == 0 || slices.Contains(models, s.Model) || slices.Contains(models, s.ServedBy))
	}
	t.visit(selects, func(s Source, at time.Time, m mark.Mark, count api.MarkCount) {
		if rows[s] == nil {
			rows[s] = newRow(s)
		}
		if m == "" {
			rows[s].Responses += count.Of
			return
		}
		rows[s].Marks.Add(m, count)
		v.Timeline[min(int((at.Unix()-since.Unix())/width), len(v.Timeline)-1)].Add(m, count)
	})
	for _, s := range slices.SortedFunc(maps.Keys(rows), compareSources) {
		v.Rows = append(v.Rows, *rows[s])
	}
	return v
}

func newRow(s Source) *api.QualityRow {
	row := &api.QualityRow{Model: s.Model, Version: s.Version, Marks: api.Marks{}}
	if s.ServedBy != "" {
		row.Model = s.ServedBy
		row.FallbackFor = s.Model
	}
	return row
}

func compareSources(a, b Source) int {
	return cmp.Or(cmp.Compare(a.Model, b.Model), cmp.Compare(a.ServedBy, b.ServedBy), cmp.Compare(a.Version, b.Version))
}
