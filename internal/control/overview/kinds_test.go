package overview_test

import (
	"cmp"
	"encoding/json/v2"
	"html"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/cli"
	"andon/internal/cli/term"
	"andon/internal/console"
	"andon/internal/control/entry"
	"andon/internal/control/overview"
	"andon/internal/control/state"
	"andon/internal/domain/execution/custody"
	"andon/internal/domain/execution/ready"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
	"andon/order"
	"andon/plan"
)

var administrator = api.Operator{ID: "op-1", Name: "first", Roles: []string{"administrator"}}

// addTo appends an empty element to a list, and returns it.
func addTo[T any](list *[]T) *T {
	*list = append(*list, *new(T))
	return &(*list)[len(*list)-1]
}

// addTrouble puts the cause of each kind of problem into the response that reports it.
func addTrouble(t *testing.T, request *ops.Message, response any) {
	earlier := time.Now().Add(-time.Hour)
	switch r := response.(type) {
	case *api.Operator:
		*r = administrator
	case *api.PointList:
		r.Trouble = "The disk is almost full"
		r.Cluster.Warning = "No standby is running"
		r.Points = []api.Point{
			{Name: "gw-1", State: "synced", Emergencies: []string{"e-1"}, Endpoints: []order.Endpoint{order.NewAgentHooks(true)}},
			{Name: "gw-2", State: "stale", LastSeen: earlier},
			{Name: "gw-3", State: "refused"},
		}
		r.Points[0].Overload = &order.Overload{Requests: 3, MaxBuffered: 256 << 20}
		r.Points[0].UncheckedCalls.Count = 3
		r.Points[0].SpreadSessions = 2
	case *api.CorrectionList:
		v := addTo(&r.Corrections)
		v.Correction = correction.Correction{ID: "c-1", Kind: correction.Use, Params: correction.Params{Filter: &correction.Filter{}}}
		must(t, ready.Use(&v.Params, []string{"sql"}))
		v.Params = correction.Params{Filter: ready.Expand(&v.Params)} // as release 0.4 has stored it
		v.ReviewBy = earlier
		v.Warnings = []api.Warning{{Code: "spares_nobody", Detail: "The exception exempts nobody."}}
		v.Warnings = append(v.Warnings, api.Warning{Code: api.WarningResponsesWithheld, Detail: "It has withheld 5 responses."})
		v.Assessment = &api.Assessment{Verdict: api.VerdictFailed, Doubts: []api.Doubt{{Code: api.DoubtStoppedModelServed, Text: "A caller has got it."}}}
		v.CurrentStatus.Lifted = request.Query.Has("lapsed")
	case *api.LimitList:
		exhausted := api.ActiveLimit{ID: "c-3", Params: correction.Params{Metric: "spend", Amount: "5"}, Usage: api.LimitUsage{Used: 5, Limit: 5, Exhausted: 1}}
		r.Limits = append(r.Limits, exhausted)
		exhausted.ID = "c-4"
		exhausted.IsPerCaller = true
		r.Limits = append(r.Limits, exhausted)
	case *api.Witnesses:
		fork := addTo(&r.Forks)
		fork.SaidBy = []string{"gw-1"}
		fork.Says = "The audit log has two histories"
	case *api.RecoveredList:
		r.RestoredAt = earlier
		r.Recovered = []*api.Recovered{{ID: "c-2"}}
	case *api.CAList:
		addTo(&r.Listeners).EndsAt = earlier
	case *api.AlertList:
		addTo(&r.Alerts).State = "disabled"
	case *api.TriageCaseList:
		if request.Query.Get("status") == "new" {
			k := addTo(&r.Cases)
			k.ID = "t-1"
			k.Title = "Wrong doses"
		}
	case *api.ModelList:
		addTo(&r.Models).Outage = &api.Outage{Model: "big", State: api.OutageFailing, Says: "big returns status 503", Step: &api.Step{Action: problem.Outage.List}}
		addTo(&r.Models).Failover = &api.Failover{Model: "medium", Fallback: "small"}
		r.Models = append(r.Models, api.Model{Name: "old", DeprecationDate: earlier.Format(time.DateOnly), Routes: []api.ModelRoute{{UsedAt: earlier}}})
		r.Recent = &api.RecentRequests{Unlisted: []api.UnlistedModel{{Name: "huge", Requests: 50}}}
	case *api.AgentList:
		addTo(&r.Agents).ID = "run-17"
	case *api.IncidentList:
		r.Incidents = []api.IncidentRow{{ID: "i-1", Title: "Leak", Severity: "SEV-2", Status: "open", Again: "it has happened again"}}
	case *api.RecentChanges:
		r.Changes = []api.RecentChange{{ID: "ch-1", Kind: api.ChangePrompt, At: earlier, Says: "A system prompt has changed"}}
	case *api.UsageSourceList:
		addTo(&r.Sources).FailingSince = earlier
	case *api.MuteList:
		addTo(&r.Mutes).ID = "m-1"
	case *api.DetectorTaskList:
		addTo(&r.Tasks).Source = "scanner"
	case *api.HoldList:
		addTo(&r.Holds).ID = "h-1"
	case *api.Probes:
		addTo(&r.Findings).Correction = "c-1"
	case *api.ActuatorList:
		addTo(&r.Actuators).Overdue = true
	case *api.RestorationList:
		addTo(&r.Restorations).State = recovery.Paused
	case *custody.CaseList:
		record := addTo(&r.Cases)
		record.State = custody.CaseOpen
		record.Missing = []string{"an inventory"}
	case *api.ApprovalList:
		r.Approvals = []api.PendingAct{{ID: "a-1", State: "declined", AskedBy: administrator.ID, EndedAt: earlier}}
		if request.Query.Get("state") == "open" {
			r.Approvals = []api.PendingAct{{ID: "a-2", Act: authority.ApplyPlan, Says: "apply a plan"}, {ID: "a-3", Act: authority.Tighten, Says: "stop big"}}
		}
	case *api.DecisionList:
		addTo(&r.Decisions).State = "open"
	case *api.RunList:
		r.Pending = []api.RunPending{{Run: "r-1", Do: "resume", What: "resume it"}}
	case *api.TaskList:
		addTo(&r.Tasks).Late = true
	case *api.ConcernList:
		addTo(&r.Concerns).Topic = "safety"
	case *api.ReviewList:
		addTo(&r.Reviews).ID = "v-1"
	case *api.AfterActionList:
		addTo(&r.Reviews).Due = earlier
	case *api.NoticeList:
		addTo(&r.Notices).ID = "n-1"
	case *api.FilingList:
		addTo(&r.Filings).ID = "f-1"
	case *api.LegalOrderList:
		addTo(&r.Orders).Late = true
	case *api.AppealList:
		addTo(&r.Appeals).ReceivedAt = earlier
		r.Total = 1
	case *api.OnCall:
		addTo(&r.Gaps).Now = true
	case *api.PlanVersion:
		r.Plan = &plan.Plan{}
		addTo(&r.ReviewDue).Text = "big has a new version"
	case *api.DrillList:
		addTo(&r.Schedule).Due = earlier
	}
}

// makeTroubledOverview returns the overview of an installation in which everything is wrong.
func makeTroubledOverview(t *testing.T) *api.Overview {
	t.Helper()
	source := func(request *ops.Message) (any, error) {
		answers := request.Spec.Describe().Answers
		response := reflect.New(reflect.TypeOf(answers[len(answers)-1].Body))
		addTrouble(t, request, response.Interface())
		return response.Elem().Interface(), nil
	}
	now := time.Now()
	s := state.New()
	s.Alert.Troubles = map[string]map[string]time.Time{"gw-2": {entry.TroubleNoneLeft: now, entry.TroubleCrashing: now}}
	o, err := overview.MakeWithState(source, now, s, api.ExposedVersion{Incident: "i-1", Says: "Callers can request big-1."})
	must(t, err)
	return o
}

// serveOverview returns an API that has only an overview and its reader.
func serveOverview(t *testing.T, o *api.Overview) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		response := map[string]any{"/api/v1/overview": o, "/api/v1/whoami": administrator}[r.URL.Path]
		if response == nil {
			w.WriteHeader(http.StatusNotFound)
			response = api.NewProblem("not_found", "There is no such route.")
		}
		if err := json.MarshalWrite(w, response); err != nil {
			t.Error(err)
		}
	})
}

// printStatus returns the output of andon status.
func printStatus(t *testing.T, handler http.Handler) string {
	t.Helper()
	server := bubble.NewServer(t, handler)
	defer server.Close()
	var out strings.Builder
	settings := map[string]string{"ANDON_SERVER": server.URL, "ANDON_TOKEN": "op_test"}
	code := cli.Main(t.Context(), term.Env{
		Args: []string{"status"}, Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Now: time.Now, Network: bubble.Network(t),
		Lookup: func(name string) (string, bool) { return settings[name], settings[name] != "" },
	})
	if code != 0 {
		t.Errorf("andon status failed: %s", &out)
	}
	return out.String()
}

// showPage returns the markup of the main part of a console's page, without its escapes.
func showPage(t *testing.T, handler http.Handler, path string) string {
	t.Helper()
	pages, err := console.New(console.Config{API: handler, Now: time.Now, Log: slog.New(slog.NewTextHandler(t.Output(), nil))})
	must(t, err)
	w := httptest.NewRecorder()
	pages.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
	_, main, _ := strings.Cut(w.Body.String(), "<main")
	return html.UnescapeString(main)
}

// showsItem reports whether a text has the long or the short form of an item.
func showsItem(text string, item api.WaitingItem) bool {
	return slices.ContainsFunc([]string{item.Says, item.Summary, item.Title}, func(form string) bool {
		return form != "" && strings.Contains(strings.ToLower(text), strings.ToLower(strings.TrimRight(form, ". ")))
	})
}

func TestProblems_EveryKindIsInTheAPITheCLIAndTheConsole(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		o := makeTroubledOverview(t)
		handler := serveOverview(t, &api.Overview{Waiting: o.Waiting}) // Clients get nothing from which to derive a problem.
		status := printStatus(t, handler)
		page := showPage(t, handler, "/")
		for _, kind := range problem.ListKinds() {
			item := slicesx.Find(o.Waiting, func(item api.WaitingItem) bool { return item.Kind == kind.Name })
			switch {
			case item.Kind == "":
				t.Errorf("the API lacks the kind %s; add its cause to addTrouble", kind.Name)
			case !showsItem(status, item):
				t.Errorf("the status lacks %q:\n%s", item.Says, status)
			case !showsItem(page, item) || !strings.Contains(page, kind.Noun) && !strings.Contains(page, kind.Headline):
				t.Errorf("the console lacks the %s %q", kind.Noun, item.Says)
			}
		}
		for _, item := range o.Waiting {
			if problem.Find(item.Kind).Name == "" {
				t.Errorf("the table lacks the kind %s", item.Kind)
			}
		}
	})
}

func TestProblems_HarmRanksAboveBookkeeping(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		want := []string{"a-3", "no-gateway", "big", "ledger", "backup", "c-2", "a-2", "f-1"}
		name := func(item api.WaitingItem) string { return cmp.Or(item.ID, item.Kind) }
		items := slicesx.Filter(makeTroubledOverview(t).Waiting, func(item api.WaitingItem) bool { return slices.Contains(want, name(item)) })
		got := slices.Compact(slicesx.Map(items, name))
		if !slices.Equal(got, want) {
			t.Fatalf("the order is %v, want %v", got, want)
		}
		expectTexts(t, printStatus(t, serveOverview(t, &api.Overview{Waiting: items[1:]})), "next: andon gateways\n")
	})
}

// expectTexts fails the test unless an output has all the texts.
func expectTexts(t *testing.T, output string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(output, text) {
			t.Errorf("want %q in:\n%s", text, output)
		}
	}
}
