package sysprompt

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"andon/internal/lib/slicesx"
	"andon/order"
)

const (
	maxVariants     = 48       // of one source
	maxPins         = 16       // of one source
	maxVariantBytes = 64 << 20 // of all sources together
	variantOverhead = 256      // bytes
	lineOverhead    = 64       // bytes
)

// variant is one system prompt that a source has sent. It is only in memory, and requests use only last.
type variant struct {
	id     uint64 // its key in Detector.known
	hash   order.PromptHash
	lines  []order.PromptLine
	sorted []order.PromptHash // of the lines
	words  []byte             // see order.PromptSample
	size   int
	first  time.Time
	last   atomic.Int64 // Unix nanoseconds

	repeats  int              // how often it was sampled again
	kind     order.PromptHash // the same for variants that differ only in varying lines
	constant int              // how many lines make up kind
}

// noteUse runs on the request path. It writes at most once in a millisecond, because all cores share the value.
func (v *variant) noteUse(now time.Time) {
	if at := now.UnixNano(); at-v.last.Load() > int64(time.Millisecond) {
		v.last.Store(at)
	}
}

func (v *variant) seen() order.SeenPeriod {
	return order.SeenPeriod{First: v.first.UTC(), Last: time.Unix(0, v.last.Load()).UTC()}
}

// isBetterExample reports whether v is more like an edit's prompt than another is, or else whether it is newer.
func (v *variant) isBetterExample(edit order.PromptEdit, other *variant) bool {
	return cmp.Or(edit.CountKept(v.sorted)-edit.CountKept(other.sorted), cmp.Compare(v.last.Load(), other.last.Load())) > 0
}

// variants has the recent prompts of one source. If the prompt has varying parts, they soon displace each other, so
// those that a rollback needs are pinned.
type variants struct {
	list []*variant
	size int
	used time.Time
	pins []pin // the least recently used first
}

// pin keeps the latest prompt that has an edit.
type pin struct {
	edit    order.PromptEdit
	variant *variant
}

// findWithEdit returns the prompts that have an edit, the best example first, and pins that one. It leaves out a prompt
// that only happens to have the same lines: one that is unlike the edited prompt, and was not seen without the edit.
func (vs *variants) findWithEdit(edit order.PromptEdit) []*variant {
	found := slicesx.Filter(vs.list, func(v *variant) bool { return edit.IsIn(v.sorted) })
	if len(found) == 0 {
		return nil
	}
	mostKept := 0
	for _, v := range vs.list {
		mostKept = max(mostKept, edit.CountKept(v.sorted))
	}
	found = slices.DeleteFunc(found, func(v *variant) bool {
		isCounterpart := func(other *variant) bool {
			return !edit.IsIn(other.sorted) && edit.SharesMostLines(v.sorted, other.sorted)
		}
		return mostKept > 0 && 2*edit.CountKept(v.sorted) <= mostKept && !slices.ContainsFunc(vs.list, isCounterpart)
	})
	for i, v := range found {
		if v.isBetterExample(edit, found[0]) {
			found[0], found[i] = v, found[0]
		}
	}
	if len(found) > 0 {
		vs.pins = slices.DeleteFunc(vs.pins, func(p pin) bool { return p.edit.IsSame(edit) })
		vs.pins = slices.Delete(vs.pins, 0, max(0, len(vs.pins)+1-maxPins))
		vs.pins = append(vs.pins, pin{edit, found[0]})
	}
	return found
}

// rememberLocked returns the variant of a sample, and adds it if it is new.
func (d *Detector) rememberLocked(vs *variants, s sample) *variant {
	id := d.hashSource(s.Source) ^ uint64(s.prompt)
	v, isKnown := d.known.Load(id)
	if isKnown {
		v.noteUse(s.at)
		v.repeats++
		return v
	}
	v = &variant{id: id, hash: s.prompt, lines: d.hasher.splitParts(s.parts), first: s.at, size: variantOverhead}
	v.noteUse(s.at)
	v.words = d.hasher.sketchWords(v.lines)
	for i, line := range v.lines {
		v.sorted = append(v.sorted, line.Hash)
		v.size += lineOverhead
		if !d.keepsTexts {
			v.lines[i] = order.PromptLine{Hash: line.Hash, Literal: line.Literal}
		}
	}
	for _, part := range s.parts {
		if part.tool == "" && d.keepsTexts {
			v.size += len(part.json)
		}
	}
	slices.Sort(v.sorted)
	if len(vs.list) == maxVariants {
		d.thinLocked(vs)
	}
	vs.list = append(vs.list, v)
	vs.size += v.size
	d.variantBytes += v.size
	d.known.Store(id, v)
	return v
}

func (d *Detector) forgetLocked(vs *variants, v *variant) {
	vs.list = slices.DeleteFunc(vs.list, func(other *variant) bool { return other == v })
	vs.pins = slices.DeleteFunc(vs.pins, func(p pin) bool { return p.variant == v })
	vs.size -= v.size
	d.variantBytes -= v.size
	d.known.Delete(v.id)
}

// trimVariantsLocked takes memory from the source that uses the most, so that a flood of prompts displaces itself.
func (d *Detector) trimVariantsLocked() {
	for d.variantBytes > maxVariantBytes {
		largest := &variants{}
		for _, vs := range d.sources {
			if vs.size > largest.size {
				largest = vs
			}
		}
		d.thinLocked(largest)
	}
}
