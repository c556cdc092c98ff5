package legalhold

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"andon/order"
)

func TestHolds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "holds")
		day := func(n int) time.Time { return time.Date(1999, 1, n, 0, 0, 0, 0, time.UTC) }
		open := func(wantsError bool) *Holds {
			t.Helper()
			holds, err := Open(file)
			if (err != nil) != wantsError || !holds.Keeps(day(1), day(2)) {
				t.Fatalf("right after a start, records expire, or the error is %v", err)
			}
			time.Sleep(startDelay)
			return holds
		}
		if err := open(false).Replace([]order.HeldPeriod{{From: day(10), Until: day(20)}}); err != nil {
			t.Fatal(err)
		}
		holds := open(false)
		for period, want := range map[[2]int]bool{{1, 9}: false, {9, 10}: true, {1, 30}: true, {20, 21}: true, {21, 22}: false} {
			if got := holds.Keeps(day(period[0]), day(period[1])); got != want {
				t.Errorf("are the days %v kept: %t", period, got)
			}
		}
		if got := holds.LimitCutoff(day(30)); !got.Equal(day(10)) {
			t.Errorf("the cutoff is %v", got)
		}
		holds.NoteEvicted(day(1), day(2))
		if trouble := holds.DescribeTrouble(); trouble != "" {
			t.Errorf("records that are not held cause the trouble %q", trouble)
		}

		if err := os.WriteFile(file, []byte("[{"), 0o600); err != nil {
			t.Fatal(err)
		}
		if !open(true).Keeps(day(1), day(2)) {
			t.Error("records expire although the holds are unknown")
		}
	})
}
