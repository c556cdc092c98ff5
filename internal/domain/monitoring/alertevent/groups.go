package alertevent

import (
	"fmt"
	"slices"
	"strings"

	"andon/internal/lib/slicesx"
)

// Group is a plain name for several events. A destination can list it in place of them.
type Group struct {
	Name   string
	Help   string
	Events []Explained
}

// Explained is an event with its explanation for the help.
type Explained struct {
	Name string
	Help string
}

// Groups has each event once. The last element has no name, because its events have to be listed one by one.
var Groups = []Group{
	{"problems", "Something is wrong now.", []Explained{
		{Case, "A case is new, has become worse or has missed its deadline."},
		{Page, "The person on call must look at a case. This needs a roster in the plan."},
		{Incident, "An incident is SEV-1 or SEV-2, or one of its cases has become worse."},
		{Gateway, "No gateway is left, or one keeps crashing, is silent or has the wrong policy."},
		{Probe, "Test requests found a correction ineffective, too broad or bypassed."},
		{Actuator, "An actuator is not confirmed in time, or its target came back."},
		{Restoration, "A stage of a restoration has failed, has no data or is taking too long."},
		{Alarm, "Andon has another problem, such as a full disk."},
	}},
	{"changes", "What callers get has changed.", []Explained{
		{Access, "Someone stopped a model, failed it over or restored it."},
		{Failover, "Gateways have automatically sent a model's requests to its fallback."},
		{Ending, "A correction is about to expire or has expired, or a mute has ended."},
		{Refusal, "A filter matches most requests, or a caller has used up a long limit."},
	}},
	{"tasks", "Someone has to act before a deadline.", []Explained{
		{Approval, "A change needs approval, or a correction needs confirmation."},
		{Decision, "A decision must be made."},
		{Hold, "A filter holds a request (at most every 10 minutes per caller and filter)."},
		{Filing, "A filing was created, half its time has passed, or it is due in two hours."},
		{Overdue, "A deadline has passed. The alert repeats after an hour, and then daily."},
	}},
	{"security", "Someone may be misusing Andon itself.", []Explained{
		{Glass, "An operator skipped approvals with --break-glass."},
		{SplitView, "A gateway has seen a different history of the audit log."},
		{Revoked, "A key, token or gateway credential was revoked."},
		{Endpoint, "Another destination was disabled or deleted."},
	}},
	{"readiness", "Your preparation needs work.", []Explained{
		{RosterGap, "An on-call roster has a gap now or within 24 hours."},
		{Drill, "A drill is due or has ended, or an exercise has delivered a scripted event."},
		{Detector, "A source of signals has raised mostly false alarms."},
	}},
	{"", "These events are in no group:", []Explained{
		{Pull, "An operator applied a hard stop, which ends running requests."},
		{Correction, "Any correction began, changed or ended. No destination gets this by default."},
	}},
}

// ListNames returns the names of all groups, and then those of all events.
func ListNames() []string {
	var groups, events []string
	for _, group := range Groups {
		if group.Name != "" {
			groups = append(groups, group.Name)
		}
		for _, event := range group.Events {
			events = append(events, event.Name)
		}
	}
	return append(groups, events...)
}

// Expand replaces each group in a list by those of its events that suit the destination. Other names stay as they are.
func Expand(names []string, suits func(event string) bool) (events []string) {
	for _, name := range names {
		index := slices.IndexFunc(Groups, func(group Group) bool { return group.Name == name })
		if index < 0 || name == "" {
			events = slicesx.AppendUnique(events, name)
			continue
		}
		for _, event := range Groups[index].Events {
			if suits(event.Name) {
				events = slicesx.AppendUnique(events, event.Name)
			}
		}
	}
	return events
}

// FormatHelp returns the groups and their events for the help of a command. An empty line follows each group.
func FormatHelp() string {
	var help strings.Builder
	for _, group := range Groups {
		if group.Name == "" {
			fmt.Fprintf(&help, "  %s\n", group.Help)
		} else {
			fmt.Fprintf(&help, "  %-14s %s\n", group.Name, group.Help)
		}
		for _, event := range group.Events {
			fmt.Fprintf(&help, "    %-12s %s\n", event.Name, event.Help)
		}
		help.WriteString("\n")
	}
	return help.String()
}
