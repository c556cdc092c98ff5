package console

import (
	"cmp"
	"net/url"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// The titles of the steps that most incidents pass.
const (
	stepInvestigate = "Investigate"
	stepCorrect     = "Apply corrections"
	stepContain     = "Mark as contained"
	stepTest        = "Test the fix"
	stepRestore     = "Restore access"
	stepResolve     = "Resolve the incident"
	stepPostmortem  = "Write the postmortem"
)

// nextStep is something to do about an incident, with its one button.
type nextStep struct {
	Title   string // also identifies the step
	Says    string // the control plane's explanation
	Advice  string
	Who     string // who can take the step, if the reader cannot
	Due     time.Time
	Counts  *api.ActionCounts // what the step would have done to recent requests
	Command string            // only if no page does the same

	Button, Path string
	Object       string     // completes the button's label for screen readers
	Post         url.Values // if set, the button takes the step in one click

	Choices []stepChoice // the answers to a playbook's decision, which replace the button on the incident's page

	Done, Current bool

	operation *ops.Spec // that the reader needs for the button; nil if the button only opens a record
}

// requiring returns the step with the operation that its button leads to.
func (n nextStep) requiring(operation *ops.Spec) nextStep {
	n.operation = operation
	return n
}

// viewButton is the label of buttons that only open a record, which every reader can do.
const viewButton = "View"

func newLinkStep(title, button, path string) nextStep {
	return nextStep{Title: title, Button: button, Path: path}
}

func newViewStep(verb, object, path string) nextStep {
	return nextStep{Title: verb + " " + object, Button: viewButton, Object: object, Path: path}
}

func newDecisionStep(id string) nextStep {
	return newViewStep("Make", "decision "+id, kinds.Decision.Link(id))
}

func newApprovalStep(id string) nextStep {
	return newViewStep("Review", "approval request "+id, kinds.Approval.Link(id))
}

// newConfirmationStep returns the step that confirms a correction.
func newConfirmationStep(id string) nextStep {
	return newViewStep("Confirm", "correction "+id, kinds.Correction.Link(id)+"/ratify")
}

func newProgressStep(id string) nextStep {
	return nextStep{Title: stepRestore, Button: viewButton, Object: "restoration " + id, Path: kinds.Restoration.Link(id)}
}

func newTaskStep(incidentID, task string) nextStep {
	return nextStep{
		Title: "Finish task " + task, Button: "Complete", Object: "task " + task, Path: kinds.Incident.Link(incidentID) + "/tasks",
		Post:      url.Values{"item": {task}, "status": {incident.TaskDone}, "back": {"summary"}},
		operation: ops.SetTask.Spec,
	}
}

func newStatusStep(id string, to incident.Status) nextStep {
	label := "Mark as " + string(to)
	n := nextStep{Title: label, Button: label, Path: kinds.Incident.Link(id) + "/status", Post: url.Values{"to": {string(to)}}}
	if to == incident.StatusResolved {
		n.Title, n.Button = stepResolve, "Resolve"
	}
	return n.requiring(ops.SetStatus.Spec)
}

// consoleExplanations replace explanations that mention lists and files, which the console does not ask for.
var consoleExplanations = map[words.Verb]string{
	words.FindRelated: "find the callers who sent similar requests, so that you can block only them",
	words.CreateEval:  "when you have a fix, test it with the prompts that showed the problem",
}

// nextOf returns the control plane's next step for an incident, with a button in place of its command.
func nextOf(i api.IncidentRow) nextStep {
	if i.Step == nil {
		return nextStep{}
	}
	n := translateAction(&i, i.Step.Action)
	n.Says, n.Who = words.Join("; ", i.Step.Again, cmp.Or(consoleExplanations[i.Step.Action.Verb], i.Step.Says)), i.Step.Who
	if i.Step.Action != nil {
		n.Counts = i.Step.Action.Counts
	}
	if n.Path == "" || i.Step.Repairs != "" && i.Step.Action.Is(words.Stop, words.Block) { // a probe proposes one certain correction
		n.Command = i.Step.Action.Command()
	}
	if n.Who != "" && n.Button != viewButton {
		n.Button = ""
	}
	return n
}

func translateAction(i *api.IncidentRow, a *api.Action) nextStep {
	base := kinds.Incident.Link(i.ID)
	playbook := "/playbooks/" + url.PathEscape(a.ID)
	forIncident := "incident=" + url.QueryEscape(i.ID)
	switch a.Verb {
	case words.FindRelated:
		return newLinkStep(stepInvestigate, "Find related callers", base+"/investigation")
	case words.ListRequests:
		return newLinkStep(stepInvestigate, "Find the callers", "/requests")
	case words.Failover, words.Rollback:
		return newLinkStep(stepCorrect, labelAction(a), linkToAction(a))
	case words.Block, words.Filter:
		return newExactStep(i.ID, a)
	case words.Stop:
		if a.Has("session") || a.Has("version") || a.Counts != nil {
			return newExactStep(i.ID, a)
		}
		if i.Agent != nil {
			return newLinkStep(stepCorrect, "Stop this agent", newCaseAgentRow(*i.Agent).StopLink()+"&"+forIncident)
		}
		closesGap := (i.InForce > 0 || i.Status.Contained()) && i.Step != nil && i.Step.Repairs == "" && i.Step.Again == ""
		if closesGap { // It stops a derivative or a version, and not the incident's own subject.
			return newLinkStep("Stop what is still served", "Review the stop", linkToStopAtLevel(a))
		}
		return newLinkStep(stepCorrect, "Choose a correction", stopFor(*i))
	case words.ListModels, words.Suggest:
		return newLinkStep(stepCorrect, "Choose a correction", addCorrectionPath(i))
	case words.ListKeys:
		return newViewStep("Check", "the API keys", "/settings/keys")
	case words.ShowTraffic:
		return newViewStep("Check", "the usage sources", linkToAction(a))
	case words.Contain:
		return newLinkStep(stepCorrect, "Contain with "+a.ID, playbook+"?do=stop-gap&"+forIncident)
	case words.RunPlaybook:
		return newLinkStep(stepCorrect, "Start "+a.ID, playbook+"?"+forIncident)
	case words.ApproveNotice:
		return newViewStep("Send", "notice "+a.ID, kinds.Notice.Link(a.ID))
	case words.SendNotice:
		return newTellingStep(i.ID, a.Get("org"))
	case words.ShowRun:
		return newViewStep("Continue", "playbook run "+a.ID, kinds.Run.Link(a.ID))
	case words.AdvanceRun:
		return translateAction(i, words.ShowRun.On(a.Get("run")))
	case words.Ratify:
		return newConfirmationStep(a.ID)
	case words.ShowCase:
		return newViewStep("Review", "case "+a.ID, kinds.TriageCase.Link(a.ID))
	case words.ShowDecision:
		return newDecisionStep(a.ID)
	case words.Approve, words.ShowApproval:
		return newApprovalStep(a.ID)
	case words.CreateEval, words.RunEval:
		return newLinkStep(stepTest, stepTest, base+"/evals")
	case words.Pin:
		return newLinkStep("Serve the fix", "Review the pin", linkToPin(a))
	case words.ChangeLevel:
		return newLinkStep(stepTest, "Lower "+a.ID+" to L3", kinds.Correction.Link(a.ID)+"/level?level=L3")
	case words.ShowEval:
		return newLinkStep(stepTest, "View evals", base+"/evals")
	case words.Restore, words.Lift:
		if path := linkToFailovers(a); path != "" {
			return newLinkStep(stepRestore, labelAction(a), path)
		}
		if a.Verb == words.Lift && i.Status != incident.StatusRecovering { // during recovery, stages come first
			return newLinkStep(stepRestore, "Lift "+a.ID, kinds.Correction.Link(a.ID)+"/lift")
		}
		return newLinkStep(stepRestore, stepRestore, "/restorations/new?"+forIncident+selectCorrections(a))
	case words.Criteria:
		return newLinkStep(stepRestore, "Record criteria", kinds.Correction.Link(a.ID)+"/criteria")
	case words.ShowRestoration:
		return newProgressStep(a.ID)
	case words.SetStatus:
		n := newStatusStep(i.ID, incident.Status(a.Get("status")))
		if a.Has("reason") {
			n.Post.Set("reason", a.Get("reason"))
		}
		return n
	case words.MarkIncident:
		return newLinkStep("Add the approvers to the need-to-know list", "Change sharing", kinds.Incident.Link(a.ID)+"/details?edit=marking#edit-marking")
	case words.SetSeverity:
		if a.Has("harm") {
			return newLinkStep("Record the harm", "Record harm", base+"/details?edit=severity")
		}
		return newLinkStep("Confirm the severity", "Set severity", base+"/details?edit=severity")
	case words.AddCorrection:
		correction := a.Get("correction")
		return nextStep{Title: "Link correction " + correction, Button: "Link " + correction, Path: base + "/describe", Post: url.Values{"corrections": {correction}}}
	case words.CompleteTask:
		return newTaskStep(a.ID, a.Get("change"))
	case words.CloseIncident:
		return newLinkStep("Close the incident", "Close incident", base+"/details?edit=close#edit-close")
	case words.ShowPostmortem:
		return newLinkStep(stepPostmortem, "Open postmortem", base+"/postmortem")
	case words.ShowIncident:
		return newViewStep("Continue in", "incident "+a.ID, kinds.Incident.Link(a.ID))
	}
	return nextStep{Title: "Continue in a terminal"}
}

// newExactStep returns the step that confirms exactly the correction of an action. If no form can express it, the step
// has no button, because a form for the incident's subject could restrict innocent callers.
func newExactStep(incidentID string, a *api.Action) nextStep {
	if !a.Has("incident") {
		a = a.OptionalFlag("incident", incidentID)
	}
	path := linkToStopAtLevel(a)
	if path == "" {
		return nextStep{Title: stepCorrect}
	}
	button := labelAction(a)
	if button == "" {
		button = "Review the " + cmp.Or(correctionVerbs[a.Verb], "correction")
	}
	return newLinkStep(stepCorrect, button, path).requiring(ops.CreateCorrection.Spec)
}

// linkToStopAtLevel is linkToAction for a stop that may name its level.
func linkToStopAtLevel(stop *api.Action) string {
	others := slicesx.Filter(stop.ListValues(), func(v api.NamedValue) bool { return v.Name != "level" })
	path := linkToAction(&api.Action{Verb: stop.Verb, ID: stop.ID, Values: others})
	if path == "" || !stop.Has("level") {
		return path
	}
	return path + "&level=" + url.QueryEscape(stop.Get("level"))
}

// translateDoubt returns a link to the page that does the same as a doubt's command, or nil if there is none.
func translateDoubt(doubt api.Doubt) *nextStep {
	action := doubt.Action
	switch {
	case action.Is(words.ListGateways):
		return &nextStep{Button: "View gateways", Path: "/gateways"}
	case action.Is(words.ListModels):
		return &nextStep{Button: "View models", Path: "/models"}
	case action.Is(words.ListKeys):
		return &nextStep{Button: "View API keys", Path: "/settings/keys"}
	case action.Is(words.Probe) && action.ID != "":
		return &nextStep{Button: "View probes", Path: kinds.Correction.Link(action.ID) + "#probes"}
	case action.Is(words.ShowTraffic):
		return &nextStep{Button: "View usage sources", Path: "/sources"}
	case action.Is(words.DisableActuator):
		return &nextStep{Button: "Disable " + action.ID, Path: linkToAction(action)}
	}
	return nil
}

// selectCorrections returns the rest of a query that selects the corrections which an action names. It is empty if the
// action names their incident.
func selectCorrections(a *api.Action) (query string) {
	for _, id := range a.ListIDs() {
		found := kinds.Find(id)
		if found == nil || found[0] == kinds.Incident {
			break
		}
		query += "&correction=" + url.QueryEscape(id)
	}
	return query
}

// Line returns the step for a list.
func (n nextStep) Line() string {
	return words.Join(": ", n.Who, cmp.Or(n.Says, n.Title), n.Command)
}

// Explanation returns Says as a sentence, or "" if it only repeats the button.
func (n nextStep) Explanation() string {
	if n.Says == "" || capital(n.Says) == n.Button {
		return ""
	}
	return sentence(capital(n.Says))
}
