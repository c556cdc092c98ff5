package containment

import (
	"testing"
	"time"
)

func TestChooseBackgroundPause(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		took    time.Duration
		targets int
		want    time.Duration
	}{
		{0, 50, 30 * time.Second},
		{120 * time.Millisecond, 5, 30 * time.Second},
		{120 * time.Millisecond, 50, 200 * time.Second},
		{2 * time.Second, 50, 5 * time.Minute},
	} {
		if got := chooseBackgroundPause(c.took, c.targets).Round(time.Second); got != c.want {
			t.Errorf("%d counts of %s each pause for %s, want %s.", c.targets, c.took, got, c.want)
		}
	}
}
