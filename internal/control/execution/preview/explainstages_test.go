package preview

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/execution/sessions"
	"andon/internal/control/platform/audit"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/fleet/fleettest"
	"andon/internal/control/platform/registry"
	"andon/internal/control/platform/traffic"
	"andon/internal/control/state"
	"andon/ledger"
	"andon/order"
)

// discardingLedger accepts entries without storing them.
type discardingLedger struct{ ledger.Log }

func (discardingLedger) Append(_ context.Context, at uint64, entries ...ledger.Entry) (uint64, error) {
	return at + uint64(len(entries)), nil
}

// idleProbes has probed nothing.
type idleProbes struct{ fleet.Probes }

func (idleProbes) Verified(*state.State, *state.Record, string, int) *api.Verified           { return nil }
func (idleProbes) AddDoubts(*state.State, *fleet.Findings, *state.Record, []*registry.Point) {}
func (idleProbes) KeepAssessment(*state.Record, *api.Assessment)                             {}

// newStagedService returns a service in which c-1 stops the model large, and its stage "1" gives acme access back.
func newStagedService(t *testing.T) (*Service, *state.State) {
	t.Helper()
	s := state.New()
	k, err := core.New(core.Config{Log: discardingLedger{}, State: s, Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.EndLifetime)
	k.Metrics, err = core.NewMetrics(nil)
	if err != nil {
		t.Fatal(err)
	}
	k.Hooks = core.Hooks{
		StillMay: func(context.Context, *state.State, string) error { return nil },
		Heard:    func([]core.Draft) bool { return true },
		Evidence: func(_ context.Context, _ *state.State, drafts []core.Draft) []core.Draft { return drafts },
		CanSign:  func(*state.State, []ledger.Entry) error { return nil },
		Issue:    func(*state.State, *order.Order, time.Time) {},
		Follow:   func(*state.State, ledger.Entry) {},
		Written:  func(*state.State, []ledger.Entry) func() { return nil },
		Settle:   func(context.Context, uint64) {},
	}
	gateways := registry.New(k)
	verdicts := fleet.New(k, audit.New(k), gateways)
	if err := verdicts.Connect(fleettest.NewDependencies(idleProbes{}, Snapshot)); err != nil {
		t.Fatal(err)
	}
	_, err = k.Execute(t.Context(), core.System, func(_ *state.State, now time.Time) ([]core.Draft, error) {
		stop := correction.Correction{ID: "c-1", Kind: correction.Stop, Params: correction.Params{Level: "L3"},
			Scope: correction.Scope{Models: []string{"large"}}, AppliedAt: now.Add(-time.Hour)}
		return []core.Draft{{Kind: entry.TypeCreated, Body: entry.CreatedBody{Correction: stop}}}, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Correction("c-1").Returned = []correction.Clause{{Stage: "1", Scope: correction.Scope{Orgs: []string{"acme"}}}}
	lists := namedlist.New(k, verdicts, gateways, traffic.New(k, verdicts, gateways, nil))
	return New(k, verdicts, gateways, lists, sessions.New(k), nil, nil), s
}

// In each row, the stage is open on gw-1, and the row changes the heartbeat of gw-2.
func TestExplain_PredictsNoAccessThatAGatewayRefuses(t *testing.T) {
	const unconfirmed = "gateway gw-2 has not confirmed that it opened"
	waiting := map[string]order.Stage{"1": {Waiting: new(true)}}
	for name, tc := range map[string]struct {
		change             func(b *order.Beat)
		org, outcome, note string
	}{
		"open":                     {func(*order.Beat) {}, "acme", "served", ""},
		"open without a lease":     {func(b *order.Beat) { b.Stale = true }, "acme", "served", ""},
		"waiting":                  {func(b *order.Beat) { b.Stages = waiting }, "acme", "refused", unconfirmed},
		"a caller of a late stage": {func(b *order.Beat) { b.Stages = waiting }, "globex", "refused", ""},
		"closed":                   {func(b *order.Beat) { b.Stages["1"] = order.Stage{Closed: true} }, "acme", "refused", "gateway gw-2 closed"},
		"without the policy":       {func(b *order.Beat) { b.Revision, b.Stages = 0, nil }, "acme", "refused", unconfirmed},
		"it serves another model": {func(b *order.Beat) {
			b.Stages, b.Models, b.Names = waiting, []string{"small"}, []order.ModelNames{{Name: "small"}}
		}, "acme", "served", ""},
	} {
		c, s := newStagedService(t)
		for _, gateway := range []string{"gw-1", "gw-2"} {
			b := order.Beat{Protocol: order.Protocol, Gateway: gateway, Boot: "a", Revision: s.Revision, Head: s.Head,
				Models: []string{"large"}, Names: []order.ModelNames{{Name: "large"}}, Stages: map[string]order.Stage{"1": {Waiting: new(false)}}}
			if gateway == "gw-2" {
				tc.change(&b)
			}
			c.fleet.Heartbeat(b)
		}
		admin := &state.Operator{ID: "op-1", Roles: authority.SetOf(authority.Administrator)}
		got, err := c.explainCaller(&core.Call{R: httptest.NewRequest("GET", "/?model=large&org="+tc.org, nil), Op: admin})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		notes := strings.Join(got.Notes, "\n")
		if got.Models[0].Outcome != tc.outcome || !strings.Contains(notes, tc.note) || tc.note == "" && notes != "" {
			t.Errorf("%s: %s with the notes %q, want %s and %q", name, got.Models[0].Outcome, notes, tc.outcome, tc.note)
		}
	}
}
