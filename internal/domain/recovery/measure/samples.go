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
	d.Worst = listWorst(s.all)
	values := make([]float64, 0, len(s.all))
	for _, x := range s.all {
		over := 0
		if x.Value > x.Threshold {
			over = 1
		}
		if x.Pending {
			d.Pending++
			d.Overdue += over
			continue
		}
		values = append(values, x.Value)
		d.Over += over
	}
	slices.Sort(values)
	for _, value := range values { // in ascending order, which rounds the least
		d.Sum += value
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

// listWorst returns the samples with the highest values, the highest first. Equal ones keep their order.
func listWorst(all []api.MetricSample) (worst []api.MetricSample) {
	for _, x := range all {
		place := sort.Search(len(worst), func(i int) bool { return worst[i].Value < x.Value })
		if place < listed {
			worst = slices.Insert(worst[:min(len(worst), listed-1)], place, x)
		}
	}
	return worst
}
