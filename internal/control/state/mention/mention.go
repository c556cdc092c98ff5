// Package mention finds the ledger entries that belong to the record of a correction, decision, case
// or list, although their declarations in package state do not name it.
//
// What a declaration names also decides who may read the entry, and counts as work on an incident. A
// mention does neither: it only adds the entry to timelines and exports. So a new one does not
// change how an old ledger is folded.
package mention

import (
	"slices"
	"strings"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/domain/execution/custody"
	"andon/internal/domain/execution/legalorder"
	"andon/internal/domain/preparation/drill"
	"andon/internal/domain/recovery/appeal"
	"andon/ledger"
	"andon/order"
)

// members has, by type of entry, the members of the body that hold ids, or objects with an id. Such
// an entry also mentions the corrections that it changes.
var members = func() map[string][]string {
	m := map[string][]string{
		entry.TypeGlass: {"subject"}, entry.TypeReviewed: {"id"}, entry.TypeReviewDue: {"id"},
		entry.TypeRuled: {"id"}, entry.TypeOverdue: {"id"}, entry.TypeKeptOn: {"id"},
		entry.TypeAsked: {"id", "subject", "subjects"}, entry.TypeGiven: {"id"}, entry.TypeDeclined: {"id"}, entry.TypeRetracted: {"id"},
		entry.TypeCarried: {"id"}, entry.TypeFailed: {"id"}, entry.TypeLapsed: {"id"},
		entry.TypeAcknowledged: {"correction"}, entry.TypeHold: {"correction"},
		entry.TypeAdopted: {"corrections"}, entry.TypeRecovered: {"corrections", "ended", "replaces"},
		entry.TypeListPut: {"list"}, entry.TypeListRemoved: {"name"},
		appeal.TypeLookedUp:     {"corrections"},
		legalorder.TypeComplied: {"correction"}, legalorder.TypeAttested: {"corrections"},
		custody.TypeOpened: {"id", "correction"},
		drill.TypeInjected: {"case"},
		"paging.morning":   {"cases"}, "mute.ended": {"case", "cases"}, "detector.flagged": {"case"}, "detector.reviewed": {"case"},
	}
	for step := range custody.Steps {
		m[step] = []string{"case"}
	}
	return m
}()

// Reads reports whether entries of a type can mention something.
func Reads(kind string) bool { return members[kind] != nil }

// List returns the id of a list, as requests for approval name it.
func List(name string) string { return "list " + name }

// Index has the mentions of a ledger. The zero value is empty.
type Index struct {
	ids     map[uint64][]string // by entry
	entries map[string][]uint64 // by id
	opened  map[string]uint64   // the first entry of each request for approval and custody case
	command command             // of the last entry
}

// command is the entries of one transaction, which have the same actor and time.
type command struct {
	actor   string
	at      int64
	touched []string // corrections
	glass   []uint64 // entries
}

// Of returns the ids that an entry mentions. The caller must not change them.
func (x *Index) Of(seq uint64) []string { return x.ids[seq] }

// Entries returns the entries that mention an id. The caller must not change them.
func (x *Index) Entries(id string) []uint64 { return x.entries[id] }

// See reads the next entry, with the corrections that its declaration names and its order, which may
// be nil. It calls found for each mention, which may be one of an earlier entry.
func (x *Index) See(e ledger.Entry, corrections []string, o *order.Order, reviews map[string]*api.Review, found func(id string, seq uint64)) {
	add := func(seq uint64, ids ...string) {
		for _, id := range ids {
			if id == "" {
				continue
			}
			if !slices.Contains(x.ids[seq], id) {
				x.ids[seq], x.entries[id] = append(x.ids[seq], id), append(x.entries[id], seq)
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
	if !Reads(e.Type) {
		return
	}
	if x.ids == nil {
		x.ids, x.entries, x.opened = map[uint64][]string{}, map[string][]uint64{}, map[string]uint64{}
	}
	ids := named(e)
	add(e.Seq, slices.Concat(ids, changed(o))...)
	switch {
	case e.Type == entry.TypeGlass:
		x.command.glass = append(x.command.glass, e.Seq)
		add(e.Seq, x.command.touched...)
	case len(ids) == 0:
	case e.Type == entry.TypeAsked, e.Type == custody.TypeOpened:
		x.opened[ids[0]] = e.Seq
	case reviews[ids[0]] != nil:
		v := reviews[ids[0]]
		add(e.Seq, idIn(v.Subject))
		add(e.Seq, x.ids[v.Entry]...)
	default:
		if first, ok := x.opened[ids[0]]; ok {
			add(e.Seq, x.ids[first]...)
		}
	}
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

// named returns the ids in the members of an entry's body.
func named(e ledger.Entry) (ids []string) {
	var body map[string]any
	_ = json.Unmarshal(e.Body, &body) // the state has read it
	names := members[e.Type]
	if what, ok := body["what"].(map[string]any); ok && e.Type == entry.TypeAsked && body["do"] == "restore" {
		// The subject is the whole state; the corrections are in what it would do.
		what["id"] = body["id"]
		body, names = what, []string{"id", "lift", "reinstate", "change"}
	}
	for _, name := range names {
		values, ok := body[name].([]any)
		if !ok {
			values = []any{body[name]}
		}
		isList := name == "list" || name == "name"
		for _, v := range values {
			if object, ok := v.(map[string]any); ok && isList {
				v = object["name"]
			} else if ok {
				v = object["id"]
			}
			if text, _ := v.(string); text != "" && isList {
				ids = append(ids, List(text))
			} else if text != "" {
				ids = append(ids, idIn(text))
			}
		}
	}
	return ids
}

// idIn returns the id in the subject of a request, which may go on after that of a correction:
// "c-1 org acme".
func idIn(subject string) string {
	if id, _, _ := strings.Cut(subject, " "); strings.HasPrefix(id, "c-") {
		return id
	}
	return subject
}
