// Package mention indexes the ledger entries that belong to the record of a correction, decision, case
// or list, although they are not about it.
//
// What an entry is about also decides who may read the entry, and counts as work on an incident. A
// mention does neither: it only adds the entry to timelines and exports. So a new one does not
// change how an old ledger is folded. Each type of entry declares its mentions in state.Event.
package mention

import (
	"slices"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/lib/paged"
	"andon/ledger"
	"andon/order"
)

// Refs is what the body of an entry mentions. The entry also mentions the corrections that it changes.
type Refs struct {
	Opens     string // the request for approval or the custody case that the entry creates
	Continues string // such a request or case: the entry inherits the mentions of the one that created it
	Review    string // the entry inherits the mentions of the reviewed act

	Corrections []string
	Cases       []string // triage cases
	Lists       []string // by name
	Subjects    []string // of commands, which can be of any kind; see entry.SubjectID

	Command bool // the entry also mentions all corrections that the other entries of its command change
}

// ids returns the ids of all references.
func (r *Refs) ids() []string {
	ids := slices.Concat([]string{r.Opens, r.Continues, r.Review}, r.Corrections, r.Cases)
	for _, name := range r.Lists {
		ids = append(ids, List(name))
	}
	for _, subject := range r.Subjects {
		ids = append(ids, entry.SubjectID(subject))
	}
	return ids
}

// List returns the id of a list, as requests for approval name it.
func List(name string) string { return "list " + name }

// Index has the mentions of a ledger. The zero value is empty.
type Index struct {
	ids     paged.Map[uint64, []string] // by entry
	entries paged.Map[string, []uint64] // by id
	opened  paged.Map[string, uint64]   // the first entry of each request for approval and custody case
	command command                     // of the last entry
}

// command is the entries of one transaction, which have the same actor and time.
type command struct {
	actor   string
	at      int64
	touched []string // corrections
	glass   []uint64 // entries
}

// Of returns the ids that an entry mentions. The caller must not change them.
func (x *Index) Of(seq uint64) []string { return paged.Value(&x.ids, seq) }

// Entries returns the entries that mention an id. The caller must not change them.
func (x *Index) Entries(id string) []uint64 { return paged.Value(&x.entries, id) }

// See reads the next entry, with its mentions, the corrections that it is about, and its order. refs and
// o may be nil. It calls found for each mention, which may be one of an earlier entry.
func (x *Index) See(e ledger.Entry, refs *Refs, corrections []string, o *order.Order, reviews map[string]*api.Review, found func(id string, seq uint64)) {
	add := func(seq uint64, ids ...string) {
		for _, id := range ids {
			if id == "" {
				continue
			}
			if !slices.Contains(paged.Value(&x.ids, seq), id) {
				paged.AppendTo(&x.ids, seq, id)
				paged.AppendTo(&x.entries, id, seq)
			}
			found(id, seq) // again, since break-glass may precede the correction that it creates
		}
	}
	// The body of break-glass has at most one subject. The other entries of its command, before or
	// after it, show all that it changed.
	if at := e.At.UnixNano(); e.Actor != x.command.actor || at != x.command.at {
		x.command = command{actor: e.Actor, at: at}
	}
	touched := slices.Concat(corrections, changed(o))
	x.command.touched = append(x.command.touched, touched...)
	for _, seq := range x.command.glass {
		add(seq, touched...)
	}
	if refs == nil {
		return
	}
	add(e.Seq, slices.Concat(refs.ids(), changed(o))...)
	if refs.Command {
		x.command.glass = append(x.command.glass, e.Seq)
		add(e.Seq, x.command.touched...)
	}
	if refs.Opens != "" {
		paged.Set(&x.opened, refs.Opens, new(e.Seq))
	}
	if first := paged.Get(&x.opened, refs.Continues); first != nil {
		add(e.Seq, paged.Value(&x.ids, *first)...)
	}
	if v := reviews[refs.Review]; v != nil {
		add(e.Seq, x.OfReview(v)...)
	}
}

// OfReview returns the ids of everything that a reviewed act concerned. Break-glass for a restoration, or
// for several corrections, has only one of them as its subject.
func (x *Index) OfReview(v *api.Review) []string {
	return append([]string{entry.SubjectID(v.Subject)}, paged.Value(&x.ids, v.Entry)...)
}

// changed returns the corrections that an order changes.
func changed(o *order.Order) (ids []string) {
	if o == nil {
		return nil
	}
	for i := range o.Put {
		ids = append(ids, o.Put[i].ID)
	}
	return append(ids, o.Drop...)
}
