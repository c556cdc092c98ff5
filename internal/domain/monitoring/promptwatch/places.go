package promptwatch

import (
	"iter"
	"slices"
	"time"

	"andon/order"
)

const (
	maxValues    = 5         // other lines that similar prompts may have at a place that is constant
	maxSlotLines = 4         // A place with more varying lines holds documents, unless their number is fixed.
	churnPeriod  = time.Hour // Replaced lines count among those values for this long.
)

// place is the space between two unchanged lines. Zero stands for the start or the end of the prompt.
type place struct{ previous, next order.PromptHash }

// filling describes what the samples of one side have at a place.
type filling struct {
	edited      []*item
	least, most int // how many further lines a sample has there
	values      map[order.PromptHash]bool
}

// walkPlaces yields each place of a prompt with its lines.
func (c *comparison) walkPlaces(s *shape) iter.Seq2[place, []order.PromptHash] {
	return func(yield func(place, []order.PromptHash) bool) {
		var previous order.PromptHash
		start := 0
		for i, line := range s.lines {
			if !c.kept[line] {
				continue
			}
			if !yield(place{previous, line}, s.lines[start:i]) {
				return
			}
			previous = line
			start = i + 1
		}
		yield(place{previous: previous}, s.lines[start:])
	}
}

// mapFillings describes the places of one side, given the lines that only this side has.
func (c *comparison) mapFillings(side sampleSet, edited []*item) map[place]filling {
	isEdited := map[order.PromptHash]bool{}
	for _, it := range edited {
		isEdited[it.hash] = true
	}
	fillings := map[place]filling{}
	for s := range c.countShapes(side) {
		for at, lines := range c.walkPlaces(s) {
			f, exists := fillings[at]
			if !exists {
				f = filling{least: len(lines), values: map[order.PromptHash]bool{}}
			}
			further := 0
			for _, line := range lines {
				if !isEdited[line] {
					further++
				} else if !f.values[line] {
					f.edited = append(f.edited, c.items[line])
				}
				f.values[line] = true
			}
			f.least = min(f.least, further)
			f.most = max(f.most, further)
			fillings[at] = f
		}
	}
	return fillings
}

// discardVaryingLines drops the added and removed lines that are only values of a varying place, such as the name of a
// new customer. It returns false if it cannot tell yet which lines those are.
func (c *comparison) discardVaryingLines() bool {
	earlier := c.mapFillings(c.earlier, c.removed)
	changed := c.mapFillings(c.changed, c.added)
	places := map[place]bool{}
	for _, side := range []map[place]filling{earlier, changed} {
		for at, f := range side {
			if len(f.edited) > 0 {
				places[at] = true
			}
		}
	}
	rivals := c.mapRivals(places)
	isValue := map[*item]bool{}
	isClear := true
	for at := range places {
		before := earlier[at]
		after := changed[at]
		if before.least > after.most && len(before.edited) > 0 && len(after.edited) > 0 {
			isClear = false // One of the new lines may replace a constant line, and another a varying one.
		}
		if c.isEditAt(at, before, after, rivals[at]) {
			continue
		}
		if len(before.values) > before.most+len(before.edited)+1 {
			c.varying = remember(c.varying, at)
		}
		for _, it := range slices.Concat(before.edited, after.edited) {
			isValue[it] = true
		}
	}
	c.added = slices.DeleteFunc(c.added, func(it *item) bool { return isValue[it] })
	c.removed = slices.DeleteFunc(c.removed, func(it *item) bool { return isValue[it] })
	return isClear
}

// isEditAt reports whether the difference at a place is an edit.
func (c *comparison) isEditAt(at place, before, after filling, r *rivals) bool {
	past := c.findPast()
	isNew := func(it *item) bool { return it.countIn(past) <= maxStrays }
	switch {
	case len(after.edited) > 0 && !slices.ContainsFunc(after.edited, isNew):
		return false // Familiar lines have been combined in a new way.
	case slices.ContainsFunc(before.edited, func(it *item) bool { return c.others.subtract(it.samples).count() > maxStrays }):
		return false // Other lines have taken the same place.
	case before.most == 0:
		wasOptional := len(after.edited) == 0 && r.empty > maxStrays
		becameVarying := len(after.edited) == 0 && after.most > 0
		return !wasOptional && !becameVarying && len(r.values) <= maxValues && !slices.Contains(c.varying, at)
	case c.earlier.count() < minEstablished:
		return false // Too little is known about the varying lines here.
	case before.most <= maxSlotLines || before.least == before.most:
		return before.least == after.least && before.most == after.most // The varying lines are all still there.
	}
	return c.isEditBesideDocuments(at, before, after)
}

// isEditBesideDocuments decides for a place at which the number of varying lines says little.
func (c *comparison) isEditBesideDocuments(at place, before, after filling) bool {
	switch {
	case after.most == 0 || !c.isAtEdge(at, after.edited):
		return false
	case len(before.edited) == 0:
		return after.least >= before.least && c.hasTakenOver()
	case len(after.edited) == 0:
		return after.most <= before.most && c.earlier.count() >= 2*minRepeats
	}
	return true
}

// isAtEdge reports whether new lines are always together at the same end of a place, unlike a popular document.
func (c *comparison) isAtEdge(at place, added []*item) bool {
	isAdded := map[order.PromptHash]bool{}
	for _, it := range added {
		isAdded[it.hash] = true
	}
	isOther := func(line order.PromptHash) bool { return !isAdded[line] }
	isFirst := true
	isLast := true
	for s := range c.countShapes(c.changed) {
		for other, lines := range c.walkPlaces(s) {
			if other == at && len(lines) >= len(added) {
				isFirst = isFirst && !slices.ContainsFunc(lines[:len(added)], isOther)
				isLast = isLast && !slices.ContainsFunc(lines[len(lines)-len(added):], isOther)
			}
		}
	}
	return isFirst || isLast
}

// rivals describes what similar prompts, which belong to neither side, have at a place.
type rivals struct {
	values map[order.PromptHash]bool // the lines that touch either end of the place
	empty  int                       // earlier samples that had nothing there
}

// mapRivals returns the rivals at some places. They show that a place varies although one customer's requests, or those
// of one long session, all have the same line there.
func (c *comparison) mapRivals(places map[place]bool) map[place]*rivals {
	all := map[place]*rivals{}
	byPrevious := map[order.PromptHash]*rivals{}
	byNext := map[order.PromptHash]*rivals{}
	for at := range places {
		all[at] = &rivals{values: map[order.PromptHash]bool{}}
		byPrevious[at.previous] = all[at]
		byNext[at.next] = all[at]
	}
	for position := range c.related.subtract(c.earlier).subtract(c.changed).all() {
		s := c.samples[position]
		if s.isOutdated && c.latest.Sub(s.at) > churnPeriod {
			continue
		}
		for at, lines := range c.walkPlaces(s.shape) {
			switch {
			case len(lines) == 0:
				if places[at] && position < c.start && !s.isOutdated {
					all[at].empty++
				}
			case byPrevious[at.previous] != nil:
				c.addRival(byPrevious[at.previous], lines[0])
			case byNext[at.next] != nil:
				c.addRival(byNext[at.next], lines[len(lines)-1])
			}
		}
	}
	return all
}

// addRival counts a line if it repeats. Any other belongs to a varying place of another prompt.
func (c *comparison) addRival(r *rivals, line order.PromptHash) {
	it := c.items[line]
	if c.rare[line].count > 1 || it != nil && it.countIn(c.earlier)+it.countIn(c.changed) == 0 {
		r.values[line] = true
	}
}
