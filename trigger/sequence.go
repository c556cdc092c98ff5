package trigger

import (
	"cmp"
	"math"
	"slices"
)

// maxSequenceSamples is how many of a subject's newest samples a sequence keeps in full. It keeps older samples only
// if they can still become part of a sequence.
const maxSequenceSamples = 2048

// stepBits is how many of the low bits of sample.n hold the step of a sequence.
const stepBits = 3

// encodeStep returns the value of sample.n for n signals of a step.
func encodeStep(step int, n int64) int64 { return n<<stepBits | int64(step) }

// decodeStep is the inverse of encodeStep.
func (s sample) decodeStep() (step int, n int64) {
	return int(s.n & (1<<stepBits - 1)), s.n >> stepBits
}

// insertStep inserts a sample of a sequence before index i, where the samples with later times start. Samples with
// equal times are sorted by their step.
func (t *table) insertStep(tr *tracker, i int, s sample) {
	step, n := s.decodeStep()
	tr.total |= 1 << step
	for ; i > 0 && tr.samples[i-1].at == s.at; i-- {
		other, had := tr.samples[i-1].decodeStep()
		if other == step {
			tr.samples[i-1].n = encodeStep(step, min(had+n, t.maxCount))
			return
		}
		if other < step {
			break
		}
	}
	tr.samples = slices.Insert(tr.samples, i, s)
}

// evaluateSequence reports a firing if the evaluation's sample is part of a complete sequence.
func (t *table) evaluateSequence(eval *evaluation) {
	r := &t.rules[0]
	tr := eval.tracker
	s := eval.sample
	now := eval.now
	if s.at < tr.evaluatedFrom {
		t.late.addSignal(t.engine, eval.subject, s.at, math.MaxInt64, now)
	}
	if tr.total == 1<<(t.laterSteps+1)-1 && now-s.at <= r.window && now >= r.since && t.containsSequence(tr.samples, s.at) {
		t.reportFiring(eval, 0, r.count)
	}
}

// containsSequence reports whether some window that contains the time at also contains the whole sequence.
func (t *table) containsSequence(samples []sample, at int64) bool {
	samples = samples[searchSamples(samples, at-t.maxWindow):searchSamples(samples, at+t.maxWindow+1)]
	const never = math.MinInt64
	// For each step, begins has the latest start of a sequence that has reached the step.
	var begins [MaxThen + 1]int64
	for i := range begins {
		begins[i] = never
	}
	// oldest is the index of the oldest sample that is needed to reach the count of the first step.
	oldest := 0
	have := int64(0)
	for _, s := range samples {
		step, n := s.decodeStep()
		if step > 0 {
			begins[step] = begins[step-1]
			if step == t.laterSteps && begins[step] >= s.at-t.maxWindow && begins[step] != never {
				// The sequence fits into one window, and both its ends are within a window of at.
				return true
			}
			continue
		}
		have += n
		for ; have >= t.maxCount; oldest++ {
			if step, n := samples[oldest].decodeStep(); step == 0 {
				if have-n < t.maxCount {
					begins[0] = samples[oldest].at
					break
				}
				have -= n
			}
		}
	}
	return false
}

// trimSequence keeps the newest samples. Of the older ones, it keeps the latest samples that form each prefix of the
// sequence. If a window that overlaps the newest samples contained a sequence before, it still contains one.
func (t *table) trimSequence(tr *tracker, samples []sample) []sample {
	limit := cmp.Or(t.engine.cfg.batchLimit, maxSequenceSamples)
	if tr.isPool() {
		limit = min(limit, maxPoolSequenceSamples)
	}
	if len(samples) > limit {
		tr.evaluatedFrom = max(tr.evaluatedFrom, samples[len(samples)-limit].at)
		old := searchSamples(samples, tr.evaluatedFrom)
		keep := make([]bool, old)
		for last := range t.laterSteps + 1 {
			want := last
			missing := t.maxCount
			for i := old - 1; i >= 0 && missing > 0; i-- {
				if step, n := samples[i].decodeStep(); step == want {
					keep[i] = true
					if want > 0 {
						want--
					} else {
						missing -= n
					}
				}
			}
		}
		i := 0
		samples = slices.DeleteFunc(samples, func(sample) bool {
			i++
			return i <= old && !keep[i-1]
		})
	}
	tr.total = 0
	for _, s := range samples {
		step, _ := s.decodeStep()
		tr.total |= 1 << step
	}
	return samples
}
