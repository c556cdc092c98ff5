package likeness

import (
	"cmp"
	"hash/crc32"
	"slices"

	"andon/internal/lib/mark"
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

// RemoveTemplates returns the marks of each prompt without the values that are common in its application:
// those in at least 5% of the sampled prompts, and in at least five. It calls sample once for each
// application and key.
func RemoveTemplates(prompts []order.Prompt, sample func(*order.SampleAsk) []order.Prompt) (out []order.Marks, removed bool) {
	type source struct {
		app order.CallerRef
		key string
	}
	templates, whole := map[source]*valueSet{}, MarksOf(prompts)
	for _, p := range prompts {
		from := source{p.App, p.Key}
		if templates[from] == nil {
			templates[from] = findCommon(sample(&order.SampleAsk{App: p.App, Key: p.Key, Except: whole}))
		}
		common, own := templates[from], slices.Clone(p.Marks.Marks)
		for i, v := range own {
			if v != 0 && common[i%mark.Places][v] {
				own[i], removed = 0, true
			}
		}
		out = append(out, order.Marks{Key: p.Key, Marks: own})
	}
	return out, removed
}

// valueSet holds values of marks, by place.
type valueSet [mark.Places][256]bool

func findCommon(sample []order.Prompt) *valueSet {
	common := new(valueSet)
	if len(sample) < MinSamples {
		return common
	}
	var counts [mark.Places][256]int
	for _, p := range sample {
		var seen valueSet
		for i, v := range p.Marks.Marks {
			if at := i % mark.Places; !seen[at][v] {
				seen[at][v] = true
				counts[at][v]++
				common[at][v] = counts[at][v] >= 5 && 20*counts[at][v] >= len(sample)
			}
		}
	}
	return common
}
