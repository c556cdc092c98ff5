package counters

import (
	"time"

	"andon/internal/domain/limit"
	"andon/order"
)

// convertToUsage returns a message as it is sent on the bus. The reserved part of a claim follows that claim as a
// bucket with a negative amount.
func convertToUsage(w *limit.Word) *order.Usage {
	usage := &order.Usage{
		Gateway: w.Gateway, Boot: w.Boot, To: w.To, Ask: w.Ask, All: w.All,
		Round: w.Round, Prev: w.Prev, Part: w.Part, Parts: w.Parts,
		Buckets: make([]order.UsageBucket, 0, len(w.Counts)),
	}
	for _, c := range w.Counts {
		usage.Buckets = append(usage.Buckets, order.UsageBucket{Hash: c.Hash, N: c.N, Window: int64(c.Window), Values: c.Values, Seen: c.Seen})
		if c.Reserved > 0 {
			usage.Buckets = append(usage.Buckets, order.UsageBucket{Hash: c.Hash, N: -c.Reserved})
		}
	}
	return usage
}

// convertToWord undoes convertToUsage.
func convertToWord(u *order.Usage) limit.Word {
	word := limit.Word{
		Gateway: u.Gateway, Boot: u.Boot, To: u.To, Ask: u.Ask, All: u.All,
		Round: u.Round, Prev: u.Prev, Part: u.Part, Parts: u.Parts,
		Counts: make([]limit.Count, 0, len(u.Buckets)),
	}
	for _, b := range u.Buckets {
		last := len(word.Counts) - 1
		if b.N < 0 && last >= 0 && word.Counts[last].Hash == b.Hash {
			word.Counts[last].Reserved = -b.N
			continue
		}
		word.Counts = append(word.Counts, limit.Count{Hash: b.Hash, N: b.N, Window: time.Duration(b.Window), Values: b.Values, Seen: b.Seen})
	}
	return word
}
