package sysprompt

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
	"strconv"
	"time"

	"andon/order"
)

// A hash joins the baseline when it is in joinAt of the last window samples, and leaves when it is in at most leaveAt.
// The gap between the two keeps a gradual rollout from being reported many times.
const (
	window    = 32
	joinAt    = 30
	leaveAt   = 2
	stableFor = 8 // samples after which a changed baseline is reported
)

// reportedKept is how many unchanged lines a report names.
const reportedKept = 16

// baseline tracks which lines and tools nearly all requests of one source have.
type baseline struct {
	items           map[uint64]*item
	samples, stable int
	used            time.Time
	variants        variants
}

// item is a line of a system prompt, or a tool definition.
type item struct {
	tool           string
	first, last    int64  // when it was sampled, in Unix milliseconds
	seen           uint32 // one bit for each sample of the window
	count          int    // how many samples have had it
	member, before bool   // whether it is in the baseline, and whether it was at the last report
}

// addSample takes the hashes of a sample, with the names of those that are tools. It returns a change, or nil.
func (b *baseline) addSample(hashes map[uint64]string, now time.Time) *order.PromptChange {
	b.samples, b.stable, b.used = b.samples+1, b.stable+1, now
	for hash, tool := range hashes {
		if b.items[hash] == nil {
			b.items[hash] = &item{tool: tool, first: now.UnixMilli()}
		}
	}
	for hash, it := range b.items {
		it.seen <<= 1
		if _, ok := hashes[hash]; ok {
			it.seen, it.last = it.seen|1, now.UnixMilli()
			it.count++
		}
		if n := bits.OnesCount32(it.seen); !it.member && n >= joinAt || it.member && n <= leaveAt {
			it.member, b.stable = !it.member, 0
		}
		if b.samples <= window { // The first baseline is not a change.
			it.before = it.member
		}
		if it.seen == 0 && !it.before {
			delete(b.items, hash)
		}
	}
	if b.stable == 0 && b.samples > window {
		b.noteEarlyReplacements()
	}
	if b.stable != stableFor {
		return nil
	}
	return b.takeChange()
}

// noteEarlyReplacements completes a change that began before the first baseline had formed. Items that every sample had
// until then count as removed. Otherwise a replaced line would look like an added one, and a rollback would delete it.
func (b *baseline) noteEarlyReplacements() {
	const sinceChange = 1<<joinAt - 1
	for _, it := range b.items {
		if it.count == b.samples-joinAt && it.seen&sinceChange == 0 {
			it.before = true
		}
	}
}

// takeChange returns how the baseline differs from the one of the last report; nil if it does not.
func (b *baseline) takeChange() *order.PromptChange {
	c := &order.PromptChange{Tools: map[string]string{}}
	var digest uint64
	var appeared, vanished int64
	for hash, it := range b.items {
		if it.member && it.before && it.tool == "" {
			c.Edit.Kept = append(c.Edit.Kept, order.PromptHash(hash))
		}
		if it.member == it.before {
			continue
		}
		how, lines := "added", &c.Edit.Added
		if it.before = it.member; it.member {
			digest, appeared = digest+hash, max(appeared, it.first)
		} else {
			how, lines = "removed", &c.Edit.Removed
			digest, vanished = digest-hash, max(vanished, it.last)
			it.first = b.used.UnixMilli() // It may return before it is deleted.
		}
		switch {
		case it.tool == "":
			*lines = append(*lines, order.PromptHash(hash))
		case cmp.Or(c.Tools[it.tool], how) != how:
			c.Tools[it.tool] = "changed"
		default:
			c.Tools[it.tool] = how
		}
	}
	c.Added = len(c.Edit.Added)
	c.Removed = len(c.Edit.Removed)
	if c.Added+c.Removed+len(c.Tools) == 0 {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(c.Tools))[min(len(c.Tools), order.MaxChangedTools):] {
		delete(c.Tools, name)
		c.MoreTools++
	}
	c.At, c.Digest = time.UnixMilli(cmp.Or(appeared, vanished)).UTC(), strconv.FormatUint(digest, 16)
	c.Edit.Added = keepLowest(c.Edit.Added, order.MaxEditedLines)
	c.Edit.Removed = keepLowest(c.Edit.Removed, order.MaxEditedLines)
	c.Edit.Kept = keepLowest(c.Edit.Kept, reportedKept)
	c.Hashes = b.variants.describeUse(c.Edit).Hashes
	return c
}

func keepLowest(hashes []order.PromptHash, limit int) []order.PromptHash {
	slices.Sort(hashes)
	return slices.Clone(hashes[:min(len(hashes), limit)])
}

// isSettled reports whether the latest sample had all lines of the reported baseline.
func (b *baseline) isSettled() bool {
	for _, it := range b.items {
		if it.before && it.tool == "" && it.seen&1 == 0 {
			return false
		}
	}
	return true
}
