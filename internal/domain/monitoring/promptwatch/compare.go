package promptwatch

import (
	"maps"
	"slices"

	"andon/order"
)

// comparison finds out what distinguishes the two sides of a split.
type comparison struct {
	*history
	split
	related sampleSet // the samples that resemble the changed ones, including outdated ones

	kept           map[order.PromptHash]bool // the lines that all samples of both sides have
	added, removed []*item
}

// compareSides returns the edit that a split shows, or nil if the difference is no edit.
func (h *history) compareSides(s split) *comparison {
	s.changed = h.dropStrays(s.changed)
	if !s.changed.has(len(h.samples) - 1) {
		return nil
	}
	related, closely := h.findRelatives(s.changed)
	c := &comparison{history: h, split: s, related: related, kept: map[order.PromptHash]bool{}}
	c.narrowSides()
	if c.computeChance() > maxChance || c.earlier.count() < minEstablished && c.changed.count() < youngRepeats {
		return nil
	}
	if c.earlier.intersect(closely).count() == 0 && !c.hasTakenOver() {
		return nil
	}
	if c.isOneNewUser() || c.isRemembered() {
		return nil
	}
	c.classifyLines()
	if c.isExplained() || !c.discardVaryingLines() {
		return nil
	}
	c.compareTools()
	if len(c.added)+len(c.removed) == 0 {
		return nil
	}
	return c
}

// narrowSides leaves only the earlier prompt that is most like the changed one.
func (c *comparison) narrowSides() {
	c.earlier = c.earlier.intersect(c.related)
	c.others = c.others.intersect(c.related)
	for _, it := range c.ordered {
		if it.isInAll(c.changed) && it.countIn(c.earlier) >= minRegular {
			c.earlier = c.earlier.intersect(it.samples)
			c.others = c.others.intersect(it.samples)
		}
	}
	c.earlier = c.dropStrays(c.earlier)
}

// dropStrays removes the samples that lack a line which nearly all others have, if they are very few or long past.
func (h *history) dropStrays(set sampleSet) sampleSet {
	const recentSamples = 100
	positions := slices.Collect(set.all())
	if len(positions) == 0 {
		return set
	}
	recent := set.keepFrom(positions[max(0, len(positions)-recentSamples)])
	for _, it := range h.ordered {
		strays := len(positions) - it.countIn(set)
		if strays <= len(positions)/10 && (strays <= maxStrays || it.isInAll(recent)) {
			set = set.intersect(it.samples)
		}
	}
	return set
}

// isExplained reports whether the changed prompt comes from an edit that has been reported. Its real predecessor is
// then outdated, and the earlier side is merely a similar prompt.
func (c *comparison) isExplained() bool {
	if c.hasReportedSample(c.changed) && !c.hasReportedSample(c.earlier) {
		return true
	}
	outdated := c.related.subtract(c.current)
	same := outdated
	for _, it := range c.ordered {
		if it.isInAll(c.changed) {
			same = same.intersect(it.samples)
		}
	}
	isInherited := func(it *item) bool { return it.countIn(outdated) > maxStrays }
	return same.count() == 0 && slices.ContainsFunc(c.added, isInherited) && !c.hasTakenOver()
}

// hasReportedSample reports whether one of some samples has led to the report of a change.
func (c *comparison) hasReportedSample(set sampleSet) bool {
	for position := range set.all() {
		if c.samples[position].isReported {
			return true
		}
	}
	return false
}

// isInAll reports whether all of some samples have the item.
func (it *item) isInAll(set sampleSet) bool { return set.intersect(it.samples) == set }

// countIn returns how many of some samples have the item.
func (it *item) countIn(set sampleSet) int { return it.samples.countShared(&set) }

// hasTakenOver reports whether the earlier prompt is no longer sent.
func (c *comparison) hasTakenOver() bool {
	changed := slices.Collect(c.changed.all())
	return c.others.keepFrom(changed[max(0, len(changed)-minRepeats)]).count() == 0
}

// isOneNewUser reports whether the difference came with one end user, so that it may be that user's name or settings.
func (c *comparison) isOneNewUser() bool {
	user := c.samples[len(c.samples)-1].user
	for position := range c.changed.all() {
		if c.samples[position].user != user {
			return false
		}
	}
	for position := range c.earlier.all() {
		if c.samples[position].user == user {
			return false
		}
	}
	return user != 0
}

// isRemembered reports whether the changed prompt was regular before the history begins.
func (c *comparison) isRemembered() bool {
	known := 0
	for s, count := range c.countShapes(c.changed) {
		if slices.Contains(c.outlines, c.hashOutline(s)) {
			known += count
		}
	}
	return 2*known > c.changed.count()
}

// classifyLines finds the lines that are constant on both sides, or constant on one and absent from the other.
func (c *comparison) classifyLines() {
	for _, it := range c.ordered {
		switch {
		case it.tool != "":
		case it.isInAll(c.changed) && it.isInAll(c.earlier):
			c.kept[it.hash] = true
		case it.isInAll(c.changed) && it.countIn(c.earlier) == 0:
			c.added = append(c.added, it)
		case it.isInAll(c.earlier) && it.countIn(c.changed) == 0:
			c.removed = append(c.removed, it)
		}
	}
}

// findPast returns the samples of this prompt and of similar ones from before the difference.
func (c *comparison) findPast() sampleSet {
	return c.related.intersect(c.current).keepBefore(c.start)
}

// compareTools adds the tools that were added, removed or redefined. It ignores a tool whose definition varies.
func (c *comparison) compareTools() {
	earlier := c.mapDefinitions(c.earlier)
	changed := c.mapDefinitions(c.changed)
	past := c.findPast()
	for _, it := range c.ordered {
		before := earlier[it.tool]
		after := changed[it.tool]
		switch {
		case it.tool == "" || len(before) > 1 || len(after) > 1 || maps.Equal(before, after):
		case len(after) == 0 && it.isInAll(c.earlier):
			c.removed = append(c.removed, it)
		case it.isInAll(c.changed) && it.countIn(past) <= maxStrays:
			c.added = append(c.added, it)
			for hash := range before {
				c.removed = append(c.removed, &item{hash: hash, tool: it.tool})
			}
		}
	}
}

// mapDefinitions returns the hashes of each tool's definitions in some samples.
func (c *comparison) mapDefinitions(set sampleSet) map[string]map[order.PromptHash]bool {
	definitions := map[string]map[order.PromptHash]bool{}
	for s := range c.countShapes(set) {
		for hash, name := range s.tools {
			if definitions[name] == nil {
				definitions[name] = map[order.PromptHash]bool{}
			}
			definitions[name][hash] = true
		}
	}
	return definitions
}
