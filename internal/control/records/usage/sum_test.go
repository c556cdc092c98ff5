package usage

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/paged"
	"andon/internal/lib/usagetable"
	"andon/order"
	"andon/signaltype"
)

func TestSum_SelectsModelsOrganizationsAndPeriods(t *testing.T) {
	t.Parallel()
	runOnBothDatabases(t, func(f *fixture) {
		moved := newTotal("small", "globex", 3)
		moved.Data = map[string]string{"outcome": "fallback", "asked_model": "big", "derivative": "tuned"}
		refused := newTotal("big", "acme", 1)
		refused.Data["outcome"] = "refused"
		const odd = "é'); -- $1 ? \\ \" \x00"
		f.report(newTotal("big", "acme", 5), moved, refused, newTotal("small", odd, 1))
		f.pass(time.Minute)
		f.report(newTotal("big", "initech", 2))

		f.expect(Query{Models: []string{"big"}}, "acme 5/6, globex 0/3, initech 2/2")
		f.expect(Query{Models: []string{"tuned"}}, "globex 3/3")
		f.expect(Query{Orgs: []string{odd}}, cleanName(odd)+" 1/1")
		f.expect(Query{Since: midnight.Add(time.Second)}, "initech 2/2")
		f.expect(Query{Until: midnight.Add(time.Second), Models: []string{"big"}}, "acme 5/6, globex 0/3")
	})
}

func TestTidy_TurnsHoursIntoDaysAndThenDeletesThem(t *testing.T) {
	t.Parallel()
	runOnBothDatabases(t, func(f *fixture) {
		var totals []order.GatewaySignal
		var want []string
		for i := range usagetable.PageRows + 10 {
			org := fmt.Sprintf("org-%04d", i)
			totals = append(totals, newTotal("big", org, 1))
			want = append(want, org+" 2/2")
		}
		all := strings.Join(want, ", ")
		f.report(totals...)
		f.pass(5 * time.Hour)
		f.report(totals...)
		f.expect(Query{}, all)
		secondHour := Query{Since: f.now, Orgs: []string{"org-0000"}}
		tidyAfter := func(d time.Duration) {
			f.pass(d)
			check(f.t, f.tidy(f.t.Context()))
		}

		tidyAfter(2 * day)
		f.expect(secondHour, "org-0000 1/1")
		tidyAfter(keptFor - 3*day)
		if result := f.expect(secondHour, "org-0000 2/2"); !result.From.Equal(midnight) {
			f.t.Errorf("The answer claims to start at %s.", result.From)
		}
		f.config.State.Retention.Holds = []*api.RecordHold{{Of: state.HoldOfEverything}}
		tidyAfter(2 * day)
		f.expect(Query{}, all)
		f.config.State.Retention.Holds = nil
		tidyAfter(0)
		if result := f.expect(Query{}, "(all) not_kept"); !result.CompleteSince.Equal(midnight.Add(day)) {
			f.t.Errorf("The table claims to be complete since %s.", result.CompleteSince)
		}
	})
}

// failingDatabase reports an error for every transaction, even if it has saved it.
type failingDatabase struct {
	usagetable.Database
	saves bool
}

func (d failingDatabase) Commit(ctx context.Context, all []usagetable.Statement) error {
	err := errors.New("the connection was lost")
	if d.saves {
		return errors.Join(err, d.Database.Commit(ctx, all))
	}
	return err
}

func TestSum_CountsOnceDespiteFailures(t *testing.T) {
	t.Parallel()
	runOnBothDatabases(t, func(f *fixture) {
		f.report(newTotal("big", "acme", 1))
		f.expect(Query{}, "acme 1/1")
		working := f.table.Database
		f.report(newTotal("big", "acme", 10))
		f.table.Database = failingDatabase{Database: working}
		f.expect(Query{}, "acme 1/1, (all) other")
		f.table.Database = failingDatabase{Database: working, saves: true}
		f.expect(Query{}, "acme 11/11, (all) other")
		f.table.Database = working

		f.report(newTotal("big", "acme", 100))
		deposed := f.Service
		f.restart()
		f.expect(Query{}, "acme 111/111")
		if _, err := deposed.catchUp(f.t.Context()); err == nil {
			f.t.Error("A writer with outdated progress has changed the table.")
		}
		f.expect(Query{}, "acme 111/111")
	})
}

func TestSum_NamesOnlyGatewaysThatLeftWithoutDelivering(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.expect(Query{}, "")
	for _, gateway := range []string{"graceful", "killed", "wiped"} {
		f.deliver(gateway, order.SignalBatch{Signals: []order.GatewaySignal{newTotal("big", "acme", 1)}})
	}
	f.pass(time.Minute)
	f.deliver("graceful", order.SignalBatch{Final: true})
	history := &f.config.State.Fleet
	for _, gateway := range []string{"graceful", "killed"} {
		paged.Append(&history.Departures, state.Departure{Gateway: gateway, Joined: midnight.Add(-day), Left: f.now})
	}
	history.LostDisks = map[string]state.LostDisk{"wiped": {Until: f.now}}
	f.restart()
	const want = "acme 3/3, killed departed, wiped lost_disk"
	f.expect(Query{}, want)
	f.expect(Query{Until: midnight.Add(-time.Second)}, "")

	f.pass(40 * day)
	check(t, f.signals.Tidy(f.signals.Oldest()))
	f.restart()
	f.expect(Query{}, want)
	f.expect(Query{Since: midnight.Add(time.Hour)}, "")
}

func TestSum_NamesLostTotals(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	lose := func(gateway string, g order.SignalGap, signals ...order.GatewaySignal) {
		f.deliver(gateway, order.SignalBatch{Gaps: []order.SignalGap{g}, Signals: signals})
	}
	unnamed := order.SignalGap{Type: signaltype.TrafficCalls, Cause: order.GapOverload, Unnamed: 1}
	lose("users", unnamed, newTotal("big", "acme", 1))
	lose("orgs", unnamed, newTotal("big", "", 1))
	lose("matches", order.SignalGap{Type: signaltype.FilterMatched, Cause: order.GapOverload, Lost: 1})
	lose("killed", order.SignalGap{Cause: order.GapKilled})
	f.expect(Query{}, " 1/1, acme 1/1, killed other, orgs other")

	f.report(newTotal("big", "globex", 1))
	f.pass(40 * day)
	check(t, f.signals.Tidy(f.signals.Oldest()))
	f.restart() // The log keeps its newest signals in memory too.
	f.expect(Query{Orgs: []string{"globex"}}, "(all) other, killed other, orgs other")
}

func TestSum_StartsWithTheSignalLogAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.report(newTotal("big", "acme", 4))
	f.pass(day)
	f.config.State.Points["gw-1"] = &entry.PointBody{Name: "gw-1"}
	f.restart()
	f.expect(Query{Since: midnight}, "acme 4/4")
	f.expect(Query{Since: midnight.Add(-day)}, "acme 4/4, (all) not_kept")
}

func TestSum_NamesTheTimeAfterARestoredBackup(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.report(newTotal("big", "acme", 4))
	f.pass(time.Hour)
	f.now = f.now.Add(day)
	for _, why := range []string{"a backup was restored", ""} {
		f.config.Restored = why
		f.restart()
		f.expect(Query{}, "acme 4/4, (all) other")
		f.expect(Query{Until: midnight.Add(time.Minute)}, "acme 4/4")
	}
}

func TestAddGap_IsBoundedAndForgetsNoPeriod(t *testing.T) {
	t.Parallel()
	var p progress
	findTime := func(i int) time.Time { return midnight.Add(time.Duration(i) * time.Hour) }
	for i := range 2 * maxGaps {
		p.addGap(gap{Gateway: fmt.Sprint("gw-", i), From: findTime(i), To: findTime(i).Add(time.Second)})
	}
	for i := range 2 * maxGaps {
		if found := p.listGaps(findTime(i), findTime(i)); len(found) != 1 || len(p.Gaps) > maxGaps {
			t.Fatalf("Hour %d has the gaps %v of %d.", i, found, len(p.Gaps))
		}
	}
}
