package likeness

import (
	"cmp"
	"hash/crc32"
	"slices"

	"andon/internal/lib/mark"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// A template is learned from MinSamples to MaxSamples prompts.
const (
	MinSamples = 20
	MaxSamples = 200

	poolSize = 3 * MaxSamples
)

// Pool collects a bounded, pseudorandom selection of an application's prompts. The selection depends only on
// the prompts, so adding the pools of several gateways gives the pool of all their traffic.
type Pool struct {
	Since          int64 // Unix ms; Sample prefers prompts before this time
	earlier, later drawing
}

// drawing keeps the poolSize prompts with the lowest ranks, in order.
type drawing []*ranked

type ranked struct {
	rank uint64
	order.Prompt
}

func (d *drawing) add(p order.Prompt) {
	rank := (uint64(crc32.ChecksumIEEE(p.Marks.Marks))<<32 ^ uint64(p.At)) * 0x9e3779b97f4a7c15
	at, _ := slices.BinarySearchFunc(*d, rank, func(r *ranked, rank uint64) int { return cmp.Compare(r.rank, rank) })
	if at < poolSize {
		*d = slices.Insert((*d)[:min(len(*d), poolSize-1)], at, &ranked{rank, p})
	}
}

// Add offers prompts to the pool.
func (p *Pool) Add(prompts ...order.Prompt) {
	for _, one := range prompts {
		if one.At < p.Since {
			p.earlier.add(one)
		} else {
			p.later.add(one)
		}
	}
}

// Prompts returns what the pool has kept.
func (p *Pool) Prompts() (out []order.Prompt) {
	for _, r := range slices.Concat(p.earlier, p.later) {
		out = append(out, r.Prompt)
	}
	return out
}

// Sample returns up to MaxSamples prompts, newest first and spread evenly over time. If there are that many
// before Since, it takes only those, so that a large campaign does not hide itself.
func (p *Pool) Sample() []order.Prompt {
	from := slices.Clone(p.earlier)
	if len(from) < MaxSamples {
		for _, r := range p.later {
			from.add(r.Prompt)
		}
	}
	slices.SortFunc(from, func(a, b *ranked) int { return compareNewestFirst(a.Prompt, b.Prompt) })
	out := make([]order.Prompt, min(len(from), MaxSamples))
	for i := range out {
		out[i] = from[i*len(from)/len(out)].Prompt
	}
	return out
}

// RemoveTemplates returns the marks of each prompt without the values that are common in its application. If several
// applications have sent the same prompt, it loses the common values of each. RemoveTemplates calls sample once for
// each application and key.
func RemoveTemplates(prompts []order.Prompt, sample func(*order.SampleAsk) []order.Prompt) (out []order.Marks, removed bool) {
	type source struct {
		app order.CallerRef
		key string
	}
	counts := map[source]*valueCounts{}
	whole := MarksOf(prompts)
	own := map[string][]byte{} // by the whole marks
	for _, m := range whole {
		own[string(m.Marks)] = m.Marks
	}
	for _, p := range prompts {
		from := source{p.App, p.Key}
		if counts[from] == nil {
			counts[from] = countValues(splitPrompts(sample(&order.SampleAsk{App: p.App, Key: p.Key, Except: whole})))
		}
		isRare := func(place int, v byte) bool { return !counts[from].isCommon(place, v) }
		id := string(p.Marks.Marks)
		own[id] = Join(keepValues(Split(own[id]), isRare))
	}
	for _, m := range whole {
		left := own[string(m.Marks)]
		removed = removed || !slices.Equal(left, m.Marks)
		out = append(out, order.Marks{Key: m.Key, Marks: left})
	}
	return out, removed
}

// minCommonCount is the fewest prompts in which something can be common.
const minCommonCount = 5

// isCommonCount reports whether n prompts of a sample make something common: at least 5% of them, and at least five.
func isCommonCount(n, sampled int) bool {
	return sampled >= MinSamples && n >= minCommonCount && 20*n >= sampled
}

// valueCounts says how many of some prompts have each value of a mark.
type valueCounts struct {
	prompts [mark.Places][256]int32
	total   int
}

func countValues(prompts []passages) *valueCounts {
	counts := &valueCounts{total: len(prompts)}
	for _, p := range prompts {
		var seen [mark.Places][256]bool
		for i := range p {
			for place, v := range p[i] {
				if !seen[place][v] {
					seen[place][v] = true
					counts.prompts[place][v]++
				}
			}
		}
	}
	return counts
}

func (c *valueCounts) isCommon(place int, v byte) bool {
	return isCommonCount(int(c.prompts[place][v]), c.total)
}

// share returns the part of the prompts that have a value, or 0 if there are no prompts.
func (c *valueCounts) share(place int, v byte) float64 {
	return float64(c.prompts[place][v]) / float64(max(c.total, 1))
}

// keepValues returns a copy of marks in which the places are empty whose values are not kept.
func keepValues(marks []mark.Mark, keep func(place int, v byte) bool) []mark.Mark {
	kept := slices.Clone(marks)
	for i := range kept {
		for place, v := range kept[i] {
			if !keep(place, v) {
				kept[i][place] = 0
			}
		}
	}
	return kept
}

func splitPrompts(prompts []order.Prompt) []passages {
	return slicesx.Map(prompts, func(p order.Prompt) passages { return Split(p.Marks.Marks) })
}
