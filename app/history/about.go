package history

import (
	"slices"

	"andon/api"
	"andon/control/state"
)

// opening are the types of entries that say why there is an incident.
var opening = []string{"incident.opened", "trigger.fired"}

// About returns the entries about a decision, correction, approval, run, incident, case or signal,
// with those that explain them, the oldest first: the decisions and runs behind corrections, the
// corrections that decisions applied, their approvals and lists, the opening of the incident, and
// the signals of its cases. It returns none if no entry names the id.
func (h *History) About(id string) []api.LogEntry {
	ids, incidents := map[string]bool{id: true}, map[string]bool{}
	concerns := func(l *line) bool {
		return slices.Contains(l.Incidents, id) || slices.ContainsFunc(l.ids, func(x string) bool { return ids[x] })
	}
	// Two rounds lead from an approval to its decision, and on to what that applied.
	for range 2 {
		var more []string
		for i := range h.lines {
			l := &h.lines[i]
			if !concerns(l) {
				continue
			}
			more = append(more, l.about.Decision, l.about.Run, l.about.Approval)
			if ids[l.about.Decision] || l.about.Approval == id || slices.Contains(l.Incidents, id) {
				more = append(more, l.ids...)
			}
			for _, in := range l.Incidents {
				incidents[in] = true
			}
		}
		for _, x := range distinct(more) {
			if h.state.Book().Incident(x) == nil { // else its whole timeline would follow
				ids[x] = true
			}
		}
	}
	for _, x := range h.sources(ids, incidents) {
		ids[x] = true
	}
	return h.entries(func(l *line) bool {
		return concerns(l) || slices.Contains(opening, l.Type) && slices.ContainsFunc(l.Incidents, func(in string) bool { return incidents[in] })
	})
}

// sources returns the lists of the corrections among ids, and the cases and signals of incidents.
func (h *History) sources(ids, incidents map[string]bool) (out []string) {
	for id := range ids {
		if r := h.state.Corrections[id]; r != nil {
			for _, name := range state.ListNames(&r.Correction) {
				out = append(out, listID(name))
			}
		}
	}
	book := h.state.Book()
	for id := range incidents {
		for _, in := range book.Family(id) {
			for _, k := range in.Cases {
				out = append(append(out, k), book.Case(k).Signals...)
			}
		}
	}
	return out
}
