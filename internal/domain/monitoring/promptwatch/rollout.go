package promptwatch

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"andon/order"
)

const (
	maxRollouts = 8 // of one source
	runFactor   = 6 // A version has won when it has been alone for this many times as long as ever before.
)

// version is one side of a reported edit.
type version struct {
	own      map[order.PromptHash]string // the lines and tools that only it has, with the tools' names
	prompts  []order.PromptHash          // whole prompts, unless there are many
	literals order.PromptHash            // the sum of the literal hashes of its own lines
	longest  int                         // its longest finished run of samples
}

// rollout follows a reported edit for as long as both versions are sent.
type rollout struct {
	earlier, changed *version
	kept             []order.PromptHash // sorted

	leader *version // the version of the latest samples
	run    int      // how many those are
	since  time.Time
}

// beginRollout marks the samples that an edit has outdated, and returns the edit's report.
func (h *history) beginRollout(c *comparison) order.PromptChange {
	r := &rollout{
		earlier: h.describeVersion(c.earlier, c.removed),
		changed: h.describeVersion(c.changed, c.added),
		kept:    slices.Sorted(maps.Keys(c.kept)),
	}
	for position := range h.current.all() {
		s := h.samples[position]
		v := r.findVersion(s.shape)
		if v == r.earlier {
			h.setOutdated(position, true)
		}
		if v != nil && position >= c.start {
			r.extendRun(v, s.at)
			h.samples[position].isReported = true
		}
	}
	h.outlines = nil // A return to a prompt from before this edit is a change.
	if r.findWinner() != r.changed {
		h.rollouts = append(h.rollouts[max(0, len(h.rollouts)+1-maxRollouts):], r)
	}
	return r.describeChange(r.earlier, r.changed, h.samples[c.start].at)
}

// describeVersion returns the version that some samples have.
func (h *history) describeVersion(side sampleSet, own []*item) *version {
	const maxPrompts = order.MaxPromptHashes / 2
	v := &version{own: map[order.PromptHash]string{}}
	var last sample
	for position := range side.all() {
		last = h.samples[position]
		if len(v.prompts) <= maxPrompts && !slices.Contains(v.prompts, last.prompt) {
			v.prompts = append(v.prompts, last.prompt)
		}
	}
	if len(v.prompts) > maxPrompts {
		v.prompts = nil
	}
	for _, it := range own {
		v.own[it.hash] = it.tool
		v.literals += last.literals[it.hash]
	}
	for _, line := range last.lines {
		if _, isOwn := v.own[line]; isOwn {
			v.literals += line
		}
	}
	return v
}

// followRollouts counts the newest sample, and returns a change for each edit that was withdrawn before it reached all
// requests. The return from a finished rollout is found like any other edit.
func (h *history) followRollouts() (changes []order.PromptChange) {
	newest := len(h.samples) - 1
	var unfinished []*rollout
	for _, r := range h.rollouts {
		v := r.findVersion(h.samples[newest].shape)
		if v != nil {
			r.extendRun(v, h.samples[newest].at)
		}
		if v == r.earlier {
			h.setOutdated(newest, true)
		}
		switch r.findWinner() {
		case nil:
			unfinished = append(unfinished, r)
		case r.earlier:
			h.withdrawEdit(r)
			changes = append(changes, r.describeChange(r.changed, r.earlier, r.since))
		}
	}
	h.rollouts = unfinished
	return changes
}

// withdrawEdit makes the earlier version the current one again.
func (h *history) withdrawEdit(r *rollout) {
	h.outlines = nil
	for position, s := range h.samples {
		if v := r.findVersion(s.shape); v != nil {
			h.setOutdated(position, v == r.changed || s.at.Before(r.since))
			h.samples[position].isReported = true
		}
	}
}

// findVersion returns the version that a prompt has, or nil if it has neither.
func (r *rollout) findVersion(s *shape) *version {
	hashes := slices.AppendSeq(slices.Clone(s.lines), maps.Keys(s.tools))
	slices.Sort(hashes)
	var earlier, changed, kept int
	for _, hash := range slices.Compact(hashes) {
		if _, found := r.earlier.own[hash]; found {
			earlier++
		} else if _, found := r.changed.own[hash]; found {
			changed++
		} else if _, found := slices.BinarySearch(r.kept, hash); found {
			kept++
		}
	}
	switch {
	case kept < len(r.kept):
		return nil
	case earlier == 0 && changed == len(r.changed.own):
		return r.changed
	case changed == 0 && earlier == len(r.earlier.own):
		return r.earlier
	}
	return nil
}

// extendRun counts a sample of a version.
func (r *rollout) extendRun(v *version, at time.Time) {
	if v != r.leader {
		if r.leader != nil {
			r.leader.longest = max(r.leader.longest, r.run)
		}
		r.leader = v
		r.run = 0
		r.since = at
	}
	r.run++
}

// findWinner returns the only version that is still sent, or nil.
func (r *rollout) findWinner() *version {
	if r.run < minRepeats || r.run < runFactor*r.leader.longest {
		return nil
	}
	return r.leader
}

// describeChange returns the report of a change from one version to the other. Its digest is the same as that of
// gateways which detect changes by themselves.
func (r *rollout) describeChange(from, to *version, at time.Time) order.PromptChange {
	c := order.PromptChange{At: at.UTC(), Tools: map[string]string{}}
	var digest order.PromptHash
	for hash, tool := range from.own {
		digest -= hash
		if tool == "" {
			c.Edit.Removed = append(c.Edit.Removed, hash)
		} else {
			c.Tools[tool] = "removed"
		}
	}
	for hash, tool := range to.own {
		digest += hash
		switch {
		case tool == "":
			c.Edit.Added = append(c.Edit.Added, hash)
		case c.Tools[tool] == "":
			c.Tools[tool] = "added"
		default:
			c.Tools[tool] = "changed"
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Tools))[min(len(c.Tools), order.MaxChangedTools):] {
		delete(c.Tools, name)
		c.MoreTools++
	}
	c.Digest = strconv.FormatUint(uint64(digest), 16)
	c.Added = len(c.Edit.Added)
	c.Removed = len(c.Edit.Removed)
	c.Edit.Added = keepLowest(c.Edit.Added, order.MaxEditedLines)
	c.Edit.Removed = keepLowest(c.Edit.Removed, order.MaxEditedLines)
	c.Edit.Kept = keepLowest(r.kept, order.MaxKeptLines)
	if !c.Edit.IsEmpty() {
		c.Hashes = order.PromptHashes{Earlier: from.prompts, Changed: to.prompts, Removed: from.literals}
	}
	return c
}

// keepLowest sorts hashes, and returns a copy of the first ones.
func keepLowest(hashes []order.PromptHash, limit int) []order.PromptHash {
	slices.Sort(hashes)
	return slices.Clone(hashes[:min(len(hashes), limit)])
}
