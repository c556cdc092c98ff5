package holds_test

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/holds"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/bus"
	"andon/internal/lib/guard"
	"andon/internal/ops"
	"andon/internal/wire/toolcall"
	"andon/ledger"
	"andon/order"
)

// holdDesk is the service for held requests alone, with a state in memory and the clock of a synctest bubble.
// The filters c-1 and c-2 are active. The gateways are "gw-1" and "gw-2".
type holdDesk struct {
	*holds.Service
	State    *state.State // the one that the Core was given
	t        *testing.T
	gateways *registry.Service
	admin    *state.Operator
	entries  []ledger.Entry
}

// holdSilence is how long a held request is listed after its gateway's last report.
const holdSilence = 6 * time.Second

type discardingLog struct{ ledger.Log }

func (discardingLog) Append(_ context.Context, at uint64, entries ...ledger.Entry) (uint64, error) {
	return at + uint64(len(entries)), nil
}

func runHoldDesk(t *testing.T, name string, test func(*holdDesk)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(newHoldDesk(t)) })
	})
}

func newHoldDesk(t *testing.T) *holdDesk {
	d := &holdDesk{State: state.New(), t: t, admin: &state.Operator{ID: "op-1", Name: "admin", Roles: authority.SetOf(authority.Administrator)}}
	k, err := core.New(core.Config{Log: discardingLog{}, State: d.State})
	d.must(err)
	k.Guard = guard.New(k.Log)
	k.Metrics, err = core.NewMetrics(nil)
	d.must(err)
	d.gateways = registry.New(k)
	d.gateways.Add(&registry.Point{Gateway: "gw-1"})
	d.gateways.Add(&registry.Point{Gateway: "gw-2"})
	d.Service = holds.New(k, d.gateways)
	k.Hooks = core.Hooks{
		StillMay: func(context.Context, *state.State, string) error { return nil },
		Heard:    func([]core.Draft) bool { return true },
		Evidence: func(_ context.Context, _ *state.State, drafts []core.Draft) []core.Draft { return drafts },
		CanSign:  func(*state.State, []ledger.Entry) error { return nil },
		Issue:    func(*state.State, *order.Order, time.Time) {},
		Follow:   func(_ *state.State, e ledger.Entry) { d.entries = append(d.entries, e) },
		Written:  func(*state.State, []ledger.Entry) func() { return nil },
		Settle:   func(context.Context, uint64) {},
	}
	for _, id := range []string{"c-1", "c-2"} {
		filter := correction.Correction{ID: id, Kind: correction.Capability, Scope: correction.Scope{Lists: []string{"list-of-" + id}},
			Params: correction.Params{Filter: &correction.Filter{Detector: "patterns", Patterns: []string{"doubtful"}, Action: "hold"}}}
		d.write(entry.TypeCreated, entry.CreatedBody{Correction: filter})
	}
	d.entries = nil
	go d.Module().Jobs[0].Run(t.Context())
	return d
}

func (d *holdDesk) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *holdDesk) write(kind string, body any) {
	d.t.Helper()
	_, err := d.Execute(d.t.Context(), d.admin.ID, func(*state.State, time.Time) ([]core.Draft, error) {
		return []core.Draft{{Kind: kind, Body: body}}, nil
	})
	d.must(err)
}

func (d *holdDesk) wait(duration time.Duration) {
	time.Sleep(duration)
	synctest.Wait()
}

// report receives a report. By default, c-1 holds h-1 at the new gateway for a minute.
func (d *holdDesk) report(h order.Hold) {
	h.ID = cmp.Or(h.ID, "h-1")
	h.Gateway = cmp.Or(h.Gateway, "gw-1")
	h.RequestID = cmp.Or(h.RequestID, "r-1")
	h.Correction = cmp.Or(h.Correction, "c-1")
	h.Since = time.Now()
	h.Until = cmp.Or(h.Until, h.Since.Add(time.Minute))
	d.receive(order.SubjectHold, h)
}

func (d *holdDesk) receive(subject string, h order.Hold) {
	data, err := json.Marshal(h)
	d.must(err)
	d.Module().Bus[order.SubjectHold](bus.Msg{Subject: subject, Data: data})
}

// call serves a request of the administrator about a hold.
func (d *holdDesk) call(operation *ops.Spec, id, body string) ([]byte, error) {
	routes := d.Module().Routes
	route := routes[slices.IndexFunc(routes, func(rt core.Route) bool { return rt.Spec == operation })]
	r := httptest.NewRequest(operation.Method(), "/", strings.NewReader(body))
	r.SetPathValue("id", id)
	w := httptest.NewRecorder()
	err := route.Serve(&core.Call{W: w, R: r, Op: d.admin})
	return w.Body.Bytes(), err
}

func (d *holdDesk) list() (list api.HoldList) {
	data, err := d.call(ops.ListHolds.Spec, "", "")
	d.must(err)
	d.must(json.Unmarshal(data, &list))
	return list
}

// play runs steps about h-1 at a gateway, such as "hold 5s allow end:allowed".
func (d *holdDesk) play(gateway, story string) {
	d.t.Helper()
	for step := range strings.FieldsSeq(story) {
		verb, argument, _ := strings.Cut(step, ":")
		switch verb {
		case "hold":
			d.report(order.Hold{Gateway: gateway})
		case "hold-elsewhere":
			d.report(order.Hold{Gateway: "other"})
		case "end":
			d.report(order.Hold{Gateway: gateway, Until: time.Now(), Outcome: argument})
		case "end-elsewhere":
			d.report(order.Hold{Gateway: "other", Until: time.Now(), Outcome: argument})
		case "end-without-client":
			d.report(order.Hold{Gateway: gateway, Until: time.Now(), ClientGone: true})
		case "recall": // The ledger has the hold from an earlier leader.
			period := entry.HoldPeriod{Since: time.Now(), Until: time.Now().Add(time.Minute)}
			d.write(entry.TypeHoldAlert, entry.HoldAlertBody{ID: "h-1", Gateway: gateway, RequestID: "r-1", Correction: "c-1", HoldPeriod: period})
		case "allow", "reject":
			operation := map[string]*ops.Spec{"allow": ops.ReleaseHold.Spec, "reject": ops.RejectHold.Spec}[verb]
			_, err := d.call(operation, "h-1", `{"reason": "read it"}`)
			d.must(err)
		case "lift":
			d.write(entry.TypeLifted, entry.ChangedBody{ID: argument})
		case "narrow":
			d.write(entry.TypeShared, entry.ChangedBody{ID: argument, Share: 0.5})
		case "extend":
			d.write(entry.TypeExtended, entry.ChangedBody{ID: argument, ExpiresAt: time.Now().Add(10 * time.Second)})
		case "remove-gateway":
			d.Update(func(*state.State) {
				d.gateways.Remove(gateway)
			})
		default:
			duration, err := time.ParseDuration(step)
			d.must(err)
			d.wait(duration)
		}
	}
}

// describe returns the decision and the outcome of h-1, whether operators see it, and the ends that the ledger has.
func (d *holdDesk) describe() string {
	var parts []string
	for _, status := range d.ListOfRequest("r-1") {
		parts = append(parts, "decision="+status.Decision, "outcome="+status.Outcome)
	}
	list := d.list()
	if len(list.Holds) > 0 {
		parts = append(parts, "listed")
	}
	if len(list.Unconfirmed) > 0 {
		parts = append(parts, "unconfirmed")
	}
	for _, e := range d.listEntries(entry.TypeHoldEnded) {
		body, err := api.Read[entry.HoldEndedBody](e.Body)
		d.must(err)
		parts = append(parts, "recorded="+body.Outcome)
		if body.ClosesAlert {
			parts = append(parts, "closing")
		}
	}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return strings.HasSuffix(part, "=") }), " ")
}

func (d *holdDesk) listEntries(kind string) []ledger.Entry {
	return core.Read(d.Core, func(*state.State) []ledger.Entry {
		return slices.DeleteFunc(slices.Clone(d.entries), func(e ledger.Entry) bool { return e.Type != kind })
	})
}

func TestHoldService_FollowsAHoldToItsEnd(t *testing.T) {
	for _, tc := range []struct{ name, gateway, story, want string }{
		{"waiting", "gw-1", "hold 6s", "listed"},
		{"silent", "gw-1", "hold 7s", ""},
		{"repeated", "gw-1", "hold 5s hold 5s", "listed"},
		{"repeated by another gateway", "gw-1", "hold 5s hold-elsewhere 5s", ""},
		{"decided", "gw-1", "hold allow 2s", "decision=allowed unconfirmed"},
		{"confirmed", "gw-1", "hold allow end:allowed 2s", "decision=allowed outcome=allowed recorded=allowed"},
		{"timed out", "gw-1", "hold end:timed_out 2s", "outcome=timed_out recorded=timed_out closing"},
		{"a late copy of the first report", "gw-1", "hold end:timed_out hold 2s", "outcome=timed_out recorded=timed_out closing"},
		{"a second end", "gw-1", "hold end:timed_out end:allowed 2s", "outcome=timed_out recorded=timed_out closing"},
		{"ended by another gateway", "gw-1", "hold end-elsewhere:allowed 2s", "listed"},
		{"recalled, and ended by another gateway", "gw-1", "recall end-elsewhere:allowed 2s", ""},
		{"an unknown outcome", "gw-1", "hold end:exploded 2s", "listed"},

		{"its filter ends", "gw-1", "hold lift:c-1", ""},
		{"rejected for its filter's end", "gw-1", "hold lift:c-1 end:rejected 2s", "outcome=filter_ended recorded=filter_ended closing"},
		{"rejected before its filter's end", "gw-1", "hold reject lift:c-1 end:rejected 2s", "decision=rejected outcome=rejected recorded=rejected"},
		{"rejected by an earlier leader", "gw-1", "hold end:rejected 2s", "outcome=rejected recorded=rejected closing"},
		{"timed out after its filter's end", "gw-1", "hold lift:c-1 end:timed_out 2s", "outcome=timed_out recorded=timed_out closing"},
		{"its filter is narrowed", "gw-1", "hold narrow:c-1", "listed"},
		{"its filter expires soon", "gw-1", "extend:c-1 8s hold", "listed"},

		{"silent beyond its time", "gw-1", "hold 62s", "outcome=unknown recorded=unknown closing"},
		{"reported beyond its time", "gw-1", "hold 58s hold 4s", "listed"},
		{"its gateway is removed", "gw-1", "hold remove-gateway 8s", "outcome=unknown recorded=unknown closing"},
		{"back after it was given up", "gw-1", "hold remove-gateway 8s hold", "listed recorded=unknown closing"},
		{"claimed after it was given up", "gw-1", "hold remove-gateway 8s hold-elsewhere", "outcome=unknown recorded=unknown closing"},
		{"ended after it was given up", "gw-1", "hold remove-gateway 8s end:timed_out", "outcome=timed_out recorded=unknown closing"},
		{"recalled before gateways can report", "gw-1", "recall remove-gateway 6s", ""},
		{"recalled and never reported", "gw-1", "recall remove-gateway 8s", "outcome=unknown recorded=unknown closing"},
	} {
		runHoldDesk(t, tc.name, func(d *holdDesk) {
			d.play(tc.gateway, tc.story)
			if got := d.describe(); got != tc.want {
				d.t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestHoldService_ExplainsWhyNoDecisionIsPossible(t *testing.T) {
	for _, tc := range []struct{ story, code, text string }{
		{"", "not_found", "No held request has the ID"},
		{"recall", "unavailable", "has not reported held request h-1"},
		{"hold lift:c-1", "not_found", "its filter has ended"},
		{"hold reject", "not_found", "no longer needs a decision"},
		{"hold end:timed_out", "not_found", "no longer needs a decision"},
	} {
		runHoldDesk(t, tc.story, func(d *holdDesk) {
			d.play("gw-1", tc.story)
			_, err := d.call(ops.ReleaseHold.Spec, "h-1", `{"reason": "read it"}`)
			if err == nil || api.AsProblem(err).Code != tc.code || !strings.Contains(err.Error(), tc.text) {
				d.t.Errorf("got %v, want %s with %q", err, tc.code, tc.text)
			}
		})
	}
}

func TestHoldService_IgnoresInvalidReports(t *testing.T) {
	text := func(n int) string { return strings.Repeat("x", n) }
	for _, tc := range []struct {
		name   string
		change func(*order.Hold)
		listed bool
	}{
		{"no ID", func(h *order.Hold) { h.ID = "" }, false},
		{"the longest ID", func(h *order.Hold) { h.ID = text(200) }, true},
		{"a longer ID", func(h *order.Hold) { h.ID = text(201) }, false},
		{"the longest excerpt", func(h *order.Hold) { h.Excerpt = text(4096) }, true},
		{"a longer excerpt", func(h *order.Hold) { h.Excerpt = text(4097) }, false},
		{"the longest arguments", func(h *order.Hold) { h.Arguments = text(toolcall.MaxBytes) }, true},
		{"longer arguments", func(h *order.Hold) { h.Arguments = text(toolcall.MaxBytes + 1) }, false},
		{"an outcome before the end", func(h *order.Hold) { h.Outcome = order.HoldAllowed }, false},
	} {
		runHoldDesk(t, tc.name, func(d *holdDesk) {
			h := order.Hold{ID: "h-1", Gateway: "gw-1", RequestID: "r-1", Since: time.Now(), Until: time.Now().Add(time.Minute)}
			tc.change(&h)
			d.receive(order.SubjectHold, h)
			if got := len(d.ListOfRequest("r-1")) > 0; got != tc.listed {
				d.t.Errorf("listed: %t", got)
			}
		})
	}
	runHoldDesk(t, "another gateway's name", func(d *holdDesk) {
		d.receive(order.Named(order.SubjectHold, "gw-2"), order.Hold{ID: "h-1", Gateway: "gw-1", RequestID: "r-1"})
		if got := d.ListOfRequest("r-1"); got != nil {
			d.t.Errorf("got %+v", got)
		}
	})
}

func TestHoldService_AlertsOnceInTenMinutesForEachCaller(t *testing.T) {
	runHoldDesk(t, "alerts", func(d *holdDesk) {
		for _, step := range []struct {
			after time.Duration
			hold  order.Hold
		}{
			{0, order.Hold{ID: "first", Key: "k-1"}},
			{0, order.Hold{ID: "same-caller", Key: "k-1"}},
			{0, order.Hold{ID: "other-filter", Key: "k-1", Correction: "c-2"}},
			{0, order.Hold{ID: "unknown-filter", Key: "k-1", Correction: "c-9"}},
			{holdSilence, order.Hold{ID: "other-caller", Key: "k-2"}},
			{10*time.Minute - holdSilence - 1, order.Hold{ID: "too-soon", Key: "k-1"}},
			{1, order.Hold{ID: "too-soon", Key: "k-1"}},
			{0, order.Hold{ID: "first", Key: "k-1"}},
			{0, order.Hold{ID: "later", Key: "k-1"}},
		} {
			d.wait(step.after)
			d.report(step.hold)
		}
		var got []string
		for _, e := range d.listEntries(entry.TypeHoldAlert) {
			body, err := api.Read[entry.HoldAlertBody](e.Body)
			d.must(err)
			got = append(got, fmt.Sprint(body.ID, " of ", body.Count))
		}
		if want := []string{"first of 1", "other-filter of 1", "other-caller of 3", "later of 3"}; !slices.Equal(got, want) {
			d.t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestHoldService_ChoosesWhatALiftAllows(t *testing.T) {
	runHoldDesk(t, "choices", func(d *holdDesk) {
		d.report(order.Hold{ID: "h-1"})
		d.report(order.Hold{ID: "h-2"})
		d.report(order.Hold{ID: "h-3", Correction: "c-2"})
		viewer := &state.Operator{Roles: authority.SetOf(authority.Viewer)}
		for _, tc := range []struct {
			name    string
			op      *state.Operator
			release bool
			named   []string
			want    string
		}{
			{"no release", d.admin, false, nil, ""},
			{"names without a release", d.admin, false, []string{"h-1"}, "invalid_field"},
			{"all of the filter", d.admin, true, nil, "h-1 h-2"},
			{"an empty list", d.admin, true, []string{}, ""},
			{"one of another filter", d.admin, true, []string{"h-3", "h-2"}, "h-2"},
			{"the most names", d.admin, true, slices.Repeat([]string{"h-1"}, 10_000), "h-1"},
			{"too many names", d.admin, true, slices.Repeat([]string{"h-1"}, 10_001), "invalid_field"},
			{"without the role", viewer, true, []string{}, "forbidden"},
		} {
			ids, err := d.ChooseForRelease(tc.op, []string{"c-1"}, &api.LiftCorrections{ReleaseHeld: tc.release, Held: tc.named})
			got := strings.Join(ids, " ")
			if err != nil {
				got += api.AsProblem(err).Code
			}
			if got != tc.want {
				d.t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
			}
		}
		d.play("gw-1", "reject")
		drafts := d.DraftReleases(d.State, "c-1", []string{"h-1", "h-2", "h-3", "h-9"}, "read them")
		if len(drafts) != 1 || drafts[0].Body.(entry.HoldBody).ID != "h-2" {
			d.t.Errorf("got %+v, want only the release of h-2", drafts)
		}
	})
}

func TestHoldService_ListsOnlyTheHoldsOfOneRequest(t *testing.T) {
	runHoldDesk(t, "two requests", func(d *holdDesk) {
		d.report(order.Hold{ID: "h-1"})
		d.report(order.Hold{ID: "h-2", RequestID: "r-2"}) // It causes no alert, so the ledger does not have it.
		if got := d.ListOfRequest("r-2"); len(got) != 1 || got[0].ID != "h-2" {
			d.t.Errorf("got %+v", got)
		}
	})
}

func TestHoldService_RefusesInvalidRequests(t *testing.T) {
	runHoldDesk(t, "requests", func(d *holdDesk) {
		d.play("gw-1", "hold")
		if _, err := d.call(ops.ReleaseHold.Spec, "h-1", `{}`); err == nil || api.AsProblem(err).Field != "reason" {
			d.t.Errorf("a decision without a reason: %v", err)
		}
		if _, err := d.call(ops.GetHold.Spec, "h-9", ""); err == nil || api.AsProblem(err).Code != "not_found" {
			d.t.Errorf("an unknown hold: %v", err)
		}
		if _, err := d.call(ops.GetHold.Spec, "h-1", ""); err != nil || d.describe() != "listed" {
			d.t.Errorf("the hold no longer waits: %v", err)
		}
	})
}
