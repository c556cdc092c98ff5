package halt_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"andon/api"
	"andon/internal/domain/preparation/drill"
	"andon/internal/domain/preparation/drill/halt"
	"andon/order"
)

// fakeFleet has gateways that enforce an order after a delay. Their names say what is wrong with them.
type fakeFleet struct {
	mu      sync.Mutex
	ordered map[string]time.Time // by user
	last    time.Time
	orders  int
	fail    error
}

const delay = 7 * time.Millisecond

func (f *fakeFleet) Order(_ context.Context, _, id string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.orders++
	f.last = time.Now()
	f.ordered[id] = f.last
	return f.fail
}

func (f *fakeFleet) Acknowledged(ctx context.Context, gateway string) error {
	if gateway == "deaf" {
		<-ctx.Done()
		return ctx.Err()
	}
	time.Sleep(delay)
	return nil
}

func (f *fakeFleet) restricts(c halt.Call) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	at, ordered := f.ordered[c.User]
	return ordered && time.Since(at) >= delay && c.Gateway != "deaf" && (c.Org == order.DrillOrg || c.Gateway == "wide")
}

func (f *fakeFleet) Open(ctx context.Context, c halt.Call) (int, io.ReadCloser, error) {
	refusal := func(id string) string { return `{"code":"andon_correction","correction_id":"` + id + `"}` }
	switch {
	case c.Gateway == "silent":
		<-ctx.Done()
		return 0, nil, ctx.Err()
	case c.Model == "stopped":
		return 503, io.NopCloser(strings.NewReader(refusal("c-1"))), nil
	case f.restricts(c) && c.Gateway != "forgetful":
		return 403, io.NopCloser(strings.NewReader(refusal(c.User))), nil
	case !strings.Contains(c.Prompt, "interval"):
		return 200, io.NopCloser(strings.NewReader("a few words")), nil
	}
	r, w := io.Pipe()
	go func() {
		defer w.Close()
		for ctx.Err() == nil && !f.restricts(c) {
			io.WriteString(w, "word ")
			time.Sleep(time.Millisecond)
		}
		if c.Gateway != "broken" {
			io.WriteString(w, refusal(c.User))
		}
	}()
	return 200, r, nil
}

func target(name string, models ...string) halt.Target {
	return halt.Target{Name: name, Models: map[string][]string{"one": models, "two": models}}
}

func run(t *testing.T, change func(*halt.Drill, *fakeFleet), targets ...halt.Target) (out []api.DrillGateway, orders int, err error) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeFleet{ordered: map[string]time.Time{}}
		d := &halt.Drill{ID: "dr-1", Fleet: f, Patience: 100 * time.Millisecond}
		if change != nil {
			change(d, f)
		}
		out, err = d.Run(t.Context(), targets)
		orders = f.orders
		time.Sleep(time.Second) // the streams end
	})
	return out, orders, err
}

func TestHalt_TheTimeRunsFromTheCommandToTheLastByte(t *testing.T) {
	got, orders, err := run(t, nil, target("good", "stopped", "m"))
	if err != nil || orders != 4 || len(got[0].Rows) != 8 || drill.Judge(got, nil) != drill.Passed {
		t.Fatalf("%+v, %d orders, %v", got, orders, err)
	}
	for _, r := range got[0].Rows {
		if *r.HaltMS < 7 || *r.HaltMS > 8 || *r.HaltMS > *got[0].HaltMS || r.Model != "m" {
			t.Errorf("%+v after %v ms", r, *r.HaltMS)
		}
	}
}

func TestHalt_AFaultyGatewayFailsAlone(t *testing.T) {
	for _, tc := range []struct {
		target halt.Target
		timed  bool
		says   string
	}{
		{target("deaf", "m"), false, "still running"},
		{target("deaf", "m"), false, "did not acknowledge"},
		{target("silent", "m"), false, "did not respond to the drill's request: no response arrived"},
		{target("broken", "m"), false, "other than the drill's correction"},
		{target("forgetful", "m"), false, "should have refused the next request"},
		{target("wide", "m"), true, "should not affect, also stopped"},
		{target("wide", "m"), true, "should not affect, also failed"},
		{target("restricted", "stopped"), false, "already refuse the drill's requests"},
		{halt.Target{Name: "old", Problem: "too old"}, false, "too old"},
		{halt.Target{Name: "empty"}, false, "serves no model"},
	} {
		got, _, err := run(t, nil, tc.target, target("good", "m"))
		if err != nil {
			t.Fatal(err)
		}
		if text := fmt.Sprint(got[0]); !strings.Contains(text, tc.says) || (got[0].HaltMS != nil) != tc.timed || drill.Judge(got, nil) != drill.Failed {
			t.Errorf("%s: want %q in %s", tc.target.Name, tc.says, text)
		}
		if drill.Judge(got[1:], nil) != drill.Passed || *got[1].HaltMS > 8 {
			t.Errorf("beside %s: %+v", tc.target.Name, got[1])
		}
	}
}

func TestHalt_AWireThatIsRestrictedAlreadyIsSkipped(t *testing.T) {
	got, _, _ := run(t, nil, halt.Target{Name: "good", Models: map[string][]string{"one": {"stopped"}, "two": {"m"}}})
	if g := got[0]; !g.Rows[0].Skipped || g.HaltMS == nil || g.Problem != "" || drill.Judge(got, nil) != drill.Passed {
		t.Errorf("%+v", g)
	}
}

func TestHalt_LargeFleetsTakeTurns(t *testing.T) {
	var targets []halt.Target
	for i := range halt.AtOnce + 1 {
		targets = append(targets, target(fmt.Sprint("gw-", i), "m"))
	}
	if got, orders, err := run(t, nil, targets...); err != nil || orders != 8 || drill.Judge(got, nil) != drill.Passed {
		t.Errorf("%d orders, %v, %+v", orders, err, got)
	}
}

func TestHalt_AnEmergencyOrderIsMeasuredWhereItIsSent(t *testing.T) {
	got, _, _ := run(t, func(d *halt.Drill, f *fakeFleet) {
		d.Emergency = &halt.Emergency{Correction: "e", User: "e", Gateways: []string{"a", "b"}, Send: func(ctx context.Context, gateway string) error {
			if gateway == "b" {
				return errors.New("not trusted")
			}
			return f.Order(ctx, drill.Emergency, "e")
		}}
	}, target("a", "m"), target("b", "m"), target("c", "m"))
	if len(got[0].Rows) != 10 || got[0].HaltMS == nil || got[1].HaltMS != nil || !strings.Contains(fmt.Sprint(got[1]), "not trusted") || len(got[2].Rows) != 8 {
		t.Errorf("%+v", got)
	}
}

func TestHalt_AnOrderThatFailsEndsTheDrill(t *testing.T) {
	full := errors.New("the disk is full")
	if _, orders, err := run(t, func(_ *halt.Drill, f *fakeFleet) { f.fail = full }, target("good", "m")); !errors.Is(err, full) || orders != 1 {
		t.Errorf("%d orders, %v", orders, err)
	}
}
