package casework

import (
	"context"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
)

// Bounds of one page of a search, to keep it under 50 ms. Reading one of several adjacent
// entries costs 1 (about 4 µs), and a single one ten times that.
const (
	searchWork  = 3000 // before the last incident is started
	searchOfOne = 8000 // in one incident, newest entries first
	searchApart = 9    // additional cost of an entry that is not adjacent to the previous one
)

// sought is an incident whose texts are to be searched.
type sought struct {
	in   *incident.Incident
	want []seek // entries to search; none: its header has all the words
}

// searchTexts returns a page of incidents for which fits returns true and that have all
// words in their header or in a single entry.
func (c *Service) searchTexts(ctx context.Context, op *state.Operator, words []string, p core.Page, fits func(*incident.Incident) bool) (api.IncidentList, error) {
	list := api.IncidentList{ByStatus: map[string]int{}, Incidents: []api.IncidentRow{}, Searched: new(int), Found: []api.IncidentFound{}}
	todo := core.Read(c.Core, func(s *state.State) []sought {
		return planSearch(s.Book(), s.ReaderOf(op), words, p.Below, fits, &list)
	})
	var hits []*incident.Incident
	for i, x := range todo {
		if len(hits) == p.Limit {
			list.After = todo[i-1].in.ID
			break
		}
		if x.want == nil {
			hits = append(hits, x.in)
			continue
		}
		entries, err := c.readTimeline(ctx, x.want, x.in.ID)
		if err != nil {
			return list, err
		}
		for _, e := range slices.Backward(entries) {
			if standIn(e.Text, words) {
				hits = append(hits, x.in)
				list.Found = append(list.Found, api.IncidentFound{Incident: x.in.ID, Seq: e.Seq, At: e.At, Type: e.Type, Text: e.Text})
				break
			}
		}
	}
	return core.ReadPair(c.Core, func(s *state.State) (api.IncidentList, error) {
		for _, in := range hits {
			if !s.Book().Sees(s.ReaderOf(op), in) { // access was removed in the meantime
				list.Found = slices.DeleteFunc(list.Found, func(f api.IncidentFound) bool { return f.Incident == in.ID })
				continue
			}
			list.Total++
			list.ByStatus[string(in.Status)]++
			list.Incidents = append(list.Incidents, c.shownRow(s, op, in))
		}
		return list, nil
	})
}

// planSearch returns the incidents before the position below that one page searches, newest first.
// It notes in list how many entries that is, and where the bounds end the search.
func planSearch(book *incident.Book, r incident.Reader, words []string, below int, fits func(*incident.Incident) bool, list *api.IncidentList) (todo []sought) {
	work := 0
	for i := below - 1; i >= 0; i-- {
		in := book.IncidentAt(i)
		if !fits(in) || !book.Sees(r, in) {
			continue
		}
		if work >= searchWork {
			list.After = todo[len(todo)-1].in.ID
			break
		}
		if matches(in, words) {
			todo = append(todo, sought{in: in})
			continue
		}
		want, cost, cut := entriesToSearch(book, r, in)
		if cut {
			list.Cut = append(list.Cut, in.ID)
		}
		*list.Searched += len(want)
		work += cost
		todo = append(todo, sought{in, want})
	}
	return todo
}

// entriesToSearch returns the latest entries of an incident that a reader may see, oldest first, and
// the cost of reading them. cut is true if searchOfOne leaves older ones out.
func entriesToSearch(book *incident.Book, r incident.Reader, in *incident.Incident) (want []seek, cost int, cut bool) {
	for _, seq := range slices.Backward(in.Entries) {
		if !book.Tells(r, in, seq) {
			continue
		}
		if cost >= searchOfOne {
			cut = true
			break
		}
		cost++
		if len(want) == 0 || want[len(want)-1].seq != seq+1 {
			cost += searchApart
		}
		want = append(want, seek{seq: seq, incident: in.ID, marking: in.MarkingOf(seq)})
	}
	slices.Reverse(want)
	return want, cost, cut
}

// standIn reports whether a text contains all words, which are in lower case.
func standIn(text string, words []string) bool {
	text = strings.ToLower(text)
	return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(text, w) })
}
