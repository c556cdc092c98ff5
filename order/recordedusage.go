package order

import "math"

// MaxUsageRows limits the rows of a RecordedUsage.
const MaxUsageRows = 2000

// UsageAsk asks for the sums of the requests that match a RequestsAsk, instead of a list.
type UsageAsk struct {
	By    string `json:"by,omitempty"`   // org, key or model; "": all together
	Slot  int    `json:"slot,omitzero"`  // seconds, counted from RequestsAsk.Since; 0: the whole period
	Slots int    `json:"slots,omitzero"` // requests that ended later count in the last slot
}

// RecordedUsage is a gateway's answer to UsageAsk.
type RecordedUsage struct {
	Total     UsageSum
	Rows      []UsageSum
	Truncated bool // Rows lacks the names with the fewest requests
}

// UsageSum adds up the requests of one name in one time slot.
type UsageSum struct {
	Name      string
	Slot      int
	Outcomes  []int64 // number of requests, in the order of Outcomes
	Input     int64
	Output    int64
	Cost      float64
	Priced    int64     // requests that Cost includes
	Estimated int64     // those of them whose usage the provider has not reported
	Unpriced  int64     // requests that a model worked on at an unknown cost
	Latency   Latencies // of the requests that were served
}

// Merge adds another gateway's sum.
func (s *UsageSum) Merge(o *UsageSum) {
	s.Outcomes = addCounts(s.Outcomes, o.Outcomes, len(Outcomes))
	s.Latency = addCounts(s.Latency, o.Latency, latencyBuckets)
	s.Input += o.Input
	s.Output += o.Output
	s.Cost += o.Cost
	s.Priced += o.Priced
	s.Estimated += o.Estimated
	s.Unpriced += o.Unpriced
}

// addCounts adds at most limit counts to sum, which grows as needed.
func addCounts(sum, counts []int64, limit int) []int64 {
	counts = counts[:min(len(counts), limit)]
	sum = append(sum, make([]int64, max(0, len(counts)-len(sum)))...)
	for i, n := range counts {
		sum[i] += n
	}
	return sum
}

// Latencies is a histogram, because percentiles of several gateways cannot be combined. Bucket i
// counts the requests that took about 2^(i/8) ms, so a percentile is within 5% or 1 ms.
type Latencies []int64

const (
	bucketsPerDoubling = 8
	latencyBuckets     = 29 * bucketsPerDoubling // covers the longest duration that a gateway records
)

// Add counts a request that took ms milliseconds.
func (l *Latencies) Add(ms int64) { l.AddToBucket(FindLatencyBucket(ms), 1) }

// FindLatencyBucket returns the bucket of a request that took ms milliseconds.
func FindLatencyBucket(ms int64) int {
	return min(int(math.Round(bucketsPerDoubling*math.Log2(float64(max(ms, 1))))), latencyBuckets-1)
}

// AddToBucket counts requests in a bucket that FindLatencyBucket has returned.
func (l *Latencies) AddToBucket(bucket int, requests int64) {
	*l = append(*l, make([]int64, max(0, bucket+1-len(*l)))...)
	(*l)[bucket] += requests
}

// Percentile returns the milliseconds within which that percentage of the requests ended: at
// least 1, or 0 if there are no requests.
func (l Latencies) Percentile(percent int64) int64 {
	var total, seen int64
	for _, n := range l {
		total += n
	}
	for i, n := range l {
		if seen += n; seen > 0 && 100*seen >= percent*total {
			return int64(math.Round(math.Exp2(float64(i) / bucketsPerDoubling)))
		}
	}
	return 0
}
