package hits

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

func TestEstimate(t *testing.T) {
	var d estimate
	next := 0
	for _, n := range []int{0, 1, 7, 500, 20_000, 1_000_000} {
		for ; next < n; next++ {
			sum := sha256.Sum256(binary.AppendUvarint(nil, uint64(next)))
			d.add(binary.BigEndian.Uint64(sum[:]))
			d.add(binary.BigEndian.Uint64(sum[:]))
		}
		if got := d.count(); math.Abs(float64(got)-float64(n)) > 0.1*float64(n) {
			t.Errorf("%d for %d", got, n)
		}
	}
}

func TestEarlyReportsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h Counts
		reports := make(chan struct{}, 2000)
		hit := func() {
			if h.Add("c-1", "", "proxy", time.Now()) {
				h.ReportSoon(func() { reports <- struct{}{} })
			}
			time.Sleep(10 * time.Millisecond)
		}
		for range 1000 { // the first hundred take a second
			hit()
		}
		if len(reports) != 3 {
			t.Errorf("%d early reports in 10 s of hits", len(reports))
		}
		time.Sleep(longPause)
		if hit(); len(reports) != 4 {
			t.Errorf("%d early reports, with a hit after a long pause", len(reports))
		}
	})
}

func TestHitsOfTheLastMinute(t *testing.T) {
	var m minute
	at := time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)
	for _, second := range []time.Duration{0, 0, 30, 59, 60} { // the last takes the place of the first two
		m.add(at.Add(second * time.Second))
	}
	for after, want := range map[time.Duration]int64{60: 3, 89: 3, 90: 2, 120: 0, -600: 0} {
		if got := m.sum(at.Add(after * time.Second)); got != want {
			t.Errorf("after %d s: %d, want %d", after, got, want)
		}
	}
}
