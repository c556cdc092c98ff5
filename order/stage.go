package order

import (
	"math"
	"time"
)

// StageEvery is the time between two heartbeats of a gateway whose order has a clause
// (correction.Clause), since heartbeats carry the counts.
const StageEvery = 400 * time.Millisecond

// MaxStages limits Beat.Stages. Unproven stages come first.
const MaxStages = 256

// Stage is what a gateway reports about the clauses of one stage in its order, from the first
// heartbeat after that order on.
type Stage struct {
	StageCounts

	// Closed says that the gateway ignores the stage's clauses, since it was without its control
	// plane for too long. It obeys them again with the next revision.
	Closed bool `json:"closed,omitzero"`

	// Waiting says that the gateway has an unproven stage, but ignores its clauses until the control plane confirms
	// its policy.
	Waiting *bool `json:"waiting,omitzero"`

	// Final says that the process is stopping, and that its counts cannot change any more.
	Final bool `json:"final,omitzero"`

	// Earlier has what earlier processes of the gateway saved for this stage, at most MaxEarlierProcesses.
	Earlier []StageProcess `json:"earlier,omitempty"`

	// After is the time of the last lease that the gateway had accepted when it read the counts. It shows
	// how old a delayed report can be, by the control plane's own clock.
	After *time.Time `json:"after,omitempty"`
}

// IsWaiting reports whether Waiting is true.
func (s Stage) IsWaiting() bool { return s.Waiting != nil && *s.Waiting }

// MaxEarlierProcesses limits Stage.Earlier.
const MaxEarlierProcesses = 8

// StageProcess is what one process of a gateway has saved for a stage.
type StageProcess struct {
	Boot   string      `json:"boot"`
	Counts StageCounts `json:"counts"`
	Final  bool        `json:"final,omitzero"` // false: the process may have counted more
}

// StageCounts counts the calls that one stage gave back, since the gateway's process started, so
// no number ever falls. Probes and calls of reserved orgs are left out. A call counts in one of
// the first four when it ends, unless its caller has left or the provider has refused it as invalid.
type StageCounts struct {
	Served  int64 `json:"served,omitzero"`
	Errors  int64 `json:"errors,omitzero"`  // the provider failed, also if a fallback answered then
	Cut     int64 `json:"cut,omitzero"`     // ended by a correction or a filter
	Refused int64 `json:"refused,omitzero"` // by the cap or by another correction

	// Calls that the correction's own filter or a watched detector has to check count in one of
	// Checked and Unchecked, some time after they have ended. Finds counts at once, and once for a call.
	Finds     int64 `json:"finds,omitzero"`
	Checked   int64 `json:"checked,omitzero"`   // every detector has run, or one has found something
	Unchecked int64 `json:"unchecked,omitzero"` // a detector is missing, failed, was overloaded, or cannot read the call

	Latency Latency `json:"latency,omitempty"` // of Served
}

// Adverse returns the sum of the counts that speak against a stage: Errors, Cut, Refused and Finds.
func (c *StageCounts) Adverse() int64 { return c.Errors + c.Cut + c.Refused + c.Finds }

// Add adds the counts of another gateway or process.
func (c *StageCounts) Add(o *StageCounts) { c.join(o, func(a, b int64) int64 { return a + b }) }

// Update takes over a report of the same process. One that is repeated or late changes nothing.
func (c *StageCounts) Update(o *StageCounts) { c.join(o, func(a, b int64) int64 { return max(a, b) }) }

func (c *StageCounts) join(o *StageCounts, f func(a, b int64) int64) {
	one := func(a *int64, b int64) { *a = f(*a, min(max(b, 0), mostCounted)) }
	one(&c.Served, o.Served)
	one(&c.Errors, o.Errors)
	one(&c.Cut, o.Cut)
	one(&c.Refused, o.Refused)
	one(&c.Finds, o.Finds)
	one(&c.Checked, o.Checked)
	one(&c.Unchecked, o.Unchecked)
	for i, n := range o.Latency[:min(len(o.Latency), LatencyBuckets)] {
		if i == len(c.Latency) {
			c.Latency = append(c.Latency, 0)
		}
		one(&c.Latency[i], n)
	}
}

// mostCounted bounds a reported number, so that no sum overflows.
const mostCounted = 1 << 40

// ErrorRate returns Errors as a part of Served and Errors; false if there are none of either.
func (c *StageCounts) ErrorRate() (float64, bool) {
	if c.Served+c.Errors == 0 {
		return 0, false
	}
	return float64(c.Errors) / float64(c.Served+c.Errors), true
}

// Latency is a histogram of how long calls took, from the request to the end of the answer.
// Element i counts those of up to 2^(i/8) ms, which is 9 % more than the one before. Zeros at the
// end are left out.
type Latency []int64

// LatencyBuckets is the largest length of a Latency. The last bucket, of 17 minutes, also has all
// longer calls.
const LatencyBuckets = 161

// LatencyBucket returns the index at which a duration counts.
func LatencyBucket(d time.Duration) int {
	if d <= time.Millisecond {
		return 0
	}
	return min(int(math.Ceil(8*math.Log2(float64(d)/float64(time.Millisecond)))), LatencyBuckets-1)
}

// Count adds one call.
func (l *Latency) Count(d time.Duration) {
	i := LatencyBucket(d)
	for len(*l) <= i {
		*l = append(*l, 0)
	}
	(*l)[i]++
}

// Quantile returns the milliseconds within which the part q of the calls ended, rounded up to the
// end of a bucket; false if there are no calls.
func (l Latency) Quantile(q float64) (ms float64, ok bool) {
	var all, sum int64
	for _, n := range l {
		all += n
	}
	for i, n := range l {
		if sum += n; sum > 0 && float64(sum) >= q*float64(all) {
			return math.Exp2(float64(i) / 8), true
		}
	}
	return 0, false
}

// BaselineAsk asks a gateway, as part of a TrafficAsk, how the recorded calls of some models went
// in a period. Only Served, Errors and Latency of the answer are set.
type BaselineAsk struct {
	Models []string  `json:"models,omitempty"` // nil: all
	From   time.Time `json:"from"`
	Until  time.Time `json:"until"`
}
