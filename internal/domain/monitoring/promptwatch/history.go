package promptwatch

import (
	"maps"
	"slices"
	"time"

	"andon/order"
)

const (
	maxHistory      = 1024    // samples of one source
	shortHistory    = 128     // A history is not shortened further to save memory.
	maxHistoryBytes = 4 << 20 // of one source, as estimated
	maxRemembered   = 256     // outlines of one source, and likewise varying places
	minRegular      = 8       // samples with a line or a prompt that make it regular
)

// Estimates of memory, in bytes.
const (
	historyBytes = 4096
	sampleBytes  = 64
	shapeBytes   = 256
	entryBytes   = 40 // of a map
	itemBytes    = 192
)

// shape has the lines and tools that some samples have in common. Numbers within lines may differ.
type shape struct {
	id    order.PromptHash
	lines []order.PromptHash
	tools map[order.PromptHash]string
	words []byte

	literals map[order.PromptHash]order.PromptHash // of the latest sample
}

// sample is one request in a history.
type sample struct {
	*shape
	at         time.Time
	prompt     order.PromptHash
	user       uint8
	isReported bool // It has led to the report of a change.
	isOutdated bool // A reported change has replaced its prompt.
}

// item is a regular line or tool definition.
type item struct {
	hash    order.PromptHash
	tool    string // empty for a line
	samples sampleSet
}

// history has the recent samples of one source.
type history struct {
	samples  []sample
	latest   time.Time
	rollouts []*rollout

	// These outlast the samples.
	outlines []order.PromptHash // of regular prompts, whose return is a shift in the mix
	varying  []place

	// These are derived from the samples.
	shapes  map[order.PromptHash]*shape
	rare    map[order.PromptHash]sightings
	items   map[order.PromptHash]*item
	ordered []*item   // the same items, in a repeatable order
	current sampleSet // the samples that are not outdated
	size    int
}

// sightings has the positions of a line or tool that is not regular. Most are seen once, so it is smaller than an item.
type sightings struct {
	count     uint8
	positions [minRegular - 1]uint16
}

// newHistory returns a history without samples.
func newHistory() *history {
	h := &history{}
	h.replaceSamples(nil)
	return h
}

// addSample returns the changes that a sample completes.
func (h *history) addSample(s order.PromptSample) []order.PromptChange {
	if h.latest.Sub(s.At) > maxLateness {
		return nil
	}
	if s.At.After(h.latest) {
		h.latest = s.At
	}
	if len(h.samples) == maxHistory || h.size > maxHistoryBytes && len(h.samples) > shortHistory {
		h.shorten()
	}
	h.appendSample(sample{shape: newShape(s), at: s.At, prompt: s.Prompt, user: s.User})
	changes := h.followRollouts()
	if found := h.findEdit(); found != nil {
		changes = append(changes, h.beginRollout(found))
	}
	return changes
}

// newShape returns the shape of a gateway's sample.
func newShape(s order.PromptSample) *shape {
	var id order.PromptHash
	for _, line := range s.Lines {
		id = id*0x9E3779B97F4A7C15 + line
	}
	for hash := range s.Tools {
		id += hash
	}
	return &shape{id: id, lines: s.Lines, tools: s.Tools, words: s.Words, literals: s.Literals}
}

// appendSample stores a sample and indexes its lines and tools.
func (h *history) appendSample(s sample) {
	if known := h.shapes[s.id]; known != nil {
		known.literals = s.literals
		s.shape = known
	} else {
		h.shapes[s.id] = s.shape
		h.size += shapeBytes + 8*len(s.lines) + entryBytes*(len(s.literals)+2*len(s.tools))
	}
	position := len(h.samples)
	h.samples = append(h.samples, s)
	h.size += sampleBytes
	if !s.isOutdated {
		h.current.add(position)
	}
	for _, line := range s.lines {
		h.indexItem(line, "", position)
	}
	for _, hash := range slices.Sorted(maps.Keys(s.tools)) {
		h.indexItem(hash, s.tools[hash], position)
	}
}

// indexItem notes that a sample has a line or a tool.
func (h *history) indexItem(hash order.PromptHash, tool string, position int) {
	if it := h.items[hash]; it != nil {
		it.samples.add(position)
		return
	}
	seen := h.rare[hash]
	if seen.count == 0 {
		h.size += entryBytes
	} else if int(seen.positions[seen.count-1]) == position {
		return
	}
	if int(seen.count) < len(seen.positions) {
		seen.positions[seen.count] = uint16(position)
		seen.count++
		h.rare[hash] = seen
		return
	}
	it := &item{hash: hash, tool: tool}
	it.samples.add(position)
	for _, earlier := range seen.positions {
		it.samples.add(int(earlier))
	}
	delete(h.rare, hash)
	h.items[hash] = it
	h.ordered = append(h.ordered, it)
	h.size += itemBytes
}

// replaceSamples rebuilds everything that is derived from the samples.
func (h *history) replaceSamples(samples []sample) {
	h.samples = nil
	h.shapes = map[order.PromptHash]*shape{}
	h.rare = map[order.PromptHash]sightings{}
	h.items = map[order.PromptHash]*item{}
	h.ordered = nil
	h.current = sampleSet{}
	h.size = historyBytes
	for _, s := range samples {
		h.appendSample(s)
	}
}

// shorten drops most of the oldest third of the samples. It keeps some of the prompts that are rarely sent now, so that
// a busy prompt does not hide the edit of a nightly job.
func (h *history) shorten() {
	cut := len(h.samples) / 3
	outlines := make([]order.PromptHash, len(h.samples))
	counts := map[order.PromptHash]int{}
	for position := range h.current.all() {
		outlines[position] = h.hashOutline(h.samples[position].shape)
		counts[outlines[position]]++
	}
	var kept []sample
	keptCounts := map[order.PromptHash]int{}
	for position, s := range slices.Backward(h.samples[:cut]) {
		outline := outlines[position]
		if s.isOutdated || counts[outline] <= maxStrays {
			continue
		}
		h.outlines = remember(h.outlines, outline)
		if len(kept) < cut/2 && keptCounts[outline] < minRepeats && h.isRareFrom(s.shape, cut) {
			keptCounts[outline]++
			kept = append(kept, s)
		}
	}
	slices.Reverse(kept)
	h.replaceSamples(append(kept, h.samples[cut:]...))
}

// isRareFrom reports whether few samples from a position on have most of a prompt's regular lines.
func (h *history) isRareFrom(s *shape, position int) bool {
	balance := 0
	for _, line := range s.lines {
		it := h.items[line]
		switch {
		case it == nil:
		case it.samples.keepFrom(position).count() < 2*minRepeats:
			balance++
		default:
			balance--
		}
	}
	return balance > 0
}

// hashOutline identifies a prompt by its regular lines and its tools.
func (h *history) hashOutline(s *shape) (outline order.PromptHash) {
	for _, line := range s.lines {
		if h.items[line] != nil {
			outline += line
		}
	}
	for hash := range s.tools {
		outline += hash
	}
	return outline
}

// remember moves a value to the end of a bounded list.
func remember[T comparable](list []T, value T) []T {
	list = slices.DeleteFunc(list, func(other T) bool { return other == value })
	return append(list[max(0, len(list)+1-maxRemembered):], value)
}

// countShapes returns how many of some samples have each shape.
func (h *history) countShapes(set sampleSet) map[*shape]int {
	counts := map[*shape]int{}
	for position := range set.all() {
		counts[h.samples[position].shape]++
	}
	return counts
}

// setOutdated says whether a reported change has replaced the prompt of a sample.
func (h *history) setOutdated(position int, isOutdated bool) {
	h.samples[position].isOutdated = isOutdated
	if isOutdated {
		h.current.remove(position)
	} else {
		h.current.add(position)
	}
}
