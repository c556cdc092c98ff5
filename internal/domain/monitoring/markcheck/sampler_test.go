package markcheck

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/monitoring/mark"
	"andon/internal/lib/testx/bubble"
)

// A busy key sends 2,000 requests a second for 30 seconds. The model declines 30%, and its other answers are long.
func TestSampler_BoundsTheWorkAndKeepsTheRate(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := NewSampler()
		source := findSource(t, chatPath)
		short := fmt.Appendf(nil, chatBody, "", apology)
		long := fmt.Appendf(nil, chatBody, "", strings.Repeat(advice, 200))
		random := rand.New(rand.NewPCG(1, 2))
		counts := map[mark.Verdict]float64{}
		for i := range 60_000 {
			time.Sleep(time.Second / 2000)
			body := long
			if random.Float64() < 0.3 {
				body = short
			}
			c := s.Draw("k-1", source)
			if c != nil {
				c.AddBody(body)
			}
			counts[c.Verdicts().Of(mark.Declined)]++
			if i%1000 == 0 && s.Draw("k-2", source) == nil {
				t.Fatal("a response to the quiet key was not checked")
			}
		}
		checked := counts[mark.Absent] + counts[mark.Present]
		if checked < 3500 || checked > 4200 || math.Abs(counts[mark.Present]/checked-0.3) > 0.02 {
			t.Errorf("the verdicts are %v", counts)
		}
	})
}
