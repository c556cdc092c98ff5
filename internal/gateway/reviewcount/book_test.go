package reviewcount

import (
	"context"
	"log/slog"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"andon/correction"
	"andon/order"
)

func load(folder string) *Book { return Load(folder, slog.New(slog.DiscardHandler)) }

// start returns a book that is stored until stop is called.
func start(t *testing.T, folder string) (b *Book, stop func()) {
	b = load(folder)
	ctx, cancel := context.WithCancel(t.Context())
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		b.Store(ctx)
	}()
	return b, func() {
		cancel()
		<-stopped
	}
}

func expectReport(t *testing.T, b *Book, total order.SessionReviews, lapses ...order.ReviewLapse) {
	t.Helper()
	all := map[string]order.Hits{}
	b.Report(all, func(string) bool { return false })
	if got := all["c-1"]; got.Reviews != total || !slices.Equal(got.Lapses, lapses) {
		t.Errorf("got %+v and %+v, want %+v and %+v", got.Reviews, got.Lapses, total, lapses)
	}
}

func TestBook_KeepsLapsesForAnHourAcrossARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		folder := t.TempDir()
		b, stop := start(t, folder)
		b.AddLapses("c-1", order.LapsePassed, 10)
		time.Sleep(30 * time.Minute)
		b.AddLapses("c-1", order.LapsePassed, 1)
		b.Add("c-1", order.SessionReviews{Passed: 3})
		stop()

		b = load(folder)
		total := order.SessionReviews{Passed: 3, Failed: 11, Unreviewed: 11}
		expectReport(t, b, total, order.ReviewLapse{Cause: order.LapsePassed, Count: 11})
		time.Sleep(40 * time.Minute)
		expectReport(t, b, total, order.ReviewLapse{Cause: order.LapsePassed, Count: 1, Age: correction.Duration(40 * time.Minute)})
		time.Sleep(20 * time.Minute)
		expectReport(t, b, total)
	})
}

func TestBook_CountsReviewsThatACrashHasLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		folder := t.TempDir()
		b, stop := start(t, folder)
		save, closeReview := b.Open("c-1")
		if !save.Wait() || !b.HasOpen() {
			t.Error("the review is not stored as open")
		}
		expectReport(t, load(folder), order.SessionReviews{Unreviewed: 1}, order.ReviewLapse{Cause: order.LapseLost, Count: 1})
		closeReview()
		stop()
		expectReport(t, load(folder), order.SessionReviews{})
	})
}

func TestBook_SaysWhenAReviewCannotBeStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, stop := start(t, filepath.Join(t.TempDir(), "missing"))
		defer stop()
		save, _ := b.Open("c-1")
		if save.Wait() {
			t.Error("the review counts as stored")
		}
	})
}
