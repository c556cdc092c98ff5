package console

import (
	"net/url"
	"regexp"
	"strings"

	"andon/api"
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

// shellWords matches the commands and flags within the line of a next step.
var shellWords = regexp.MustCompile(` \(andon .*?\)([;,])| with --harm|: stop one of these models, with --incident \S+`)

// nextOf returns the next step of an incident.
func nextOf(i api.IncidentRow) (n nextStep) {
	command := i.NextCommand
	if at := strings.Index(": "+i.NextStep, ": andon "); command == "" && at >= 0 {
		command = i.NextStep[at:]
	}
	why := strings.TrimSuffix(strings.TrimSuffix(i.NextStep, command), ": ")
	args := append(strings.Fields(command), "", "", "", "", "", "")
	id := url.PathEscape(args[2])
	button := func(says, path string) { n.Buttons = append(n.Buttons, nextButton{says, path}) }
	var does string // what the command does, unless why says so
	switch verb := args[1] + " " + args[2]; {
	case args[1] == "stop", args[1] == "block", args[1] == "models":
		if button("Restrict…", stopFor(i)); !strings.Contains(why, "contain it") { // a probe proposes one certain correction
			n.Command = command
		}
	case verb == "playbook stop-gap":
		button("Contain it with "+args[3]+"…", "/playbooks/"+url.PathEscape(args[3])+"?do=stop-gap&incident="+url.QueryEscape(i.ID))
	case verb == "playbook run":
		button("Start "+args[3]+"…", "/playbooks/"+url.PathEscape(args[3])+"?incident="+url.QueryEscape(i.ID))
	case verb == "decide show":
		button("Decide…", "/decisions/"+url.PathEscape(args[3]))
	case args[1] == "approve":
		does = "answer " + args[2]
		button("Answer "+args[2]+"…", "/approvals/"+id)
	case args[1] == "restore":
		does = "restore " + args[2] + " in stages"
		button("Restore "+args[2]+" in stages…", "/corrections/"+id+"/restore")
	case args[1] == "lift":
		does = "lift " + args[2]
		button("Restore "+args[2]+" in stages…", "/corrections/"+id+"/restore")
		button("Lift it at once…", "/corrections/"+id+"/lift")
	case verb == "restorations show":
		button("Follow the restoration", "/restorations/"+url.PathEscape(args[3]))
	case verb == "incident status":
		does, n.Status = "set the status to "+args[4], args[4]
	case verb == "incident severity":
		n.Form = "severity"
		button("Severity and harm…", "#do-severity")
	case verb == "incident describe":
		does, n.Form = "add "+args[5]+" to the incident", "describe"
		button("Add "+args[5]+"…", "#do-title")
	case verb == "incident task":
		does = "mark the task as done"
		button("Tasks", "/incidents/"+url.PathEscape(args[3])+"#tasks")
	case verb == "incident close":
		does, n.Form = "close the incident", "close"
		button("Close it…", "#do-close")
	case verb == "incident show":
		does = "it goes on in " + args[3]
		button("Open "+args[3], "/incidents/"+url.PathEscape(args[3]))
	default:
		n.Command = command
	}
	n.Says = strings.Trim(shellWords.ReplaceAllString(why, "$1")+": "+does, ": ")
	if i.NextCommand == "" {
		return nextStep{Says: n.Says, Command: n.Command}
	}
	return n
}

// Line returns the step for a list.
func (n nextStep) Line() string { return strings.Trim(n.Says+": "+n.Command, ": ") }
