package counts

import (
	"cmp"
	"crypto/rand"
	"maps"
	"slices"
	"strconv"
	"time"
)

// Size limits of a book.
const (
	maxWeight  = 3_000_000 // about 300,000 buckets; a reply with all of them still fits into a message
	maxHolders = 1 << 14
	maxMerged  = 1 << 18
)

const (
	mergeAfter = 10 * time.Minute   // by then, a gateway that only restarts has taken its counts back
	modelKept  = 7 * 24 * time.Hour // after a model was last known to exist
)

// Book has the counts that gateways have saved. It is not safe for concurrent use.
type Book struct {
	id       string // new for each process, whose predecessor may not have stored the last changes
	holders  map[string]*holder
	weight   int
	capacity int
	shared

	sessions         map[uint64]Session
	unstoredSessions map[uint64]bool

	sharedChanged bool
	restructured  bool // something was deleted or merged, which appended lines cannot express
}

// shared is the part of a book that belongs to no gateway.
type shared struct {
	Merged map[string]time.Time `json:"merged,omitempty"` // by gateway: when it was last seen
	Models map[string]Model     `json:"models,omitempty"` // by target
	Lost   []Loss               `json:"lost,omitempty"`   // losses that no gateway can make up for
}

type holder struct {
	status
	records map[[16]byte]Record

	requested time.Time // when the gateway last sent a request
	amended   int       // how often other gateways have added to its records
	changed   bool      // since it was last stored
	unstored  map[[16]byte]bool
}

// status is what is known about the process behind a holder.
type status struct {
	Boot     string    `json:"boot,omitempty"`
	Seen     time.Time `json:"seen,omitzero"`
	Running  bool      `json:"running,omitzero"`
	Final    bool      `json:"final,omitzero"`
	Released bool      `json:"released,omitzero"`

	Risk      Cause     `json:"risk,omitempty"`      // why counts are lost if the gateway does not come back
	RiskBoot  string    `json:"risk_boot,omitempty"` // the process that does not save its counts
	RiskSince time.Time `json:"risk_since,omitzero"` // when that process was first seen
	Witnessed bool      `json:"witnessed,omitzero"`  // another gateway has saved its counts since it was last seen

	// Inherited is the loss of the previous process, while it is not known whether RiskBoot has read its disk.
	Inherited Loss `json:"inherited,omitzero"`
}

// NewBook returns an empty book.
func NewBook() *Book {
	return &Book{id: rand.Text(), holders: map[string]*holder{}, capacity: maxWeight,
		sessions: map[uint64]Session{}, unstoredSessions: map[uint64]bool{},
		Merged: map[string]time.Time{}, Models: map[string]Model{}}
}

// findHolder returns the holder of a name, and creates it if needed. It returns nil if the book has too many.
func (b *Book) findHolder(name string) *holder {
	h := b.holders[name]
	if h == nil && (len(b.holders) < maxHolders || name == Departed) {
		h = &holder{records: map[[16]byte]Record{}, unstored: map[[16]byte]bool{}, changed: true}
		b.holders[name] = h
	}
	return h
}

// put replaces a holder's record, and reports whether the book had room for it.
func (b *Book) put(h *holder, r Record) bool {
	old, had := h.records[r.Bucket]
	growth := 0
	if had {
		growth -= old.weight()
	}
	if r.Total() > 0 {
		growth += r.weight()
	}
	if growth > 0 && b.weight+growth > b.capacity {
		return false
	}
	b.weight += growth
	r.Rule = cmp.Or(r.Rule, old.Rule)
	if r.Total() > 0 {
		h.records[r.Bucket] = r
	} else {
		delete(h.records, r.Bucket)
	}
	h.unstored[r.Bucket] = true
	h.changed = true
	return true
}

// Apply takes a gateway's request, and returns the reply. retries is order.Lease.Retries.
func (b *Book) Apply(r *Request, now time.Time, retries map[string]uint64) *Reply {
	reply := &Reply{Epoch: b.id}
	if h := b.findHolder(r.Gateway); h == nil {
		b.addLoss(Loss{Cause: CauseFull, At: now})
	} else {
		b.noteRequest(h, r, now)
		for _, record := range r.Own {
			if !b.put(h, record.shift(0, now.UnixMilli())) {
				b.addLoss(Loss{Cause: CauseFull, At: now})
			}
		}
		reply.Epoch += "/" + strconv.Itoa(h.amended)
	}
	for _, heard := range r.Heard {
		b.addHeard(heard, now)
	}
	for _, m := range r.Models {
		b.addModel(m, now)
	}
	for _, s := range r.Sessions {
		s.Began, s.Last = min(s.Began, 0), min(s.Last, 0)
		b.putSession(s.shift(now.UnixMilli()))
	}
	if r.Starting {
		reply.Sessions = b.listSessions(now.UnixMilli())
	}
	if r.Load {
		reply.Holders = b.listHolders(r.Gateway, r.Except, now.UnixMilli())
		reply.Merged = slices.Collect(maps.Keys(b.Merged))
	}
	if r.Load || r.LoadModels {
		reply.Models = b.listModels(retries)
	}
	return reply
}

// addHeard raises the records of a silent gateway to what another one has last heard from it. That covers the last
// moment of a gateway that was killed.
func (b *Book) addHeard(heard Holder, now time.Time) {
	if _, merged := b.Merged[heard.Name]; merged {
		return
	}
	h := b.findHolder(heard.Name)
	if h == nil {
		b.addLoss(Loss{Cause: CauseFull, At: now})
		return
	}
	if h.Final {
		return
	}
	if h.Risk == CauseUnsaved && !h.Witnessed {
		h.Witnessed, h.changed = true, true
	}
	for _, record := range heard.Records {
		saved := h.records[record.Bucket].shift(now.UnixMilli(), 0)
		record = record.shift(0, now.UnixMilli())
		more := record.Total() - saved.Total()
		if more <= 0 || len(record.Parts) == 0 {
			continue
		}
		record.Parts = []Part{{more, record.Parts[len(record.Parts)-1].Until}}
		record.Values = nil
		h.amended++
		if !b.put(h, saved.add(record)) {
			b.addLoss(Loss{Cause: CauseFull, At: now})
		}
	}
}

// listHolders returns the counts that a gateway asks for. Several gateways can have seen the same distinct value, so
// all values are listed once under Departed, unless a gateway that is heard directly counts them.
func (b *Book) listHolders(asker string, except []string, now int64) []Holder {
	var list []Holder
	excepted := map[string]bool{}
	for _, name := range except {
		excepted[name] = true
	}
	departed := map[[16]byte]Record{}
	for name, h := range b.holders {
		if excepted[name] {
			continue
		}
		out := Holder{Name: name, Final: h.Final}
		for bucket, r := range h.records {
			r = r.shift(now, -now)
			if name == Departed {
				departed[bucket] = departed[bucket].add(r)
				continue
			}
			if len(r.Values) > 0 && name != asker {
				departed[bucket] = departed[bucket].add(Record{Bucket: bucket, Window: r.Window, Values: r.Values})
				r.Values = nil
			}
			out.Records = append(out.Records, r)
		}
		if name != Departed && (len(out.Records) > 0 || out.Final) {
			list = append(list, out)
		}
	}
	sum := Holder{Name: Departed}
	for _, r := range departed {
		sum.Records = append(sum.Records, b.dropValuesOf(except, r, now))
	}
	if len(sum.Records) > 0 {
		list = append(list, sum)
	}
	return list
}

// dropValuesOf removes the distinct values from a record that some gateways count themselves.
func (b *Book) dropValuesOf(names []string, r Record, now int64) Record {
	if len(r.Values) == 0 {
		return r
	}
	counted := map[uint64]bool{}
	for _, name := range names {
		if h := b.holders[name]; h != nil {
			for _, v := range h.records[r.Bucket].Values {
				counted[v.Hash] = counted[v.Hash] || v.Until > now
			}
		}
	}
	r.Values = slices.DeleteFunc(r.Values, func(v Value) bool { return counted[v.Hash] })
	return r
}

func (b *Book) addModel(m Model, now time.Time) {
	old, known := b.Models[m.Target]
	if !known && len(b.Models) >= 8*MaxModels {
		return
	}
	m.Answered = max(min(m.Answered, now.Unix()), old.Answered)
	m.Withdrawn = min(m.Withdrawn, now.Unix())
	if m.Withdrawn == 0 || m.Withdrawn < old.Withdrawn {
		m.Withdrawn, m.Since, m.Retry = old.Withdrawn, old.Since, old.Retry
	}
	if m != old {
		b.Models[m.Target] = m
		b.sharedChanged = true
	}
}

// listModels returns what is known about models. A model that an operator has retried since its withdrawal is only
// known to have existed.
func (b *Book) listModels(retries map[string]uint64) []Model {
	var list []Model
	for _, m := range b.Models {
		if m.Retry != retries[m.Name] {
			m = Model{Target: m.Target, Name: m.Name, Answered: max(m.Answered, m.Withdrawn)}
		}
		list = append(list, m)
	}
	return list
}

// ListRules returns the names of the corrections under which something is counted.
func (b *Book) ListRules() map[string]bool {
	rules := map[string]bool{}
	for _, h := range b.holders {
		for _, r := range h.records {
			rules[r.Rule] = true
		}
	}
	delete(rules, "")
	return rules
}

// Tidy deletes what has expired or belongs to an ended correction, and merges the gateways that cannot come back
// with their counts.
func (b *Book) Tidy(now time.Time, ended map[string]bool) {
	for name, h := range b.holders {
		b.expireRecords(h, now.UnixMilli(), ended)
		idle := !h.Running && now.Sub(h.Seen) > mergeAfter
		switch {
		case idle && h.Released && len(b.Merged) < maxMerged:
			b.merge(name, h)
		case idle && len(h.records) == 0 && (h.Risk == "" || now.Sub(h.Seen) > MaxWindow):
			delete(b.holders, name)
			b.restructured = true
		}
	}
	before := len(b.Merged) + len(b.Models) + len(b.Lost)
	maps.DeleteFunc(b.Merged, func(_ string, seen time.Time) bool { return now.Sub(seen) > MaxWindow })
	maps.DeleteFunc(b.Models, func(_ string, m Model) bool { return now.Sub(time.Unix(max(m.Answered, m.Withdrawn), 0)) > modelKept })
	b.Lost = slices.DeleteFunc(b.Lost, func(l Loss) bool { return now.Sub(l.At) > MaxWindow })
	if len(b.Merged)+len(b.Models)+len(b.Lost) != before {
		b.restructured = true
	}
}

func (b *Book) expireRecords(h *holder, now int64, ended map[string]bool) {
	for bucket, r := range h.records {
		left := r.shift(now, 0)
		b.weight -= r.weight()
		if left.Total() == 0 || ended[r.Rule] {
			delete(h.records, bucket)
			b.restructured = true
			continue
		}
		h.records[bucket] = left
		b.weight += left.weight()
		if len(left.Values) < len(r.Values) {
			b.restructured = true
		}
	}
}

// merge adds a holder's counts to those of Departed, so that the book does not grow with every replaced pod.
func (b *Book) merge(name string, h *holder) {
	delete(b.holders, name)
	b.Merged[name] = h.Seen
	b.restructured = true
	for bucket, r := range h.records {
		departed := b.findHolder(Departed)
		if h.Seen.After(departed.Seen) {
			departed.Seen = h.Seen
		}
		b.weight -= r.weight()
		b.put(departed, departed.records[bucket].add(r)) // The sum weighs no more than its two records did.
	}
}

// IsEmpty reports whether the book has no counts, sessions or models.
func (b *Book) IsEmpty() bool { return b.weight == 0 && len(b.Models)+len(b.sessions) == 0 }
