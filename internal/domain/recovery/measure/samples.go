package measure

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"andon/api"
)

// listed is how many samples or restrictions are named.
const listed = 10

// samples collects the values of one metric.
type samples struct {
	d      api.Distribution
	bounds []float64
	now    time.Time
	all    []api.MetricSample
}

// period adds the time between two events. If the second has not happened, the sample is pending.
// If it came first, such as a stop before its incident was opened, the time is 0.
func (s *samples) period(x api.MetricSample, from, until time.Time) {
	if x.Pending = until.IsZero(); x.Pending {
		until = s.now
	}
	x.Value = max(0, until.Sub(from).Seconds())
	s.add(x)
}

func (s *samples) add(x api.MetricSample) {
	x.Threshold = cmp.Or(x.Threshold, s.d.Threshold)
	s.all = append(s.all, x)
}

func (s *samples) distribution() api.Distribution {
	d := s.d
	slices.SortStableFunc(s.all, func(a, b api.MetricSample) int { return cmp.Compare(b.Value, a.Value) })
	d.Worst = s.all[:min(len(s.all), listed)]
	var values []float64 // ascending
	for _, x := range slices.Backward(s.all) {
		over := 0
		if x.Value > x.Threshold {
			over = 1
		}
		if x.Pending {
			d.Pending, d.Overdue = d.Pending+1, d.Overdue+over
			continue
		}
		values, d.Sum, d.Over = append(values, x.Value), d.Sum+x.Value, d.Over+over
	}
	d.Count = len(values)
	for _, bound := range s.bounds {
		d.Buckets = append(d.Buckets, api.Bucket{UpTo: bound, Count: sort.Search(d.Count, func(i int) bool { return values[i] > bound })})
	}
	if d.Count > 0 {
		rank := func(percent int) *float64 { return &values[(percent*d.Count+99)/100-1] }
		d.P50, d.P90, d.P99, d.Max = rank(50), rank(90), rank(99), rank(100)
	}
	return d
}
