package measure_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/slicesx"
)

func TestMetrics_WorstSamplesAreThoseOfAStableSort(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(3, 4))
	now := time.Unix(1.8e9, 0)
	for count := 1; count < 40; count++ {
		var facts measure.Facts
		for n := range count {
			opened := now.Add(-time.Duration(random.IntN(8)) * time.Minute)
			facts.Cases = append(facts.Cases, measure.Case{ID: fmt.Sprint("t-", n), Opened: opened, Judged: now})
		}
		all := measure.Compute(&facts, measure.DefaultThresholds, time.Time{}, now).Real.Distributions
		triage := slicesx.Find(all, func(d api.Distribution) bool { return d.Name == "triage" })
		got := slicesx.Map(triage.Worst, func(x api.MetricSample) string { return x.ID })
		slices.SortStableFunc(facts.Cases, func(a, b measure.Case) int { return a.Opened.Compare(b.Opened) })
		want := slicesx.Map(facts.Cases[:min(count, 10)], func(k measure.Case) string { return k.ID })
		if !slices.Equal(got, want) {
			t.Errorf("the worst of %d samples are %v, want %v", count, got, want)
		}
	}
}
