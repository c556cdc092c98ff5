package restorations

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/approvals"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/holds"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/execution/preview"
	"andon/internal/control/execution/sessions"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/audit"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/fleet/fleettest"
	"andon/internal/control/platform/registry"
	"andon/internal/control/platform/traffic"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/lib/guard"
	"andon/ledger"
	"andon/order"
	"andon/recovery/stage"
)

const (
	stopOfLarge = `"kind": "stop", "params": {"level": "L3"}, "scope": {"models": ["large"]}`
	stopOfSmall = `"kind": "stop", "params": {"level": "L3"}, "scope": {"models": ["small"]}`

	// threeSteps are stages that pass after 10 minutes each.
	threeSteps = `"steps": [{"share": 0.1, "pass": "true", "breach": "finds > 0"}, {"share": 0.5}, {"share": 1}]`

	// noApprovals is a part of a plan. Without it, a plan makes restorations wait for an approval.
	noApprovals = `"authority": [{"name": "alone", "acts": ["loosen"], "roles": ["administrator"]}]`
)

// fixture is the service on a state in memory, with a clock of its own. No job runs and no gateway answers.
type fixture struct {
	*Service
	State  *state.State // the one that the Core was given
	t      *testing.T
	now    time.Time
	admin  *state.Operator
	ledger *fakeLedger
	probes *fakeProbes
}

// fakeLedger accepts entries without storing them, unless err is set.
type fakeLedger struct {
	ledger.Log
	err   error
	types []string
}

func (l *fakeLedger) Append(_ context.Context, at uint64, entries ...ledger.Entry) (uint64, error) {
	if l.err != nil {
		return at, l.err
	}
	for _, e := range entries {
		l.types = append(l.types, strings.TrimPrefix(e.Type, "restoration."))
	}
	return at + uint64(len(entries)), nil
}

type fakeProbes struct {
	fleet.Probes
	sent bool
}

func (p *fakeProbes) Before(context.Context, ...string)               { p.sent = true }
func (p *fakeProbes) Fit(*state.State, ...string) (holds, why string) { return "no", "a probe failed" }

// newFixture returns a fixture in which c-1 stops the model large.
func newFixture(t *testing.T) *fixture {
	f := &fixture{State: state.New(), t: t, now: time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC), ledger: &fakeLedger{}, probes: &fakeProbes{}}
	k, err := core.New(core.Config{Log: f.ledger, State: f.State, Now: func() time.Time { return f.now }})
	f.must(err)
	t.Cleanup(k.EndLifetime)
	k.Guard = guard.New(k.Log)
	k.Metrics, err = core.NewMetrics(nil)
	f.must(err)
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
	f.Service = assembleService(k)
	f.must(f.fleet.Connect(fleettest.NewDependencies(f.probes, preview.Snapshot)))
	f.admin = f.addOperator("admin", authority.Administrator)
	f.apply(stopOfLarge)
	return f
}

func assembleService(k *core.Core) *Service {
	gateways := registry.New(k)
	verdicts := fleet.New(k, audit.New(k), gateways)
	lists := namedlist.New(k, verdicts, gateways, traffic.New(k, verdicts, gateways, nil))
	previews := preview.New(k, verdicts, gateways, lists, sessions.New(k), nil, nil)
	corrections := correct.New(k, callers.New(k, verdicts, gateways, previews, nil), verdicts, gateways, holds.New(k, gateways), lists, previews, nil)
	requests := approvals.New(k, corrections, verdicts, gateways, lists, previews, nil)
	c := New(k, verdicts, gateways, corrections, signallog.New(k, gateways), requests)
	c.Current = func(s *incident.Signal) *incident.Signal { return s }
	requests.AddBundle = func(context.Context, *api.PendingAct) error { return nil }
	requests.AddDocument = func(*api.PendingAct) {}
	requests.AddStageTraffic = c.AddStageTraffic
	k.Actions = c.Module().Actions
	return c
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) wait(d time.Duration) { f.now = f.now.Add(d) }

// parseMembers reads the members of a JSON object.
func parseMembers[T any](f *fixture, members string) (v T) {
	f.t.Helper()
	f.must(json.Unmarshal([]byte("{"+members+"}"), &v, json.RejectUnknownMembers(true)))
	return v
}

func (f *fixture) addOperator(name string, role authority.Role) *state.Operator {
	op := &state.Operator{ID: "op-" + name, Name: name, Roles: authority.SetOf(role)}
	f.State.Operators[op.ID] = op
	return op
}

func (f *fixture) writeAs(actor, kind string, body any) {
	f.t.Helper()
	_, err := f.Execute(f.t.Context(), actor, func(*state.State, time.Time) ([]core.Draft, error) {
		return []core.Draft{{Kind: kind, Body: body}}, nil
	})
	f.must(err)
}

func (f *fixture) write(kind string, body any) {
	f.t.Helper()
	f.writeAs(f.admin.ID, kind, body)
}

// takeEntries returns the types of the entries that were written since its last call.
func (f *fixture) takeEntries() string {
	types := strings.Join(f.ledger.types, " ")
	f.ledger.types = nil
	return types
}

// apply applies a correction with these members, and returns its ID.
func (f *fixture) apply(members string) string {
	f.t.Helper()
	c := parseMembers[correction.Correction](f, members)
	c.ID = fmt.Sprint("c-", f.State.CountCorrections()+1)
	c.AppliedAt = f.now
	f.write(entry.TypeCreated, entry.CreatedBody{Correction: c})
	return c.ID
}

func (f *fixture) lift(id string) { f.write(entry.TypeLifted, entry.ChangedBody{ID: id}) }

// applyPlan applies a plan with these members.
func (f *fixture) applyPlan(members string) {
	f.t.Helper()
	body := entry.PlanBody{Version: f.State.Plan.Version() + 1, By: f.admin.ID, Plan: []byte("{" + members + "}")}
	if last := f.State.Plan.Last(); last != nil {
		body.Previous = last.Digest
	}
	var err error
	body.Digest, err = state.PlanDigest(body.Plan)
	f.must(err)
	f.write(entry.TypePlan, body)
}

func (f *fixture) openIncident(spec incident.OpenSpec) string {
	f.t.Helper()
	spec.Title = "unsafe advice"
	e := &incident.Opened{Incident: f.State.Book().NextIncident(), OpenSpec: spec}
	f.write(e.Type(), e)
	return e.Incident
}

// beat receives the heartbeat of a gateway with the current policy.
func (f *fixture) beat(b order.Beat) {
	b.Protocol = order.Protocol
	b.Boot = "a"
	b.Revision = f.State.Revision
	b.Head = f.State.Head
	f.fleet.Heartbeat(b)
}

// call returns a request of the administrator about a restoration.
func (f *fixture) call(id string) *core.Call {
	r := httptest.NewRequest("POST", "/", nil)
	r.SetPathValue("id", id)
	return &core.Call{W: httptest.NewRecorder(), R: r, Op: f.admin}
}

// start requests a restoration with these members. By default it is of c-1.
func (f *fixture) start(cl *core.Call, members string) (api.Restoration, error) {
	x := parseMembers[api.NewRestoration](f, members)
	if x.Corrections == nil {
		x.Corrections = []string{"c-1"}
	}
	return f.startRestoration(cl, x)
}

// restore starts a restoration with these members, and forgets the entries so far.
func (f *fixture) restore(members string) {
	f.t.Helper()
	_, err := f.start(f.call(""), `"reason": "fixed", `+members)
	f.must(err)
	f.takeEntries()
}

func (f *fixture) record() *recovery.Record { return f.State.Restorations.Get("rs-1") }

// play writes entries of rs-1, a minute apart. They are named by their type and cause: "pass paused:operator".
func (f *fixture) play(story string) {
	f.t.Helper()
	for step := range strings.FieldsSeq(story) {
		f.wait(time.Minute)
		kind, cause, _ := strings.Cut(step, ":")
		events := makeEvents(f.record(), kind, cause)
		_, err := f.Execute(f.t.Context(), core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
			return f.drafts(s, f.record(), events, now)
		})
		f.must(err)
	}
	f.takeEntries()
}

func makeEvents(r *recovery.Record, kind, cause string) []*recovery.Event {
	e := r.Event("restoration."+kind, cause, "reason for "+kind)
	switch kind {
	case "pass":
		return r.Passing([]stage.Reading{{Text: "the gate that passed", Holds: stage.Yes}}, cause, "", "")
	case "opened":
		e = r.Opening(r.Proven+1, "", "")
	case "breached":
		e = r.Tightening(r.AfterBreach(false), recovery.ByBreach, "too many finds")
		e.Gates = []stage.Reading{{Text: "the gate that was breached", Holds: stage.Yes}}
	case "agreed":
		e.Stages = &r.Stages
		e.Digest = r.Digest
	}
	return []*recovery.Event{e}
}

// describeError returns the code and the field of an error: "invalid_field reason".
func describeError(err error) string {
	if err == nil {
		return ""
	}
	p := api.AsProblem(err)
	return strings.TrimSpace(p.Code + " " + p.Field)
}

// explainError returns what an operator reads of an error.
func explainError(err error) string {
	p := api.AsProblem(err)
	return p.Detail + "\n" + p.Hint
}
