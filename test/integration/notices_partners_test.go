package integration

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words"
)

// hostedPlanEdits changes the plan so that a partner hosts large, but not preview, and the dependent system is safety-critical.
var hostedPlanEdits = []string{
	"surfaces: [{name: api, route: direct, owner: operations}]",
	`surfaces:
  - {name: api, route: gateway, gateways: [gw-1], owner: operations}
  - {name: lab, route: direct, owner: operations}
  - {name: cloud, route: partner, partner: initech-cloud, owner: operations}
partners: [{name: initech-cloud, contacts: [cloud-desk], controls: [stop], within: 15m}]`,
	"models: [{name: large, surfaces: [api], owner: operations}]",
	`models:
  - name: large
    surfaces: [api, lab, cloud]
    owner: operations
    derivatives: [{name: large-latest, kind: alias}, {name: large-distilled, kind: distillation}]
  - {name: preview, surfaces: [api], owner: operations}`,
	"criticality: high", "criticality: safety",
	"  - {name: press,", `  - {name: cloud-desk, channels: [{kind: webhook, address: "HOOKS/cloud-desk"}]}` + "\n  - {name: press,",
}

// newHostedWorld returns a world with hostedPlan and the open incident i-1.
func newHostedWorld(t *testing.T) *noticeWorld {
	w := newNoticeWorldWithoutPlan(t)
	w.apply(hostedPlanEdits...)
	w.do(201, "POST /incidents", `{"title":"a dangerous capability","severity":"SEV-1"}`, nil)
	return w
}

// stopAt stops large and preview, with further members of the correction.
func (w *noticeWorld) stopAt(level, more string) {
	w.Helper()
	w.do(201, "POST /corrections", `{"kind":"stop","params":{"level":"`+level+`"},"scope":{"models":["large","preview"]},"reason":"internal"`+more+`}`, nil)
}

const inIncident = `,"incident":"i-1"`

func (w *noticeWorld) readIncident() (v api.Incident) {
	w.Helper()
	w.do(200, "GET /incidents/i-1", "", &v)
	return v
}

func (w *noticeWorld) hasDoubt(id string, code api.DoubtCode) bool {
	w.Helper()
	var v api.Correction
	w.do(200, "GET /corrections/"+id, "", &v)
	return v.Assessment.HasDoubt(code)
}

// awaitReach waits until a route has a state, and returns its row.
func (w *noticeWorld) awaitReach(name, state string) (row api.ReachRow) {
	w.Helper()
	w.until(name+" is "+state, func() bool {
		row = slicesx.Find(w.readIncident().Reach, func(r api.ReachRow) bool { return r.Name == name })
		return row.State == state
	})
	return row
}

// awaitTasks waits until the incident's tasks have these statuses, and returns them.
func (w *noticeWorld) awaitTasks(statuses ...string) (tasks []incident.Task) {
	w.Helper()
	w.until("the tasks are "+strings.Join(statuses, ", "), func() bool {
		tasks = w.readIncident().Tasks
		return slices.Equal(slicesx.Map(tasks, func(t incident.Task) string { return t.Status }), statuses)
	})
	return tasks
}

func (w *noticeWorld) countRequests() int {
	w.Helper()
	var list api.NoticeList
	w.do(200, "GET /notices", "", &list)
	return slicesx.Count(list.Notices, func(n api.Notice) bool { return strings.Contains(n.Subject, "Action required") })
}

func TestPartner_IsAskedOnceAndConfirmsThroughItsTask(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newHostedWorld(t)
		w.stopAt("L4", inIncident)
		draft := w.held("partners")
		if !strings.Contains(draft.Text, "Please stop serving large to all callers within 15") || strings.Contains(draft.Subject+draft.Text, "preview") {
			t.Errorf("the request is %s: %s", draft.Subject, draft.Text)
		}
		task := w.awaitTasks(incident.TaskOpen)[0]
		if within := task.Due.Sub(task.At); (within - 15*time.Minute).Abs() > time.Second {
			t.Errorf("the task is due after %s", within)
		}
		w.awaitReach("initech-cloud", api.ReachUnknown)

		w.stop()
		w.start()
		w.do(200, "POST /notices/"+draft.ID+"/release", "", nil)
		if got := w.hears("cloud-desk", "first"); !slices.Equal(got.Models, []string{"large"}) {
			t.Errorf("the webhook names %v", got.Models)
		}
		w.awaitReach("initech-cloud", api.ReachAsked)
		if !w.hasDoubt("c-1", api.DoubtPartnerUnconfirmed) {
			t.Error("a delivered request has ended the doubt")
		}

		w.do(200, "POST /incidents/i-1/tasks", `{"id":"k-1","status":"done"}`, nil)
		w.awaitReach("initech-cloud", api.ReachConfirmed)
		if w.hasDoubt("c-1", api.DoubtPartnerUnconfirmed) || w.countRequests() != 1 || len(w.readIncident().Tasks) != 1 {
			t.Errorf("after the confirmation there are %d requests, and the tasks %v", w.countRequests(), w.readIncident().Tasks)
		}

		w.do(201, "POST /corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["preview"]},"reason":"internal"`+inIncident+`}`, nil)
		w.lift("c-1")
		resumption := w.held("partners") // although the incident still has a stop
		if !strings.Contains(resumption.Subject, "You may resume serving large") {
			t.Errorf("the draft is %s", resumption.Subject)
		}
		w.do(200, "POST /notices/"+resumption.ID+"/release", "", nil)
		if last := w.hears("cloud-desk", "first", "last"); strings.Contains(last.Subject+last.Text+strings.Join(last.Models, " "), "preview") {
			t.Errorf("the last notice names a model that the partner does not host: %+v", last)
		}
	})
}

func TestPartner_StopWithoutAnIncidentGetsItsTaskWhenLinked(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorldWithoutPlan(t)
		w.apply(hostedPlanEdits...)
		w.stopAt("L4", "")
		w.held("partners")
		if !w.hasDoubt("c-1", api.DoubtPartnerUnconfirmed) {
			t.Error("the stop has no doubt")
		}
		w.do(201, "POST /incidents", `{"title":"a dangerous capability","severity":"SEV-1","corrections":["c-1"]}`, nil)
		w.awaitTasks(incident.TaskOpen)

		w.lift("c-1")
		w.awaitTasks(incident.TaskDropped)
		w.find("the request is withdrawn", func(n *api.Notice) bool { return n.Audience == "partners" && n.State == "withdrawn" })
		if n := w.countRequests(); n != 1 {
			t.Errorf("there are %d requests", n)
		}
	})
}

func TestPartner_IsAskedOnlyForARealStopOfAllCallersAtL4(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newHostedWorld(t)
		w.stopAt("L3", inIncident)
		w.stopAt("L4", `,"mode":"shadow"`+inIncident)
		w.do(201, "POST /corrections", `{"kind":"stop","params":{"level":"L4"},"scope":{"models":["preview"]},"reason":"internal"`+inIncident+`}`, nil)
		for _, id := range []string{"c-1", "c-2", "c-3"} {
			if w.hasDoubt(id, api.DoubtPartnerUnconfirmed) {
				t.Errorf("%s waits for the partner", id)
			}
		}
		w.stopAt("L4", inIncident)
		draft := w.held("partners")
		task := w.awaitTasks(incident.TaskOpen)[0]
		if task.Request.Correction != "c-4" || !slices.Equal(draft.Corrections, []string{"c-4"}) || w.countRequests() != 1 {
			t.Errorf("the task is for %s, and the request for %v", task.Request.Correction, draft.Corrections)
		}
		w.lift("c-4")
		if !w.hasDoubt("c-1", api.DoubtPartnerUnconfirmed) {
			t.Error("the stop at L3 has no doubt while the task is open")
		}
	})
}

func TestPartner_UndeliveredRequestAndDroppedTaskProveNothing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newHostedWorld(t)
		w.answer("cloud-desk", 410)
		w.stopAt("L4", inIncident)
		w.do(200, "POST /notices/"+w.held("partners").ID+"/release", "", nil)
		w.says("/incidents/i-1", "could not be delivered, so call the partner")
		w.awaitReach("initech-cloud", api.ReachUnknown)
		w.awaitTasks(incident.TaskOpen)
		w.do(200, "POST /incidents/i-1/tasks", `{"id":"k-1","status":"dropped","reason":"no answer"}`, nil)
		w.awaitReach("initech-cloud", api.ReachUnknown)
	})
}

func TestPartner_TaskOfAMergedIncidentCanBeCompleted(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newHostedWorld(t)
		w.stopAt("L4", inIncident)
		w.awaitTasks(incident.TaskOpen)
		w.do(201, "POST /incidents", `{"title":"the same capability","severity":"SEV-1"}`, nil)
		w.do(200, "POST /incidents/i-1/merge", `{"into":"i-2","reason":"the same"}`, nil)
		w.do(200, "POST /incidents/i-1/tasks", `{"id":"k-1","status":"done"}`, nil)
		if w.hasDoubt("c-1", api.DoubtPartnerUnconfirmed) {
			t.Error("the doubt has stayed")
		}
	})
}

// serveDistillation restarts the control plane with a configuration that has large-distilled.
func (w *noticeWorld) serveDistillation(base string) {
	w.stop()
	w.cfg.Models = []api.Model{{Name: "large"}, {Name: "large-distilled", Base: base}}
	w.start()
	w.awaitGateway()
}

func TestReach_ServedDerivativeIsADoubtUntilItIsCovered(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newHostedWorld(t)
		w.serveDistillation("")
		w.stopAt("L1", inIncident)
		w.stopAt("L3", inIncident)
		var stop api.Correction
		w.do(200, "GET /corrections/c-2", "", &stop)
		if !stop.Assessment.HasDoubt(api.DoubtDerivativeServed) || !slices.Equal(stop.Unreached.Derivatives, []string{"large-distilled"}) {
			t.Errorf("the stop has %+v and %+v", stop.Assessment, stop.Unreached)
		}
		if w.hasDoubt("c-1", api.DoubtDerivativeServed) || !w.awaitReach("large-distilled", api.ReachUnknown).Served {
			t.Error("the stop at L1 has the doubt, or the derivative is not shown as served")
		}

		w.do(201, "POST /corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["large-distilled"]},"reason":"internal"}`, nil)
		if w.hasDoubt("c-2", api.DoubtDerivativeServed) {
			t.Error("the doubt has outlived a stop of the derivative")
		}
		w.lift("c-3")
		if !w.hasDoubt("c-2", api.DoubtDerivativeServed) {
			t.Error("the doubt has not returned")
		}
		w.serveDistillation("large")
		w.awaitReach("large-distilled", api.ReachStopped)
		if w.hasDoubt("c-2", api.DoubtDerivativeServed) {
			t.Error("the doubt has outlived the derivative's base")
		}
	})
}

func TestReach_NothingIsStoppedWhileTheGatewayOnlyObserves(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newHostedWorld(t)
		if v := w.readIncident(); v.Reach != nil || v.Told != nil {
			t.Errorf("an incident without corrections has %v and %v", v.Reach, v.Told)
		}
		w.stopAt("L3", inIncident)
		w.awaitReach("api", api.ReachStopped)
		w.awaitReach("large-latest", api.ReachStopped)
		w.awaitReach("lab", api.ReachUnknown)
		w.observes.Store(true)
		w.awaitGateway()
		for _, row := range w.readIncident().Reach {
			if row.State != api.ReachUnknown {
				t.Errorf("%s is %s", row.Name, row.State)
			}
		}
	})
}

func TestReach_NextStepsLookBackAtEachStoppedModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newHostedWorld(t)
		w.stopAt("L3", inIncident)
		steps := slicesx.Filter(w.readIncident().OtherSteps, func(s api.Step) bool { return s.Action.Is(words.ListCustomers) })
		if len(steps) != 2 || !strings.HasPrefix(steps[0].Action.Command(), "andon callers usage --model large --since ") {
			t.Errorf("the steps are %+v", steps)
		}
	})
}

func (w *noticeWorld) findTold(name string) api.ToldRow {
	w.Helper()
	return slicesx.Find(w.readIncident().Told, func(r api.ToldRow) bool { return r.Name == name })
}

const urgentItem = "Urgent: the safety-critical customer support has not been told about i-1"

func TestTold_UntoldSafetyCriticalCustomerIsUrgent(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newHostedWorld(t)
		w.do(200, "POST /incidents/i-1/marking", `{"marking":{"tlp":"AMBER+STRICT"}}`, nil)
		w.stopAt("L3", inIncident)
		draft := w.held("dependants")
		row := w.findTold("support")
		if !row.Urgent || row.State != api.ToldNothing || row.Draft != draft.ID || row.Due.IsZero() {
			t.Errorf("the row is %+v", row)
		}
		w.says("/overview", urgentItem)
		if w.findTold("regulator").Kind != api.ToldAuthority || w.findTold("initech-cloud").Kind != api.ToldPartner {
			t.Errorf("the list is %+v", w.readIncident().Told)
		}

		w.do(200, "POST /notices/"+draft.ID+"/release", "", nil)
		w.until("the customer is told", func() bool { return w.findTold("support").IsTold() })
		if w.findTold("support").Message != draft.ID || strings.Contains(w.do(200, "GET /overview", "", nil), urgentItem) {
			t.Errorf("after the notice, the row is %+v", w.findTold("support"))
		}
	})
}

func TestTold_FailedNoticeStaysUrgent(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newHostedWorld(t)
		w.answer("globex-desk", 410)
		w.stopAt("L3", inIncident)
		w.until("the notice has failed", func() bool { return w.findTold("support").State == api.ToldFailed })
		w.says("/overview", urgentItem)
	})
}

func TestPartner_IsAskedOnceWhenAStopIsRaisedToL4(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newHostedWorld(t)
		w.stopAt("L3", inIncident)
		setLevel := func(level string) {
			w.do(200, "POST /corrections/c-1/level", `{"level":"`+level+`","reason":"a test"}`, nil)
		}
		setLevel("L4")
		w.held("partners")
		w.awaitTasks(incident.TaskOpen)
		setLevel("L3")
		if !w.hasDoubt("c-1", api.DoubtPartnerUnconfirmed) {
			t.Error("lowering the stop has ended the doubt")
		}
		w.do(200, "POST /incidents/i-1/tasks", `{"id":"k-1","status":"done"}`, nil)
		setLevel("L4")
		if w.hasDoubt("c-1", api.DoubtPartnerUnconfirmed) || w.countRequests() != 1 {
			t.Errorf("the partner is asked again, with %d requests", w.countRequests())
		}
	})
}

func TestReach_StopWithAnExceptionIsNotStopped(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newHostedWorld(t)
		w.stopAt("L3", `,"except":{"orgs":["initech"]}`+inIncident)
		w.says("/incidents/i-1", "Stop c-1 covers it, but has exceptions.")
		w.awaitReach("api", api.ReachUnknown)
	})
}

func TestTold_UrgentDraftsAreTheNextSteps(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newHostedWorld(t)
		w.do(200, "POST /incidents/i-1/marking", `{"marking":{"tlp":"AMBER+STRICT"}}`, nil)
		w.stopAt("L4", inIncident)
		drafts := []string{w.held("dependants").ID, w.held("partners").ID}
		w.awaitTasks(incident.TaskOpen)
		w.do(200, "POST /incidents/i-1/status", `{"to":"contained"}`, nil)
		for _, id := range drafts {
			if v := w.readIncident(); v.NextCommand != "andon notices approve "+id {
				t.Fatalf("while %s is a draft, the next step is %s", id, v.NextStep)
			}
			w.do(200, "POST /notices/"+id+"/release", "", nil)
		}
		w.do(200, "POST /incidents/i-1/severity", `{"harm":[{"harm":"hazard","status":"known"}]}`, nil)
		w.do(200, "POST /notices/"+w.held("customers").ID+"/release", "", nil)
		if v := w.readIncident(); !v.Step.Action.Is(words.CreateEval) {
			t.Errorf("after the notices, the next step is %s", v.NextStep)
		}
	})
}
