package history

import (
	"maps"
	"regexp"
	"slices"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/control/state/mention"
	"andon/internal/domain/recovery/appeal"
)

// opening are the types of entries that say why there is an incident, and since when a signal belongs
// to it.
var opening = []string{"incident.opened", "trigger.fired", "incident.merged", "incident.split", "triage.joined"}

// shared are the subjects that unrelated requests for approval have in common.
var shared = []string{"state", "plan", "ca", "signing-key"}

// About returns the entries about a decision, correction, approval, run, restoration, incident, case or signal,
// with those that explain them, the oldest first: the decisions and runs behind corrections, the
// corrections that decisions applied, their approvals and lists, the opening of the incident, and
// the signals of its cases; of an appeal, what was done for its caller; of a key, the corrections
// that name it; of a review, what it reviews; of a case or signal, the case with its signals and the
// opening of its incident. It returns none if no entry names the id.
func (h *History) About(id string) []api.LogEntry {
	ids, incidents := map[string]bool{id: true}, map[string]bool{}
	own := h.around(id, ids, incidents)
	family := map[string]bool{}
	for _, in := range h.state.Book().Family(id) {
		family[in.ID] = true
	}
	inFamily := func(l *line) bool {
		return slices.ContainsFunc(l.Incidents, func(in string) bool { return family[in] })
	}
	concerns := func(l *line) bool {
		return own[l.Seq] || inFamily(l) || slices.ContainsFunc(l.ids, func(x string) bool { return ids[x] })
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
			if ids[l.about.Decision] || l.about.Approval == id || inFamily(l) {
				more = append(more, l.ids...)
			}
			for _, in := range h.incidentsFor(id, l) {
				incidents[in] = true
			}
		}
		for _, x := range distinct(more, h.together(id, ids)) {
			if h.state.Book().Incident(x) == nil && !slices.Contains(shared, x) { // else its whole timeline would follow
				ids[x] = true
			}
		}
	}
	for _, in := range slices.Collect(maps.Keys(incidents)) {
		for _, merged := range h.state.Book().Family(in) {
			incidents[merged.ID] = true
		}
	}
	for _, x := range h.sources(ids, incidents) {
		ids[x] = true
	}
	remedy := h.remedyOf(id)
	return h.markLater(id, h.entries(func(l *line) bool {
		return concerns(l) || remedy(l) || slices.Contains(opening, l.Type) && l.inAny(incidents)
	}))
}

// incidentsFor returns the incidents of an entry that may explain id. One that also names other
// corrections, such as a request to lift several, does not say that their incidents explain a correction.
func (h *History) incidentsFor(id string, l *line) []string {
	other := func(x string) bool { return x != id && h.state.Correction(x) != nil }
	if h.state.Correction(id) != nil && l.about.Decision == "" && (l.about.Approval != "" || slices.ContainsFunc(l.ids, other)) {
		return distinct([]string{h.state.Book().IncidentOf(id)})
	}
	return l.Incidents
}

// together returns what the entries of corrections do not name: the runs that applied those among ids,
// the stops of dependent systems that came with them, and the corrections of the run or restoration id.
func (h *History) together(id string, ids map[string]bool) (out []string) {
	for r := range h.state.Playbook.All() {
		if applied := r.Corrections(); r.ID == id {
			out = append(out, applied...)
		} else if slices.ContainsFunc(applied, func(c string) bool { return ids[c] }) {
			out = append(out, r.ID)
		}
	}
	if r := h.state.Restorations.Get(id); r != nil {
		out = append(out, r.Corrections...)
	}
	for x := range ids {
		if r := h.state.Correction(x); r != nil {
			out = append(append(out, r.With), r.Held...)
		}
	}
	return out
}

// around adds what a key, review, case or signal leads to, and returns further entries that explain it.
func (h *History) around(id string, ids, incidents map[string]bool) map[uint64]bool {
	own, book := map[uint64]bool{}, h.state.Book()
	for r := range h.state.CorrectionsFrom(0) {
		if slices.Contains(r.Scope.Keys, id) {
			ids[r.ID] = true
		}
	}
	if v := h.state.Authority.Reviews[id]; v != nil {
		own[v.Entry] = true
		for _, x := range distinct(h.state.Mentions.OfReview(v)) {
			ids[x] = true
		}
	}
	if x := book.Signal(id); x != nil {
		id = x.Case
	}
	if k := book.Case(id); k != nil {
		for _, x := range append([]string{k.ID}, k.Signals...) {
			ids[x] = true
		}
		for _, seq := range k.Entries {
			own[seq] = true
		}
		if k.Incident != "" {
			incidents[k.Incident] = true
		}
	}
	return own
}

// remedyOf returns a test for the entries that may have served the caller of an overturned appeal:
// those whose reason names the appeal, and later removals from the lists of its corrections or
// loosenings of them whose reason names no other appeal. The ledger does not say whom a removal is
// about. Requests for approval count with all their entries.
func (h *History) remedyOf(id string) func(*line) bool {
	a := h.state.Appeals.Get(id)
	if a == nil || a.Status() != appeal.Overturned {
		return func(*line) bool { return false }
	}
	subjects := slices.Clone(a.Corrections())
	for _, c := range a.Corrections() {
		if r := h.state.Correction(c); r != nil {
			for _, name := range r.Scope.Lists {
				subjects = append(subjects, mention.List(name))
			}
		}
	}
	direct := func(l *line) bool {
		if named := appealID.FindAllString(l.Text, -1); len(named) > 0 {
			return slices.Contains(named, id)
		}
		return l.loosens && !l.At.Before(a.DecidedAt) && slices.ContainsFunc(l.ids, func(x string) bool { return slices.Contains(subjects, x) })
	}
	approvals := map[string]bool{}
	for i := range h.lines {
		if l := &h.lines[i]; l.about.Approval != "" && direct(l) {
			approvals[l.about.Approval] = true
		}
	}
	return func(l *line) bool { return direct(l) || approvals[l.about.Approval] }
}

var appealID = regexp.MustCompile(`\bap-[0-9]+\b`)

// sources returns the lists of the corrections among ids, and the cases and signals of incidents,
// with those that a trigger has named in a note.
func (h *History) sources(ids, incidents map[string]bool) (out []string) {
	for id := range ids {
		if r := h.state.Correction(id); r != nil {
			for _, name := range state.ListNames(&r.Correction) {
				out = append(out, mention.List(name))
			}
		}
	}
	for i := range h.lines {
		if l := &h.lines[i]; l.Type == "incident.note" && l.Actor == state.System && l.inAny(incidents) {
			out = append(out, l.ids...)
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
