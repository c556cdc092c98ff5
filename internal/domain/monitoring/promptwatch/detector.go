// Package promptwatch decides from keyed hashes whether a system prompt or its tools have been edited.
//
// An API key can have several prompts, each with lines that vary. The package therefore keeps a history of samples
// instead of one usual prompt (history.go), and takes three steps:
//
//  1. It looks for a line or tool that has begun to appear, or to be missing, in otherwise familiar prompts (split.go).
//  2. It compares the samples before and after that moment, and discards what merely varies (compare.go, places.go).
//  3. It follows the rollout of a reported edit, so that the edit is reported once (rollout.go).
package promptwatch

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"andon/order"
)

const (
	maxBytes         = 128 << 20        // of all histories together, as estimated
	maxNameBytes     = 4 << 10          // of the model, API key and API of a sample together
	samplesPerSecond = 2                // of one source in one call, so that a large fleet does not shorten the history
	maxLateness      = 30 * time.Second // A sample that is further behind could look like a return to an earlier prompt.
)

// source identifies the requests that share a history.
type source struct{ model, key, api string }

// Detector finds edits in the samples of any number of gateways. It is not safe for concurrent use.
type Detector struct {
	histories map[source]*history
	room      int // bytes that the histories can still take
}

// New returns a Detector that knows no prompts.
func New() *Detector {
	return &Detector{histories: map[source]*history{}, room: maxBytes}
}

// Add takes the new samples of all gateways, in any order, and returns the changes that they complete. It keeps the
// samples' slices and maps, so the caller must not modify those.
func (d *Detector) Add(samples []order.PromptSample, now time.Time) (changes []order.PromptChange) {
	for _, s := range selectSamples(samples, now) {
		from := source{s.Model, s.Key, s.API}
		h := d.histories[from]
		if h == nil {
			h = newHistory()
			d.histories[from] = h
			d.room -= h.size
		}
		d.room += h.size
		for _, c := range h.addSample(s) {
			c.Model = s.Model
			c.Key = s.Key
			c.API = s.API
			changes = append(changes, c)
		}
		d.room -= h.size
		if d.room < 0 {
			d.freeMemory()
		}
	}
	return changes
}

// selectSamples returns a few valid samples for each source and second, the oldest first. The choice favors no
// gateway, because only some gateways may get the requests of a release.
func selectSamples(samples []order.PromptSample, now time.Time) (selected []order.PromptSample) {
	type slot struct {
		source
		second int64
	}
	slots := map[slot][]int{}
	for i := range samples {
		s := &samples[i]
		if isWithinLimits(s) {
			at := slot{source{s.Model, s.Key, s.API}, s.At.Unix()}
			slots[at] = append(slots[at], i)
		}
	}
	var chosen []int
	for at, indexes := range slots {
		first := int(uint64(at.second) * 0x9E3779B97F4A7C15 >> 40)
		for i := range min(len(indexes), samplesPerSecond) {
			chosen = append(chosen, indexes[(first+i)%len(indexes)])
		}
	}
	slices.SortFunc(chosen, func(a, b int) int { return cmp.Or(samples[a].At.Compare(samples[b].At), a-b) })
	for _, i := range chosen {
		s := samples[i]
		if s.At.After(now) { // Otherwise one fast clock would make the samples of all other gateways late.
			s.At = now
		}
		selected = append(selected, s)
	}
	return selected
}

// isWithinLimits reports whether a gateway can have made a sample.
func isWithinLimits(s *order.PromptSample) bool {
	for _, name := range s.Tools {
		if name == "" || len(name) > order.MaxChangedName {
			return false
		}
	}
	return len(s.Lines) <= order.MaxSampleLines && len(s.Literals) <= len(s.Lines) && len(s.Tools) <= order.MaxSampleTools &&
		len(s.Words) <= order.WordSketchSize && len(s.Model)+len(s.Key)+len(s.API) <= maxNameBytes
}

// freeMemory shortens the largest histories, so that a flood of prompts displaces itself. If that is not enough, it
// deletes those that have been idle for longest.
func (d *Detector) freeMemory() {
	const wanted = maxBytes / 32
	sources := slices.Collect(maps.Keys(d.histories))
	slices.SortFunc(sources, func(a, b source) int { return d.histories[b].size - d.histories[a].size })
	for _, from := range sources {
		h := d.histories[from]
		if d.room < wanted && len(h.samples) > shortHistory {
			d.room += h.size
			h.shorten()
			d.room -= h.size
		}
	}
	slices.SortFunc(sources, func(a, b source) int { return d.histories[a].latest.Compare(d.histories[b].latest) })
	for _, from := range sources {
		if d.room < wanted {
			d.room += d.histories[from].size
			delete(d.histories, from)
		}
	}
}
