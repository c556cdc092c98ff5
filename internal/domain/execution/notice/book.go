package notice

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/field"
	"andon/internal/lib/paged"
	"andon/internal/lib/words"
)

// Book has all notices. The zero value is ready to use. Only Fold and Restored change it; callers
// must not change what it returns. Only the notices in Waiting, Unsettled and Promised stay in memory.
type Book struct {
	byID      paged.Map[string, Notice]
	byThread  paged.Map[string, []string]
	byStep    paged.Map[string, []string] // see makeStepKey
	byCase    paged.Map[string, []string] // the contacts that got a page about a triage case
	list      paged.List[Listed]          // in the order of writing
	releases  paged.List[release]
	published paged.List[string]
	personal  paged.List[Personal]
	tested    map[string]time.Time // by contact: when the last test message was written
	numbers   incident.Numbering

	Waiting   map[string]*Notice // held, by id
	Unsettled map[string]*Notice // released, and without totals
	Promised  map[string]*Notice // with a NextUpdate that no later message has kept
	Open      map[string]bool    // threads in which a contact may still lack the last message

	Customers CustomerBook

	Verified map[string][]Answer // by contact: the last answer to a test for each address

	// Paused is set from a restore until an operator resumes. The original installation may have
	// sent what a copy has queued, or may still be running.
	Paused   bool
	Stale    uint64 // what was released before this entry and is still queued must not be sent
	restored uint64 // the entry of the last restore
}

// Get returns a notice, or nil.
func (b *Book) Get(id string) *Notice { return paged.Get(&b.byID, id) }

// NextID returns the id of the notice that is written after ahead others.
func (b *Book) NextID(ahead int) string {
	return "n-" + strconv.Itoa(b.numbers.Number(paged.Len(&b.list)+1+ahead))
}

// Restored records that the ledger comes from a backup, as of an entry.
func (b *Book) Restored(entry uint64) {
	b.numbers.Reserve(paged.Len(&b.list))
	b.Customers.numbers.Reserve(len(b.Customers.list))
	b.Paused, b.restored = true, entry
}

// VerifiedAt returns when each contact last answered a test.
func (b *Book) VerifiedAt() map[string]time.Time {
	out := map[string]time.Time{}
	for contact, answers := range b.Verified {
		out[contact] = answers[len(answers)-1].At
	}
	return out
}

// Fold checks an event, and returns the function that applies it. The error is an *incident.Error.
func (b *Book) Fold(m incident.Meta, e Event) (apply func(), err error) { return e.fold(b, m) }

func wrong(name, detail string, allowed ...string) *incident.Error {
	return &incident.Error{Code: incident.CodeField, Field: name, Detail: detail, Allowed: allowed}
}

func notNow(format string, args ...any) error {
	return &incident.Error{Code: incident.CodeState, Detail: fmt.Sprintf(format, args...)}
}

// find returns a notice that is released, or else one that is held.
func (b *Book) find(id string, released bool) (*Notice, error) {
	switch n := b.Get(id); {
	case n == nil:
		return nil, &incident.Error{Code: incident.CodeNotFound, Detail: "Notice " + words.QuoteInput(id) + " was not found."}
	case n.WithdrawnBy != "":
		return nil, notNow("Notice %s was withdrawn and can no longer be sent or changed. Reason: %s", id, n.WithdrawnAs)
	case n.Released() && !released:
		return nil, notNow("Notice %s is no longer a draft, because it was approved for sending at %s.", id, n.ReleasedAt.Format(time.RFC3339))
	case !n.Released() && released:
		return nil, notNow("Notice %s is still a draft, so nobody has received it. Approve the notice first.", id)
	default:
		return n, nil
	}
}

// Check returns what is wrong with the notice, apart from its id.
func (e *Written) Check() error {
	switch {
	case e.Kind != Test && !slices.Contains(Kinds, e.Kind):
		return wrong("kind", words.QuoteInput(e.Kind)+" is not a kind of notice. Use first, update or last.", Kinds...).WithValue(e.Kind)
	case !slices.Contains(Audiences, e.Audience):
		return wrong("audience", words.QuoteInput(e.Audience)+" is not an audience that can receive notices.", Audiences...).WithValue(e.Audience)
	case e.Text == "" && e.Commitment == "":
		return wrong("text", "missing")
	case field.Text(e.Text, MaxText) != "":
		return wrong("text", field.Text(e.Text, MaxText))
	case field.Line(e.Subject, MaxSubject) != "":
		return wrong("subject", field.Line(e.Subject, MaxSubject))
	case e.Needs < 0 || e.Needs > 2 || e.Public && (e.Needs == 0 || !e.ReleaseAt.IsZero()):
		return wrong("needs", "A notice can require 0 to 2 approvals, and a public notice always requires an operator's approval.")
	}
	return nil
}

func (e *Written) fold(b *Book, m incident.Meta) (func(), error) {
	if e.ID == "" || b.Get(e.ID) != nil {
		return nil, wrong("id", words.QuoteInput(e.ID)+" cannot be the ID of a new notice, because it is empty or already in use.")
	}
	if err := e.Check(); err != nil {
		return nil, err
	}
	return func() {
		if b.Waiting == nil {
			b.Waiting = map[string]*Notice{}
			b.Unsettled = map[string]*Notice{}
			b.Promised = map[string]*Notice{}
			b.Open = map[string]bool{}
			b.Verified = map[string][]Answer{}
			b.tested = map[string]time.Time{}
		}
		n := &Notice{Written: *e, WrittenAt: m.At, WrittenBy: m.Actor}
		b.insert(n)
		b.Waiting[n.ID] = n
		b.Customers.Addresses += len(n.Addressees)
		if promise := b.Get(n.Reminds); promise != nil {
			promise.Reminded++
		}
		if n.Agreed {
			n.ReleasedBy = []string{m.Actor}
		}
		if e.atOnce() {
			b.release(n, m)
		}
	}, nil
}

func (b *Book) release(n *Notice, m incident.Meta) {
	n.ReleasedAt, n.Order = m.At, m.Seq
	delete(b.Waiting, n.ID)
	b.Unsettled[n.ID] = n
	b.indexRelease(n)
	if n.isForStatusPages() {
		paged.Append(&b.published, n.ID)
	}
	if n.Thread != "" {
		b.Open[n.Thread] = true
	}
	for id, promise := range b.Promised {
		if n.Incident == promise.Incident && n.keeps(promise) {
			promise.Followed = true
			delete(b.Promised, id)
		}
	}
	if !n.NextUpdate.IsZero() {
		b.Promised[n.ID] = n
	}
}

// keeps reports whether the notice is the update that an earlier one of its incident promised.
func (n *Notice) keeps(promise *Notice) bool {
	switch {
	case n.Reminds != "" || n.Case != "" || n.Kind == Test:
		return false
	case promise.Public:
		return n.Public
	}
	return n.Audience == promise.Audience || Stricter(promise.Audience, n.Audience) == n.Audience && len(n.ReleasedBy) > 0 && n.Count >= promise.Count
}

func (e *Release) fold(b *Book, m incident.Meta) (func(), error) {
	n, err := b.find(e.ID, false)
	switch {
	case err != nil:
		return nil, err
	case e.Timed && n.ReleaseAt.IsZero():
		return nil, notNow("Notice %s cannot be sent automatically. An operator must approve it.", n.ID)
	case e.Timed:
		return func() { b.release(n, m) }, nil
	case slices.Contains(n.ReleasedBy, m.Actor):
		return nil, notNow("You have already approved notice %s. A notice to authorities needs approval from a second operator.", n.ID)
	}
	return func() {
		if n.ReleasedBy = append(n.ReleasedBy, m.Actor); len(n.ReleasedBy) >= n.Needs {
			b.release(n, m)
		}
	}, nil
}

func (e *Withdrawal) fold(b *Book, m incident.Meta) (func(), error) {
	n, err := b.find(e.ID, false)
	if err != nil {
		return nil, err
	}
	return func() {
		n.WithdrawnBy, n.WithdrawnAs = m.Actor, e.Reason
		delete(b.Waiting, n.ID)
	}, nil
}

func (e *Acknowledged) fold(b *Book, m incident.Meta) (func(), error) {
	n, err := b.find(e.ID, true)
	if err != nil {
		return nil, err
	}
	if detail := field.Line(e.Note, incident.MaxReason); detail != "" {
		return nil, wrong("note", detail)
	}
	return func() {
		a := Answer{*e, m.At, m.Actor}
		if n.Answers = append(n.Answers, a); n.Kind == Test {
			others := slices.DeleteFunc(slices.Clone(b.Verified[e.Contact]), func(x Answer) bool { return x.Address == e.Address })
			b.Verified[e.Contact] = append(others, a)
		}
	}, nil
}

func (e *Bounced) fold(b *Book, _ incident.Meta) (func(), error) {
	n, err := b.find(e.ID, true)
	if err != nil {
		return nil, err
	}
	return func() { n.Totals, b.Unsettled[n.ID] = nil, n }, nil // the contact's next channel is tried
}

func (e *Settled) fold(b *Book, _ incident.Meta) (func(), error) {
	for _, id := range slices.Sorted(maps.Keys(e.Totals)) {
		if _, err := b.find(id, true); err != nil {
			return nil, err
		}
	}
	return func() {
		for id, t := range e.Totals {
			b.Get(id).Totals = &t
			delete(b.Unsettled, id)
		}
		for _, thread := range e.Over {
			delete(b.Open, thread)
		}
	}, nil
}

func (e *Resumed) fold(b *Book, _ incident.Meta) (func(), error) {
	if !b.Paused {
		return nil, notNow("Notices are not paused, so there is nothing to resume.")
	}
	return func() {
		if b.Paused = false; !e.Resend {
			b.Stale = b.restored
		}
	}, nil
}

func (e *Unverified) fold(b *Book, _ incident.Meta) (func(), error) {
	return func() {
		for contact, gone := range e.Addresses {
			left := slices.DeleteFunc(slices.Clone(b.Verified[contact]), func(a Answer) bool { return slices.Contains(gone, a.Address) })
			if delete(b.Verified, contact); len(left) > 0 {
				b.Verified[contact] = left
			}
		}
	}, nil
}
