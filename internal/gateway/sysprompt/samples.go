package sysprompt

import (
	"slices"
	"time"

	"andon/order"
)

const (
	maxLogBytes  = 4 << 20   // of the samples from which a restarted control plane learns the prompts again
	maxPageBytes = 512 << 10 // of one answer
	maxUnsent    = 256       // changes
)

// sampleLog has the latest samples, which are numbered consecutively.
type sampleLog struct {
	samples []order.PromptSample
	first   uint64 // the number of samples[0]; it starts at random, so that a cursor from before a restart is not valid
	size    int
}

// add appends a sample, and drops the oldest if the log is full.
func (l *sampleLog) add(s order.PromptSample) {
	l.samples = append(l.samples, s)
	l.size += s.EstimateSize()
	for l.size > maxLogBytes {
		l.size -= l.samples[0].EstimateSize()
		l.samples[0] = order.PromptSample{}
		l.samples = l.samples[1:]
		l.first++
	}
}

// ListSamples returns the samples after a cursor, and the next cursor. An unknown cursor, such as 0, starts at the oldest
// sample. From the first call on, the gateway leaves the detection of changes to the control plane.
func (d *Detector) ListSamples(after uint64) (samples []order.PromptSample, next uint64) {
	if d == nil {
		return nil, 0
	}
	d.comparing.Lock()
	defer d.comparing.Unlock()
	d.local = nil
	start := after - d.log.first
	if start > uint64(len(d.log.samples)) {
		start = 0
	}
	size := 0
	for _, s := range d.log.samples[start:] {
		size += s.EstimateSize()
		if size > maxPageBytes && len(samples) > 0 {
			break
		}
		samples = append(samples, s)
	}
	return samples, d.log.first + start + uint64(len(samples))
}

// describeSampleLocked returns the hashes of a sample, whose prompt is v.
func (d *Detector) describeSampleLocked(s sample, v *variant) order.PromptSample {
	described := order.PromptSample{At: s.at.UTC(), Model: s.Model, Key: s.Key, API: s.API, User: s.user, Prompt: s.prompt, Words: v.words}
	described.Tools = d.hasher.hashTools(s.parts)
	described.Lines = make(order.PackedHashes, len(v.lines))
	described.Literals = map[order.PromptHash]order.PromptHash{}
	for i, line := range v.lines {
		described.Lines[i] = line.Hash
		if line.Literal != line.Hash {
			described.Literals[line.Hash] += line.Literal - line.Hash
		}
	}
	return described
}

// unsentChange is a change that the gateway has found by itself.
type unsentChange struct {
	order.PromptChange
	firstSent time.Time
}

// detectLocallyLocked reports whether a sample has completed a change. It serves control planes that ask for no samples.
func (d *Detector) detectLocallyLocked(s order.PromptSample) bool {
	if d.local == nil {
		return false
	}
	changes := d.local.Add([]order.PromptSample{s}, s.At)
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, c := range changes[:min(len(changes), maxUnsent-len(d.unsent))] {
		d.unsent = append(d.unsent, unsentChange{PromptChange: c})
	}
	return len(changes) > 0
}

// Report returns the changes for a heartbeat. Each is repeated until the gateway has been connected for the duration
// repeat, so that a lost heartbeat or an outage of the control plane loses none.
func (d *Detector) Report(now time.Time, connected bool, repeat time.Duration) (changes []order.PromptChange) {
	if d == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.unsent = slices.DeleteFunc(d.unsent, func(c unsentChange) bool {
		return connected && !c.firstSent.IsZero() && now.Sub(c.firstSent) > repeat
	})
	for i := range min(len(d.unsent), order.MaxPromptChanges) {
		c := &d.unsent[i]
		if !connected || c.firstSent.IsZero() {
			c.firstSent = now
		}
		changes = append(changes, c.PromptChange)
	}
	return changes
}
