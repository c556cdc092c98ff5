package guard

import (
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestListFailing_NamesOnlyTasksThatPanicAgainAndAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := New(slog.New(slog.DiscardHandler))
		for _, task := range []string{"often", "once", "often", "often"} {
			g.Do(task, func() { panic("a bug") })
		}
		if got := g.ListFailing(); !slices.Equal(got, []string{"often"}) {
			t.Errorf("got %q", got)
		}
		time.Sleep(failingWithin)
		if got := g.ListFailing(); got != nil {
			t.Errorf("without further panics, got %q", got)
		}
	})
}
