package status

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

// maxSimilarItems is how many items of one kind the status lists, unless each is a separate harm.
const maxSimilarItems = 5

// outlook is what waits for people, and who they are.
type outlook struct {
	Waiting []api.WaitingItem `json:"waiting"`
	OnCall  []string          `json:"on_call"`          // "safety ann, bea"
	Unread  []string          `json:"unread,omitempty"` // what could not be read, and why
	Hidden  []string          `json:"hidden,omitempty"` // what the role may not read
	Drills  []plan.DrillDue   `json:"drills,omitempty"`

	Outages      []api.Outage      `json:"outages,omitempty"`
	Failovers    []api.Failover    `json:"failovers,omitempty"`
	Actuators    []api.Actuator    `json:"actuators,omitempty"`
	Restorations []api.Restoration `json:"restorations,omitempty"`

	Recent *api.RecentRequests `json:"recent,omitzero"`
}

// status is all that the control plane says at once.
type status struct {
	overview
	outlook
	At        time.Time      `json:"at,omitzero"`
	Incidents jsontext.Value `json:"incidents,omitzero"` // open ones with their next step, for programs
	Rosters   jsontext.Value `json:"rosters,omitzero"`
	Next      string         `json:"next,omitempty"` // there are more corrections

	Summary *api.CorrectionSummary `json:"correction_summary,omitzero"` // set if Corrections has only the most important ones
}

// describeOnCall returns a text such as "ann and bea (roster safety)".
func (s *status) describeOnCall() string {
	var rosters []api.OnCallRoster
	if err := json.Unmarshal(s.Rosters, &rosters); err != nil || len(rosters) == 0 {
		return strings.Join(s.OnCall, "; ")
	}
	var parts []string
	for _, roster := range rosters {
		if len(roster.OnCall) > 0 {
			parts = append(parts, words.And(roster.OnCall)+" (roster "+roster.Name+")")
		}
	}
	return strings.Join(parts, "; ")
}

// chooseNext returns the most urgent item that the reader can act on, with the command to suggest for it. The result
// is empty if there is no such item.
func chooseNext(all []api.WaitingItem) api.WaitingItem {
	i := slices.IndexFunc(all, canActOn)
	if i < 0 {
		return api.WaitingItem{}
	}
	t := all[i]
	if t.OrAction.CommandOr(t.Or) != "" { // do not favor one of two opposite decisions
		return api.WaitingItem{Action: problem.Find(t.Kind).List}
	}
	if t.Step != nil && (t.Step.Action.Command() != t.Action.Command() || t.Case != "" && t.Action.Is(words.ShowCase)) {
		t.Step = nil
	}
	return t
}

func canActOn(t api.WaitingItem) bool {
	return (t.Yours || t.For == "") && t.Kind != problem.Mute.Name && t.Action.CommandOr(t.Do) != ""
}

// addItems adds what needs attention, which the control plane has sorted by urgency. chores is the line for the folded
// chores, if any.
func (s *screen) addItems(items []api.WaitingItem, chores string) {
	part := s.addSection(section{heading: []term.Text{term.Textf("%s", term.Caution("Needs your attention"))}, weight: 16})
	next := chooseNext(items)
	nextAt := slices.IndexFunc(items, canActOn)
	seen := map[string]int{}
	for i := range items {
		t := &items[i]
		b := s.formatItem(t, term.ActionOr(next.Action, next.Do))
		seen[t.Kind]++
		isHarm := t.Harm || t.Severity != "" || t.Kind == problem.Outage.Name || t.Kind == problem.Agent.Name
		b.isRepeat = seen[t.Kind] > 1 && !isHarm // A queue of held requests must not push an outage off the screen.
		switch {
		case t.Kind == problem.Unlisted.Name:
			b.isRepeat = i > 0 // It gives way to every real problem.
		case i == 0 || i == nextAt:
			b.noun = ""
		case b.isRepeat && seen[t.Kind] > maxSimilarItems && !s.showsAll:
			s.countOmitted(b.noun, 1)
			continue
		}
		s.addBlock(part, b)
	}
	if chores != "" {
		s.addBlock(part, s.newTextBlock("", "  ", chores+". To list them, add --chores."))
	}
}

// formatItem returns an item with its commands. It leaves out the command next, which ends the output.
func (s *screen) formatItem(t *api.WaitingItem, next term.Text) block {
	mark := "  "
	if t.Late && !t.Chore {
		mark = "! "
	}
	b := s.newTextBlock(problem.Find(t.Kind).Noun, mark, s.describeItem(t))
	paintWord(&b, incident.Severity(t.Severity))
	if details := findDetails(t); details != "" {
		b.lines = append(b.lines, s.wrapLines(textIndent, details+".", screenRows)...)
	}
	if t.Kind == problem.Unlisted.Name && t.Details != "" { // It ends with a line to copy, so it is not wrapped.
		b.lines = append(b.lines, term.TextOf(textIndent+term.Tidy(t.Details)))
	}
	if t.Kind == problem.Hold.Name && problem.Hold.List.Command() != next.Plain() {
		b.appendCommand(s.Render(term.TextOf(problem.Hold.List))) // Read it before you decide.
	}
	action := term.ActionOr(t.Action, t.Do)
	opposite := term.ActionOr(t.OrAction, t.Or)
	if action.Plain() != next.Plain() || !opposite.IsEmpty() {
		b.appendCommand(s.Render(action))
	}
	if !opposite.IsEmpty() {
		b.appendCommand("or " + s.Render(opposite))
	}
	return b
}

// findDetails returns the sentence below the title of a case or an outage, if there is one.
func findDetails(t *api.WaitingItem) string {
	cause, repeatsTitle := strings.CutPrefix(t.Details, t.Title+": ")
	switch {
	case repeatsTitle && (t.Kind == problem.Outage.Name || t.Kind == problem.Case.Name):
		return words.Capital(cause)
	case t.Kind == problem.Case.Name && t.Case != "":
		return t.Details
	}
	return ""
}

// formatTitle returns the text that follows an item's ID and severity.
func formatTitle(t *api.WaitingItem) string {
	switch {
	case t.Kind == problem.Outage.Name && findDetails(t) == "": // Its details say more than its title.
		return t.Details
	case t.Case != "" && t.Action.Is(words.ShowCase): // No check of Andon has opened it, so it may have someone else's words.
		return strconv.Quote(t.Title)
	}
	return t.Title
}

// describeItem says what needs attention, from whom, and by when.
func (c *command) describeItem(t *api.WaitingItem) string {
	details := whom(t)
	switch {
	case t.Due.IsZero():
	case t.Kind == problem.Hold.Name:
		details += ", expires " + words.Until(t.Due, c.Now())
	default:
		details += ", due " + words.Until(t.Due, c.Now())
	}
	if t.Title != "" {
		return words.Join("  ", cmp.Or(t.Case, t.ID), t.Severity, formatTitle(t), words.Until(t.Since, c.Now())) + details
	}
	says := term.Tidy(t.Says)
	if t.Kind == problem.Unlisted.Name { // A command in a caller's text must not be shown as one.
		return says + details
	}
	if t.Kind == problem.Hold.Name { // The long form only adds a command.
		says = cmp.Or(term.Tidy(t.Summary), says)
	}
	if details != "" {
		says = strings.TrimRight(says, ".")
	}
	return c.Render(term.TextOf(term.Prose(says))) + details
}

// whom says whom an item waits for, unless its text does, and how to reach them.
func whom(t *api.WaitingItem) (text string) {
	if t.For != "" && t.Kind == problem.OnCall.Name { // "for" would read as on call for them
		text = "; " + t.For + " can fix this"
	} else if t.For != "" && !t.SaysWho {
		text = ", waiting for " + t.For
	}
	reach := slicesx.Map(t.Call, func(ch api.Channel) string { return ch.Contact + " " + ch.Address })
	if reach != nil {
		text += " (" + strings.Join(reach, ", ") + ")"
	}
	return text
}

// foldChores removes the chores from the items, and returns their one line. A single chore needs no folding.
func foldChores(all []api.WaitingItem) (rest []api.WaitingItem, chores string) {
	rest = slicesx.Filter(all, func(t api.WaitingItem) bool { return !t.Chore })
	if len(all)-len(rest) < 2 {
		return all, ""
	}
	return rest, api.DescribeChores(all)
}
