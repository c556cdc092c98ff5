package guard

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func fails(text string) func() { return func() { panic(text) } }

func counted(t *testing.T, g *Guard, doing string) float64 {
	t.Helper()
	r := prometheus.NewRegistry()
	r.MustRegister(g)
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "andon_panics_total" && m.GetLabel()[0].GetValue() == doing {
				return m.GetCounter().GetValue()
			}
		}
	}
	return 0
}

func TestAPanicIsLoggedCountedAndTold(t *testing.T) {
	var log bytes.Buffer
	g := New(slog.New(slog.NewTextHandler(&log, nil)))
	if err := g.Do("nothing", func() {}); err != nil || log.Len() > 0 {
		t.Error(err, log.String())
	}
	err := g.Do("parse", fails("odd bytes"))
	if !errors.Is(err, ErrPanic) || !strings.Contains(err.Error(), "parse") || !strings.Contains(err.Error(), "odd bytes") {
		t.Error(err)
	}
	if !strings.Contains(log.String(), "guard_test.go") || counted(t, g, "parse") != 1 {
		t.Error("not counted, or without its stack:", log.String())
	}
}

func TestAGroupBringsAPanicToWhoeverWaits(t *testing.T) {
	var log bytes.Buffer
	g := New(slog.New(slog.NewTextHandler(&log, nil)))
	done := make(chan bool, 1)
	err := g.Do("share", func() {
		var group Group
		group.Go(func() { done <- true })
		group.Go(fails("in a helper"))
		group.Wait()
		t.Error("Wait returned")
	})
	if !errors.Is(err, ErrPanic) || !strings.Contains(log.String(), "in a helper") || !strings.Contains(log.String(), "guard_test.go") || !<-done {
		t.Error(err, log.String())
	}
	var fine Group
	fine.Go(func() {})
	fine.Wait()
}

func TestAServiceIsStartedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := New(slog.New(slog.DiscardHandler))
		runs, start := 0, time.Now()
		g.Keep(nil, "watch", func() {
			if runs++; runs < 3 {
				panic("again")
			}
		})
		if runs != 3 || time.Since(start) != 2*again {
			t.Error(runs, time.Since(start))
		}
		ctx, cancel := context.WithCancel(t.Context())
		g.Keep(ctx.Done(), "watch", func() { cancel(); panic("at the end") })
	})
}
