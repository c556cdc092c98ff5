package wire

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"strconv"

	"andon/correction"
)

var errOtherBody = errors.New("cannot rewrite the request, because its parsed fields belong to a different body")

// rewriting is one run of Rewrite. All changes are collected first, then sorted, then applied.
type rewriting struct {
	body []byte
	e    *Envelope
	c    *Change

	list []splicing

	lacks  [6]bool         // members to add: output limit, temperature, store, parallel calls, usage, budget
	budget string          // budget of reasoning tokens to add, as JSON text
	gone   []bool          // which of e.parts are removed
	there  map[toolKey]int // how many tools stay, by key, if some are removed
	topOut int             // number of members removed from the outermost object
	out    []int32         // for each of e.parts, how many of its own parts are removed; nil: none
}

// splicing is a change at one place.
type splicing struct {
	at   Region
	kind splicingKind
	n    int64
	f    float64
	text string
}

type splicingKind uint8

const (
	putText     splicingKind = iota // text unchanged
	putString                       // text as a JSON string
	putInt                          // n
	putFloat                        // f
	putMissing                      // the members that the body does not have
	cutFirst                        // remove, together with the comma after it, as nothing before it stays
	cutFollower                     // remove, together with the comma before it
)

func (w *rewriting) add(s splicing) { w.list = append(w.list, s) }

// values collects the changes of values: the model and the numbers.
func (w *rewriting) values() {
	e, c := w.e, w.c
	if c.Model != "" {
		if e.ModelAt.End > 0 && e.Form {
			w.add(splicing{at: e.ModelAt, text: c.Model})
		} else if e.ModelAt.End > 0 {
			w.add(splicing{at: e.ModelAt, kind: putString, text: c.Model})
		}
		for _, at := range e.ModelToo {
			w.add(splicing{at: at, kind: putString, text: resource(c.Model)})
		}
	}
	if c.OutputTokens > 0 {
		for _, at := range e.MaxAt {
			if v := w.number(at); v > c.OutputTokens || v <= 0 && e.Boundless {
				w.add(splicing{at: at, kind: putInt, n: c.OutputTokens})
			}
		}
		if w.old() && e.oldNull.End > 0 {
			w.add(splicing{at: e.oldNull, kind: putInt, n: c.OutputTokens})
		} else if e.MaxNull.End > 0 && !w.old() {
			w.add(splicing{at: e.MaxNull, kind: putInt, n: c.OutputTokens})
		}
	}
	if c.Choices > 0 {
		for _, at := range e.ChoicesAt {
			if w.number(at) > c.Choices {
				w.add(splicing{at: at, kind: putInt, n: c.Choices})
			}
		}
	}
	if at := e.TempAt; c.Temperature >= 0 && at.End > 0 && (e.Temperature > c.Temperature || e.Temperature < 0 && c.Temperature < 1) {
		w.add(splicing{at: at, kind: putFloat, f: c.Temperature})
	}
}

// old reports whether the output limit goes into max_tokens.
func (w *rewriting) old() bool { return w.c.OldBound && w.e.Unbounded }

// number parses a number that Read has read.
func (w *rewriting) number(at Region) int64 {
	if at.Start < 0 || at.End > len(w.body) || at.Start > at.End {
		return math.MinInt64
	}
	return parseWhole(w.body[at.Start:at.End])
}

// stored collects the changes that forbid the provider to store the answer, and that make it
// report its usage.
func (w *rewriting) stored() {
	if f := &w.e.Store; f.Set() && f.Key == "" && w.strips(correction.StoredConversations) {
		w.add(splicing{at: f.At, text: f.Text})
	}
	if f := &w.e.Tally; f.Set() && f.Key == "" && w.c.Tally {
		w.add(splicing{at: f.At, text: f.Text})
	}
}

func (w *rewriting) strips(f correction.Features) bool { return w.c.Strip&w.e.Features&f != 0 }

// cuts collects what is removed.
func (w *rewriting) cuts() error {
	e := w.e
	if err := w.marks(); err != nil {
		return err
	}
	if err := w.follow(); err != nil {
		return err
	}
	parts := e.parts
	if f := &e.Parallel; f.Set() && f.Key == "" && w.strips(correction.ParallelToolCalls) {
		w.add(splicing{at: f.At, text: f.Text}) // ignored if the member that contains it is removed
	}
	for i, gone := range w.gone {
		if !gone || parts[i].kind == aPlace {
			continue
		}
		if w.out == nil {
			w.out = make([]int32, len(parts))
		}
		p := &parts[i]
		before := int32(0)
		switch {
		case p.up >= 0:
			before = w.out[p.up]
			w.out[p.up]++
		case p.kind != aBudget || p.tags != 0:
			before = int32(w.topOut)
			w.topOut++
		}
		s := splicing{at: p.at, kind: cutFirst}
		if p.index > before {
			s.kind = cutFollower
		}
		w.add(s)
	}
	return nil
}

// insertion determines the members to add.
func (w *rewriting) insertion() {
	e, c := w.e, w.c
	w.lacks = [...]bool{
		c.OutputTokens > 0 && (w.old() && e.oldNull.End == 0 || !w.old() && e.InsertKey != ""),
		c.Temperature >= 0 && c.Temperature < 1 && e.TempKey != "",
		e.Store.Key != "" && w.strips(correction.StoredConversations),
		e.Parallel.Key != "" && w.strips(correction.ParallelToolCalls) && e.several(w.gone),
		e.Tally.Key != "" && c.Tally,
		w.budget != "" && e.quiet.at.End == 0,
	}
	if at := e.rival; w.lacks[1] && at.End > 0 { // replace it by the temperature
		w.lacks[1] = false
		w.add(splicing{at: at, kind: putFloat, text: e.TempKey, f: c.Temperature})
	}
	if w.lacks != [6]bool{} {
		w.add(splicing{at: e.Into.At, kind: putMissing})
	}
}

// appendMembers appends the members that the body does not have.
func (w *rewriting) appendMembers(dst []byte) []byte {
	e, begin := w.e, len(dst)
	for i, lacks := range w.lacks {
		if !lacks {
			continue
		}
		if len(dst) > begin {
			dst = append(dst, ',')
		}
		switch i {
		case 0:
			key := e.InsertKey
			if w.old() {
				key = `"max_tokens":`
			}
			dst = strconv.AppendInt(append(dst, key...), w.c.OutputTokens, 10)
		case 1:
			dst = appendFloat(append(dst, e.TempKey...), w.c.Temperature)
		case 2:
			dst = append(append(dst, e.Store.Key...), e.Store.Text...)
		case 3:
			dst = append(append(dst, e.Parallel.Key...), e.Parallel.Text...)
		case 4:
			dst = append(append(dst, e.Tally.Key...), e.Tally.Text...)
		case 5:
			dst = append(dst, w.budget...)
		}
	}
	return dst
}

// appendMissing appends the text for putMissing.
func (w *rewriting) appendMissing(dst []byte) []byte {
	to := &w.e.Into
	object := to.Key != "" || to.At.End > to.At.Start
	dst = append(dst, to.Key...)
	if object {
		dst = append(dst, '{')
	}
	dst = w.appendMembers(dst)
	if object {
		dst = append(dst, '}')
	}
	count := to.Count
	if to.Top {
		count -= w.topOut
	} else if to.Part > 0 && w.out != nil {
		count -= int(w.out[to.Part-1])
	}
	if count > 0 && to.At.End == to.At.Start {
		dst = append(dst, ',')
	}
	return dst
}

func appendFloat(dst []byte, f float64) []byte { return strconv.AppendFloat(dst, f, 'f', -1, 64) }

// splice appends the body with all collected changes.
func (w *rewriting) splice(dst []byte) ([]byte, error) {
	slices.SortFunc(w.list, func(a, b splicing) int {
		return cmp.Or(a.at.Start-b.at.Start, a.at.End-b.at.End) // an insertion before a removal at the same place
	})
	begin, at := len(dst), 0
	for _, s := range w.list {
		if s.at.Start < 0 || s.at.End < s.at.Start || s.at.End > len(w.body) {
			return dst[:begin], errOtherBody
		}
		if s.at.Start < at {
			continue // inside a removed part
		}
		from, to := s.at.Start, s.at.End
		switch s.kind {
		case cutFirst:
			to = after(w.body, to)
		case cutFollower:
			from = before(w.body, from)
		}
		dst = append(dst, w.body[at:max(at, from)]...)
		at = to
		switch s.kind {
		case putText:
			dst = append(dst, s.text...)
		case putString:
			dst = AppendString(dst, s.text)
		case putInt:
			dst = strconv.AppendInt(dst, s.n, 10)
		case putFloat:
			dst = appendFloat(append(dst, s.text...), s.f)
		case putMissing:
			dst = w.appendMissing(dst)
		}
	}
	return append(dst, w.body[at:]...), nil
}

// after returns the offset after the comma that follows at, or at if there is none.
func after(body []byte, at int) int {
	for i := at; i < len(body); i++ {
		switch body[i] {
		case ' ', '\t', '\n', '\r':
			continue
		case ',':
			return i + 1
		}
		break
	}
	return at
}

// before returns the offset of the comma that precedes at, or at if there is none.
func before(body []byte, at int) int {
	for i := at - 1; i >= 0; i-- {
		switch body[i] {
		case ' ', '\t', '\n', '\r':
			continue
		case ',':
			return i
		}
		break
	}
	return at
}
