package signallog

import (
	"maps"
	"slices"
	"time"

	"andon/internal/lib/timex"
	"andon/order"
	"andon/signaltype"
)

// summary is what a file holds. It is computed from the file alone, but for Folded and Erased, which save work.
type summary struct {
	Size    int64             `json:"size"` // bytes up to the end of the last commit line
	Last    uint64            `json:"last"` // number of its last record; 0: it has none
	From    time.Time         `json:"from"` // earliest and latest arrival
	To      time.Time         `json:"to"`
	Sources map[string]*Tally `json:"sources,omitempty"` // by type, a line break, and source
	Batches []batchID         `json:"batches,omitempty"` // the last one of each start of a gateway
	Gaps    []Gap             `json:"gaps,omitempty"`
	Folded  bool              `json:"folded,omitzero"` // its traffic.calls are by minute, without users
	Erased  time.Time         `json:"erased,omitzero"` // of the last erasure of a user that it was checked for
}

// Senders choose types and sources, so a summary has room for only so many. More are counted under
// the type and source Others.
const (
	maxSources = 512
	maxGaps    = 1024
	Others     = "(others)"
)

// Tally is what came of one type from one source.
type Tally struct {
	Type    string    `json:"type"`
	Source  string    `json:"source"`
	Gateway bool      `json:"gateway,omitzero"` // gateways sent it
	Marked  bool      `json:"marked,omitzero"`  // only some operators may see one of them
	Signals int64     `json:"signals"`
	Count   int64     `json:"count"` // the sum of their counts
	LastAt  time.Time `json:"last_at"`
	MinLate int64     `json:"min_late_ms"` // milliseconds from observation to arrival; negative: dated ahead
	MaxLate int64     `json:"max_late_ms"`
}

// Add adds another tally to t.
func (t *Tally) Add(o *Tally) {
	if t.Signals == 0 {
		t.MinLate, t.MaxLate = o.MinLate, o.MaxLate
	} else if o.Signals > 0 {
		t.MinLate, t.MaxLate = min(t.MinLate, o.MinLate), max(t.MaxLate, o.MaxLate)
	}
	t.Gateway, t.Marked = t.Gateway || o.Gateway, t.Marked || o.Marked
	t.Signals, t.Count, t.LastAt = t.Signals+o.Signals, signaltype.Sum(t.Count, o.Count), timex.Later(t.LastAt, o.LastAt)
}

// Gap is a time for which signals are missing.
type Gap struct {
	Gateway string    `json:"gateway,omitempty"` // "": any
	Type    string    `json:"type,omitempty"`    // "": any
	Cause   string    `json:"cause"`             // order.GapOverload and the following
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
	Lost    int64     `json:"lost,omitzero"`    // signals that are not counted; with order.GapKilled and order.GapDamaged the number is unknown
	Unnamed int64     `json:"unnamed,omitzero"` // signals that are counted without org, user, key and session
}

// damageAt is the gap for a line that cannot be read, between two appends.
func damageAt(from, to time.Time) Gap {
	return Gap{Cause: order.GapDamaged, From: earlier(from, to), To: to}
}

// add counts an append.
func (s *summary) add(records []Record, c *commit) {
	s.From, s.To = earlier(s.From, c.At), timex.Later(s.To, c.At)
	var t *Tally
	for i := range records {
		r := &records[i]
		s.Last, s.From = r.N, earlier(s.From, r.At)
		if t == nil || t.Type != r.Type || t.Source != r.Source {
			t = s.tally(r.Type, r.Source)
		}
		if r.isCopy() || r.IsCaseCopy() { // It is not counted, but its empty tally lets a search by type find this file.
			continue
		}
		late := r.At.Sub(r.ObservedAt).Milliseconds()
		one := Tally{Gateway: r.Gateway() != "", Marked: r.Marking != nil && r.Marking.Need != nil, Signals: 1, Count: r.Count, LastAt: r.At, MinLate: late, MaxLate: late}
		if r.Repeats != "" { // it has the time of the first observation
			one.Signals, one.Count = 0, 1
		}
		t.Add(&one)
	}
	if b := c.Batch; b != nil {
		s.Batches = append(slices.DeleteFunc(s.Batches, b.sameStart), *b)
	}
	for _, g := range c.Gaps {
		s.Gaps = addGap(s.Gaps, g)
	}
}

func (s *summary) tally(kind, source string) *Tally {
	if s.Sources == nil {
		s.Sources = map[string]*Tally{}
	}
	if s.Sources[kind+"\n"+source] == nil && len(s.Sources) >= maxSources {
		kind, source = Others, Others
	}
	key := kind + "\n" + source
	if s.Sources[key] == nil {
		s.Sources[key] = &Tally{Type: kind, Source: source}
	}
	return s.Sources[key]
}

// sorted returns the tallies, ordered by type and source.
func (s *summary) sorted() (out []Tally) {
	for _, key := range slices.Sorted(maps.Keys(s.Sources)) {
		out = append(out, *s.Sources[key])
	}
	return out
}

// has reports whether the file can hold records of the types that a filter selects.
func (s *summary) has(f *Filter) bool {
	for _, t := range s.Sources {
		if t.Type == Others || (f.Except == "" || t.Type != f.Except) && (len(f.Types) == 0 || slices.Contains(f.Types, t.Type)) {
			return true
		}
	}
	return false
}

// addGap adds g, or widens a gap of the same kind that is at most a minute away. If the list is
// full, its last gap takes g in, and is then of any gateway and type.
func addGap(gaps []Gap, g Gap) []Gap {
	i := slices.IndexFunc(gaps, func(o Gap) bool {
		return o.Gateway == g.Gateway && o.Type == g.Type && o.Cause == g.Cause && g.From.Sub(o.To) <= time.Minute && o.From.Sub(g.To) <= time.Minute
	})
	if i < 0 && len(gaps) < maxGaps {
		return append(gaps, g)
	}
	if i < 0 {
		i = len(gaps) - 1
		gaps[i].Gateway, gaps[i].Type = "", ""
	}
	o := &gaps[i]
	o.From, o.To, o.Lost, o.Unnamed = earlier(o.From, g.From), timex.Later(o.To, g.To), signaltype.Sum(o.Lost, g.Lost), signaltype.Sum(o.Unnamed, g.Unnamed)
	return gaps
}

// earlier returns the earlier of two times; b if a is zero.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}
