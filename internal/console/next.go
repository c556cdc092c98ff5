package console

import (
	"net/url"

	"andon/api"
	"andon/internal/lib/words"
)

// nextStep is what to do next about an incident, with the pages that do it in place of its command.
type nextStep struct {
	Says    string
	Command string       // only if no page does the same
	Buttons []nextButton // none if the reader cannot take the step, or the form is right below
	Status  string       // that it sets
	Form    string       // of the incident's page, which is open for it
}

// nextButton leads to the page on which the next step is taken.
type nextButton struct{ Says, Path string }

// nextOf returns the next step of an incident.
func nextOf(i api.IncidentRow) (n nextStep) {
	if i.Step == nil {
		return n
	}
	a := i.Step.Action
	id := url.PathEscape(a.ID)
	button := func(says, path string) { n.Buttons = append(n.Buttons, nextButton{says, path}) }
	var does string // what the action does, unless the step says so
	switch a.Verb {
	case words.FindRelated:
		button("Find related callers", "/related?like="+url.QueryEscape(i.ID))
		button("Restrict…", stopFor(i))
	case words.CreateEval:
		button("Add an eval…", "#add-evaluation")
	case words.RunEval:
		does = "run eval " + a.ID
		button("Run "+a.ID+"…", "#run-"+id)
	case words.ShowEval:
		button("View evals", "#evaluations")
	case words.ShowPostmortem:
		button("Open the postmortem", "/incidents/"+id+"/review")
	case words.Stop, words.Block, words.ListModels, words.Suggest:
		if button("Restrict…", stopFor(i)); i.Step.Repairs != "" { // a probe proposes one certain correction
			n.Command = a.Command()
		}
	case words.Contain:
		button("Contain it with "+a.ID+"…", "/playbooks/"+id+"?do=stop-gap&incident="+url.QueryEscape(i.ID))
	case words.RunPlaybook:
		button("Start "+a.ID+"…", "/playbooks/"+id+"?incident="+url.QueryEscape(i.ID))
	case words.ShowDecision:
		button("Decide…", "/decisions/"+id)
	case words.Approve:
		does = "answer " + a.ID
		button("Answer "+a.ID+"…", "/approvals/"+id)
	case words.Restore:
		if len(i.Restorable) > 0 { // the button is added below
			break
		}
		does = "restore " + a.ID + " in stages"
		button("Restore "+a.ID+" in stages…", "/corrections/"+id+"/restore")
	case words.Lift:
		does = "lift " + a.ID
		button("Restore "+a.ID+" in stages…", "/corrections/"+id+"/restore")
		button("Lift it at once…", "/corrections/"+id+"/lift")
	case words.ShowRestoration:
		button("Follow the restoration", "/restorations/"+id)
	case words.SetStatus:
		does, n.Status = "set the status to "+a.Args[0], a.Args[0]
	case words.SetSeverity:
		n.Form = "severity"
		button("Severity and harm…", "#do-severity")
	case words.AddCorrection:
		correction := a.Args[1] // the value of --correction
		does, n.Form = "add "+correction+" to the incident", "describe"
		button("Add "+correction+"…", "#do-title")
	case words.CompleteTask:
		does = "mark the task as done"
		button("Tasks", "/incidents/"+id+"#tasks")
	case words.CloseIncident:
		does, n.Form = "close the incident", "close"
		button("Close it…", "#do-close")
	case words.ShowIncident:
		does = "it goes on in " + a.ID
		button("Open "+a.ID, "/incidents/"+id)
	default:
		n.Command = a.Command()
	}
	if len(i.Restorable) > 0 {
		button("Restore "+i.Restorable[0]+" in stages…", "/corrections/"+url.PathEscape(i.Restorable[0])+"/restore")
	}
	n.Says = words.Join(": ", i.Step.Who, words.Join("; ", i.Step.Again, i.Step.Says), does)
	if i.Step.Who != "" {
		return nextStep{Says: n.Says, Command: n.Command}
	}
	return n
}

// Line returns the step for a list.
func (n nextStep) Line() string { return words.Join(": ", n.Says, n.Command) }
