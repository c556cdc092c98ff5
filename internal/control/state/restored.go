package state

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/control/state/mention"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/order"
)

// Kinds of recovered items that an operator has to review.
const (
	RecoveredCorrection = "correction"
	RecoveredRevocation = "revoked key"
	RecoveredList       = "list"
	RecoveredApp        = "application"
)

type restoredState struct {
	heads    paged.List[order.Position]   // every revision made by this ledger, ascending
	Taken    map[order.Position]time.Time // positions of other histories that were recovered: when their state was issued
	AsOf     map[string]time.Time         // by kind and id: when the state that it was recovered from was issued
	Apps     map[string]time.Time         // by name: when an operator last registered or removed the application
	Open     []*api.Recovered
	Undone   []api.Undone // recovered corrections that are now in force with other values
	Reserved time.Time    // when ids were last reserved
	Why      string       // reason for that
	Newer    bool         // a gateway has reported newer data since then
	First    [2]int       // first free numbers of corrections and keys after that

	Dismissed bool // an operator has dismissed the warning since ids were last reserved

	Erased []order.Erasure // from all entries that erase something
}

// backupEvents are about data that was recovered after a restore from a backup.
var backupEvents = []declared{
	&Event[entry.RecoveredBody]{Type: entry.TypeRecovered, Fold: foldRecovered,
		Mentions: func(b entry.RecoveredBody) mention.Refs {
			ids := append(idsOf(b.Corrections), b.Ended...)
			for _, r := range b.Replaces {
				ids = append(ids, r.ID)
			}
			return mentionCorrections(ids...)
		},
		About: func(b entry.RecoveredBody) Subject { return Subject{Inside: incidentsOf(b.Corrections...)} },
		Text: func(b entry.RecoveredBody) string {
			return fmt.Sprintf("%s had policy revision %d, which was missing from the audit log, so %s, %s, %s and %s were recovered from it", api.NameRecoverySource(b.Gateway), b.Revision,
				words.Plural(int64(len(b.Corrections)), "correction"), words.Plural(int64(len(b.Lists)), "list"), words.Plural(int64(len(b.Keys)), "key"), words.Plural(int64(len(b.Revoked)), "revoked key"))
		}},
	&Event[entry.ReservedBody]{Type: entry.TypeReserved, Fold: foldReserved, Text: func(b entry.ReservedBody) string {
		return "new IDs skip ahead to the next multiple of 100,000, so that no ID is used twice" + because(b.Reason)
	}},
	&Event[api.RestoreDismissal]{Type: entry.TypeRestoreDismissed, Fold: foldRestoreDismissed, Text: func(b api.RestoreDismissal) string {
		return "the warning about the restored backup was dismissed" + because(b.Reason)
	}},
	&Event[entry.KeptOnBody]{Type: entry.TypeKeptOn, Fold: foldKeptOn,
		Mentions: func(b entry.KeptOnBody) mention.Refs { return mention.Refs{Subjects: []string{b.ID}} },
		Text: func(b entry.KeptOnBody) string {
			return b.ID + ", which was recovered from a gateway after a backup was restored, will be kept" + because(b.Reason)
		}},
}

// see remembers entries that erase something.
func (r *restoredState) see(e ledger.Entry) {
	if entry.Erases(e.Type) {
		r.Erased = append(r.Erased, entry.ErasureOf(e))
	}
}

// Has reports whether a position belongs to this ledger's history, or was recovered.
func (r *restoredState) Has(p order.Position) bool {
	if p.Revision == 0 {
		return true
	}
	at := paged.Search(&r.heads, func(h order.Position) bool { return h.Revision >= p.Revision })
	if at < paged.Len(&r.heads) && paged.At(&r.heads, at) == p {
		return true
	}
	_, ok := r.Taken[p]
	return ok
}

// Since returns when something last changed; for recovered items, when the state that they
// come from was issued.
func (r *restoredState) Since(kind, id string, changed time.Time) time.Time {
	if at, ok := r.AsOf[kind+" "+id]; ok {
		return at
	}
	return changed
}

// foldRecovered makes the order that puts back what a gateway held. Its revision is higher
// than the gateway's, so that no revision number has two meanings.
func foldRecovered(s *State, e ledger.Entry, b entry.RecoveredBody, o *order.Order) (func(), error) {
	at := order.Position{Revision: b.Revision, Head: b.Head}
	if b.Revision == 0 || b.Head.IsZero() || s.Restored.Has(at) {
		return nil, fmt.Errorf("the recovered policy revision %d is invalid or was already recovered: %w", b.Revision, api.ErrInconsistent)
	}
	o.Revision = b.Revision // the next revision is above both this and the ledger's
	o.Adopted = append([]string{at.Name()}, b.Emergencies...)
	for _, c := range b.Corrections {
		if c.ID == "" {
			return nil, fmt.Errorf("a recovered correction has no ID: %w", api.ErrInconsistent)
		}
		o.Put = append(o.Put, c.Ordered())
	}
	after, setApps := s.foldRecoveredApps(e, &b, o)
	for _, k := range b.Keys {
		if k.ID == "" || s.Keys[k.ID] != nil || s.KeyHashes[k.Hash] != nil {
			return nil, fmt.Errorf("API key %q already exists: %w", k.ID, api.ErrInconsistent)
		}
		o.PutKeys = append(o.PutKeys, after.KeyForOrder(k))
	}
	for _, id := range b.Revoked {
		if k := s.Keys[id]; k == nil || !k.RevokedAt.IsZero() {
			return nil, fmt.Errorf("API key %q is not active: %w", id, api.ErrInconsistent)
		}
	}
	o.PutLists, o.DropKeys = b.Lists, b.Revoked
	replace := make([]func(), len(b.Replaces))
	var err error
	for i, r := range b.Replaces {
		if replace[i], err = s.foldReplaced(e, o, r.By, []string{r.ID}); err != nil {
			return nil, err
		}
	}
	for _, secrets := range b.Rotated {
		rotate, err := s.foldSecrets(e, secrets, o)
		if err != nil {
			return nil, err
		}
		put := &o.PutKeys[len(o.PutKeys)-1]
		*put = after.KeyForOrder(s.KeyHashes[secrets.Rotation.First].WithSecrets(secrets)) // The applications may change too.
		replace = append(replace, rotate)
	}
	return func() {
		for _, end := range replace {
			end()
		}
		setApps()
		s.recover(&b, e)
	}, nil
}

// recover applies what foldRecovered has checked.
func (s *State) recover(b *entry.RecoveredBody, e ledger.Entry) {
	r := &s.Restored
	if r.Taken == nil {
		r.Taken, r.AsOf = map[order.Position]time.Time{}, map[string]time.Time{}
	}
	r.Taken[order.Position{Revision: b.Revision, Head: b.Head}] = b.IssuedAt
	r.Newer = true
	reason := fmt.Sprintf("recovered from %s (policy revision %d), because it was missing from the audit log", api.NameRecoverySource(b.Gateway), b.Revision)
	found := func(i api.Recovered) {
		i.Gateway, i.Revision, i.At = b.Gateway, b.Revision, e.At.UTC()
		r.AsOf[i.Kind+" "+cmp.Or(i.Name, i.ID)] = b.IssuedAt
		r.close(i.ID)
		r.Open = append(r.Open, &i)
	}
	for _, c := range b.Corrections {
		rec := s.Correction(c.ID)
		if rec == nil {
			rec = &Record{Correction: c, CreatedBy: e.Actor}
			s.Insert(rec)
			s.NCorrections = max(s.NCorrections, Number(c.ID, "c-"))
		}
		s.Weight -= rec.weight
		rec.Correction, rec.Gone, rec.weight = c, "", EncodedSize(&c)
		s.Weight += rec.weight
		rec.restored(s, e, "recovered", reason)
		found(api.Recovered{Kind: RecoveredCorrection, ID: c.ID, Says: c.Title()})
	}
	for _, id := range b.Ended {
		if c := s.Correction(id); c != nil {
			r.close(id)
			r.Open = append(r.Open, &api.Recovered{Kind: RecoveredCorrection, ID: id, Says: c.Correction.Title(), Gateway: b.Gateway, Revision: b.Revision, At: e.At.UTC(), Ended: true})
		}
	}
	for _, u := range b.Undone {
		r.Undone = append(slices.DeleteFunc(r.Undone, func(o api.Undone) bool { return o.ID == u.ID }), u)
	}
	for _, l := range b.Lists {
		old, was := s.Lists[l.Name], order.ListRef{}
		says := fmt.Sprintf("list %s (%s)", l.Name, words.Plural(int64(l.Entries), "entry"))
		if old != nil {
			was, says = old.ListRef, fmt.Sprintf("list %s, which changed after the backup (%s now, %d in the backup)", l.Name, words.Plural(int64(l.Entries), "entry"), old.Entries)
			s.Weight -= EncodedSize(old.ListRef)
		}
		s.Lists[l.Name] = &ListRecord{ListRef: l, Body: entry.ListBody{List: l, Action: "recovered", Reason: reason}, Since: e.At.UTC(), By: e.Actor, Entry: e.Seq, Revision: s.Revision}
		s.Weight += EncodedSize(l)
		found(api.Recovered{Kind: RecoveredList, ID: "list:" + l.Name, Says: says, Name: l.Name, Was: was})
	}
	for _, k := range b.Keys {
		s.InsertKey(k, e)
		r.AsOf[RecoveredRevocation+" "+k.ID] = b.IssuedAt
	}
	for _, id := range b.Revoked {
		k := *s.Keys[id]
		k.RevokedAt = e.At.UTC()
		s.storeKey(k)
		s.Weight -= EncodedSize(s.KeyForOrder(k.Key))
		found(api.Recovered{Kind: RecoveredRevocation, ID: id, Says: "API key " + id + " of " + k.Org + " is revoked"})
	}
	for _, id := range b.Emergencies {
		s.Adopted[id] = true
	}
	s.Adopted[order.Position{Revision: b.Revision, Head: b.Head}.Name()] = true
}

// close removes an item from the list for review.
func (r *restoredState) close(id string) {
	r.Open = slices.DeleteFunc(r.Open, func(i *api.Recovered) bool { return i.ID == id })
}

// Unseen returns recovered items that still exist and that no operator has reviewed.
func (s *State) Unseen() (out []*api.Recovered) {
	for _, i := range s.Restored.Open {
		switch i.Kind {
		case RecoveredCorrection:
			if s.Correction(i.ID).EndRecorded() {
				continue
			}
		case RecoveredList:
			if l := s.Lists[i.Name]; l == nil || l.Digest == i.Was.Digest { // gone, or again the version of the backup
				continue
			}
		}
		out = append(out, i)
	}
	return out
}

func foldKeptOn(s *State, e ledger.Entry, b entry.KeptOnBody, _ *order.Order) (func(), error) {
	if !slices.ContainsFunc(s.Restored.Open, func(i *api.Recovered) bool { return i.ID == b.ID }) {
		return nil, fmt.Errorf("%q is not among the items recovered from gateways: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		if r := s.Correction(b.ID); r != nil { // the operator now counts as its author
			r.CreatedBy, r.Ratification = e.Actor, nil
			if b.Ratification != nil {
				r.Ratification = &Ratified{Ratification: *b.Ratification}
			}
			r.History = append(r.History, api.Change{At: e.At.UTC(), By: e.Actor, Action: "adopted", Reason: b.Reason, Entry: e.Seq})
			s.index(r)
		}
		s.Restored.close(b.ID)
	}, nil
}

func foldRestoreDismissed(s *State, _ ledger.Entry, b api.RestoreDismissal, _ *order.Order) (func(), error) {
	if b.RestoredAt.IsZero() || !b.RestoredAt.Equal(s.Restored.Reserved) {
		return nil, fmt.Errorf("the dismissed warning is not about the latest restore: %w", api.ErrInconsistent)
	}
	return func() { s.Restored.Dismissed = true }, nil
}

func foldReserved(s *State, e ledger.Entry, b entry.ReservedBody, _ *order.Order) (func(), error) {
	return func() {
		s.Restored.Reserved, s.Restored.Why = e.At.UTC(), b.Reason
		s.Restored.Newer = false
		s.Restored.Dismissed = false
		s.People.Slack = nil // A lost entry may have ended a link.
		for _, n := range []*int{&s.NCorrections, &s.NKeys, &s.NOperators, &s.NAcknowledged, &s.People.NTokens, &s.People.NSessions} {
			*n = incident.NextFull(*n) - 1
		}
		s.Restored.First = [2]int{s.NCorrections + 1, s.NKeys + 1}
		s.Evidence.Numbers.Reserve(s.Evidence.Count())
		s.Retention.Numbers.Reserve(len(s.Retention.Holds))
		s.Bundles.Numbers.Reserve(paged.Len(&s.Bundles.IDs))
		s.Readiness.Numbers.Reserve(len(s.Readiness.Waivers))
		s.Playbook.Numbers.Reserve(paged.Len(&s.Playbook.List))
		s.Join.TokenNumbers.Reserve(len(s.Join.TokenList))
		s.Join.CredNumbers.Reserve(len(s.Join.CredList))
		s.Authority.ActNumbers.Reserve(s.CountApprovals())
		s.Authority.reviewNumbers.Reserve(len(s.Authority.Reviewed))
		s.Concern.Numbers.Reserve(len(s.Concern.List))
		s.Drills.Numbers.Reserve(len(s.Drills.All()))
		s.CaseNumbers.Reserve(len(s.CaseList))
		s.Leaks.Numbers.Reserve(len(s.Leaks.All))
		s.Actuators.Suspend()
		s.Incident.Used = true
		s.Book().Reserve()
		s.Decision.All.Reserve()
		s.LegalOrders.Reserve()
		s.Filings.Reserve()
		s.Evaluations.Reserve()
		s.Notices.Restored(e.Seq)
		s.Restorations.Restored(e.Seq)
	}, nil
}

// Recovered returns a recovered item that was not reviewed yet.
func (s *State) Recovered(id string) (*api.Recovered, error) {
	items := s.Unseen()
	if i := slices.IndexFunc(items, func(i *api.Recovered) bool { return i.ID == id }); i >= 0 {
		return items[i], nil
	}
	p := api.NewProblem("not_recovered", strconv.Quote(api.Short(id))+" is not a recovered item that needs a decision. Either it was not recovered from a gateway after a backup was restored, or someone has already kept or dropped it.")
	for _, i := range items[:min(len(items), 20)] {
		p.Allowed = append(p.Allowed, i.ID)
	}
	return nil, p
}

func foldReinstated(s *State, e ledger.Entry, b entry.ReinstatedBody, o *order.Order) (func(), error) {
	k := s.Keys[b.ID]
	if _, err := s.Recovered(b.ID); err != nil || k == nil || k.RevokedAt.IsZero() {
		return nil, api.ErrInconsistent
	}
	o.PutKeys = []order.Key{s.KeyForOrder(k.Key)}
	return func() {
		reinstated := *k
		reinstated.RevokedAt = time.Time{}
		s.storeKey(reinstated)
		s.Weight += EncodedSize(s.KeyForOrder(k.Key))
		s.Restored.close(b.ID)
	}, nil
}
