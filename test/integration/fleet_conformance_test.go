package integration

import (
	"fmt"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/domain/preparation/drill/conformance"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// recordConformanceCheck sends a check's request to the gateway, and reports whether it passed the further tests.
func (p *pods) recordConformanceCheck(passed bool) {
	p.t.Helper()
	ctx := p.t.Context()
	run, err := ops.Do(ctx, p.Operator, ops.Send(ops.StartConformanceCheck, api.NewConformanceRun{URL: "http://localhost:4000/v1"}))
	if err != nil {
		p.t.Fatal(err)
	}
	p.chat(conformance.Model, 1)
	time.Sleep(time.Second)
	if _, err := ops.Do(ctx, p.Operator, ops.Call(ops.LiftConformanceStop, run.Drill)); err != nil {
		p.t.Fatal(err)
	}
	outcome := api.ConformanceOutcome{Tests: conformance.Tests()}
	for i := range outcome.Tests {
		outcome.Tests[i].Passed = passed || outcome.Tests[i].Name == conformance.ReachesProvider
	}
	if _, err := ops.Do(ctx, p.Operator, ops.Send(ops.RecordConformanceCheck, outcome, run.Drill)); err != nil {
		p.t.Fatal(err)
	}
}

func TestRollingUpdate_KeepsTheResultOfAConformanceCheck(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		config := apptest.DefaultConfig + fmt.Sprintf("    - {name: %s, upstream: sim}\n", conformance.Model)
		in := apptest.Start(t, apptest.Options{Config: config})
		p := &pods{Installation: in, t: t, config: config, key: in.CreateKey("acme")}
		for _, wantLevel := range []int{0, conformance.MaxLevel} {
			p.recordConformanceCheck(wantLevel > 0)
			p.RollOut(config)
			p.RestartControl()
			time.Sleep(time.Minute)
			p.RollOut(config)

			list, err := ops.Do(t.Context(), p.Operator, ops.Call(ops.ListPoints))
			if err != nil {
				t.Fatal(err)
			}
			if check := list.Points[0].Check; check == nil || check.Level != wantLevel {
				t.Errorf("the new gateway has the check %+v, want level %d", check, wantLevel)
			}
		}
	})
}
