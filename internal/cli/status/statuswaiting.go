package status

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/actuator"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

// shownTodos is how many of a kind are printed.
const shownTodos = 5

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
}

// status is all that the control plane says at once.
type status struct {
	overview
	outlook
	At        time.Time      `json:"at,omitzero"`
	Incidents jsontext.Value `json:"incidents,omitzero"` // open ones with their next step, for programs
	Rosters   jsontext.Value `json:"rosters,omitzero"`
	Next      string         `json:"next,omitempty"` // there are more corrections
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

// describeOlderControl says what is unread if the control plane has no overview. The text is part of the JSON output.
func describeOlderControl() string {
	return "the items that need attention, because the control plane runs an older release. Upgrade it. Until then, use: " +
		words.Join(", ", allOf["approval"].Command(), allOf["incident"].Command(), allOf["on-call"].Command())
}

// status asks for the overview. A control plane of an earlier release has none: it is
// asked for its gateways and for what is in force.
func (c *command) status(ctx context.Context, cl *term.Client) (*status, error) {
	s := &status{}
	err := ops.Call(ops.GetOverview).Message.Do(ctx, &cl.Client, s)
	if err == nil && s.Next != "" {
		var rest api.CorrectionList
		rest, err = cl.Corrections(ctx, false, s.Next)
		s.Corrections, s.Next = append(s.Corrections, rest.Corrections...), ""
		return s, err
	}
	if p := (*term.Problem)(nil); !errors.As(err, &p) || p.Status != http.StatusNotFound {
		return s, err
	}
	o, err := c.overview(ctx, cl)
	if err != nil {
		return nil, err
	}
	return &status{overview: *o, outlook: outlook{Waiting: []api.WaitingItem{}, OnCall: []string{}, Unread: []string{describeOlderControl()}}}, nil
}

// chooseNext returns the most urgent item that the reader can act on, with the command to suggest for it. The result
// is empty if there is no such item.
func chooseNext(all []api.WaitingItem) api.WaitingItem {
	i := slices.IndexFunc(all, func(t api.WaitingItem) bool {
		return (t.Yours || t.For == "") && t.Kind != "mute" && t.Action.CommandOr(t.Do) != ""
	})
	if i < 0 {
		return api.WaitingItem{}
	}
	t := all[i]
	if t.OrAction.CommandOr(t.Or) != "" { // do not favor one of two opposite decisions
		return api.WaitingItem{Action: allOf[t.Kind]}
	}
	if t.Step != nil && (t.Step.Action.Command() != t.Action.Command() || t.Case != "" && t.Action.Is(words.ShowCase)) {
		t.Step = nil
	}
	return t
}

// printItem prints an item that needs attention. It leaves out the command next, which ends the output.
func (c *command) printItem(t *api.WaitingItem, next term.Text) {
	mark := "  "
	if t.Late && !t.Chore {
		mark = "! "
	}
	details := whom(t)
	switch {
	case t.Due.IsZero():
	case t.Kind == "hold":
		details += ", expires " + words.Until(t.Due, c.Now())
	default:
		details += ", due " + words.Until(t.Due, c.Now())
	}
	ending := term.TextOf(details)
	commands := term.JoinTexts(", or ", term.ActionOr(t.Action, t.Do), term.ActionOr(t.OrAction, t.Or))
	if !commands.IsEmpty() && commands.Plain() != next.Plain() {
		ending = term.Textf("%s: %s", details, commands)
	}
	c.Printf("%s%s%s\n", mark, c.describeItem(t, !ending.IsEmpty()), ending)
	if t.Kind == "triage" && t.Case != "" && t.Details != "" {
		c.Printf("    %s.\n", c.Cut(t.Details, 250))
	}
}

// formatTitle returns the text that follows an item's ID and severity.
func (c *command) formatTitle(t *api.WaitingItem) string {
	switch {
	case t.Kind == "outage": // Its details are the headline with the provider's errors.
		return c.Cut(t.Details, 250)
	case t.Case != "" && t.Action.Is(words.ShowCase): // No check of Andon has opened it, so it may have someone else's words.
		return c.Cut(strconv.Quote(t.Title), 150)
	}
	return c.Cut(t.Title, 150)
}

// describeItem returns the beginning of an item's line. If the line continues, the text loses its final period.
func (c *command) describeItem(t *api.WaitingItem, continues bool) term.Text {
	if t.Title != "" {
		return term.JoinTexts("  ",
			term.TextOf(cmp.Or(t.Case, t.ID)),
			term.TextOf(incident.Severity(t.Severity)),
			term.TextOf(c.formatTitle(t)),
			term.TextOf(words.Until(t.Since, c.Now())),
		)
	}
	says := c.Cut(t.Says, 250)
	if continues {
		says = strings.TrimRight(says, ".")
	}
	return term.TextOf(term.Prose(says))
}

// printLook prints it, and nothing where there is nothing. chores is the line for the folded chores, if any.
func (c *command) printLook(s *status, chores string, next term.Text) {
	o := &s.outlook
	count := map[string]int{}
	printed := len(o.Waiting) > 0 || chores != ""
	if printed {
		c.Printf("%s\n", term.Caution("Needs your attention"))
	}
	for _, t := range o.Waiting {
		count[t.Kind]++
	}
	shown := map[string]int{}
	for _, t := range o.Waiting {
		if shown[t.Kind]++; shown[t.Kind] <= shownTodos {
			c.printItem(&t, next)
		} else if shown[t.Kind] == shownTodos+1 {
			more := term.Textf("… and %d more of this kind", count[t.Kind]-shownTodos)
			c.Printf("  %s\n", term.JoinTexts(": ", more, term.TextOf(allOf[t.Kind])))
		}
	}
	if chores != "" {
		c.Printf("  %s. To list them: %s\n", chores, term.ShowStatus.With("--chores"))
	}
	for _, a := range o.Actuators {
		c.Printf("%s\n", actuator.Describe(&a))
		printed = true
	}
	for _, r := range o.Restorations {
		if r.State == "running" || r.State == "waiting" { // the others are among what waits
			c.Printf("Restoration %s is %s: %s.\n  %s.\n", r.ID, r.State, c.Cut(r.Says, 150), term.Prose(words.Capital(c.Cut(r.Next.Says, 150))))
			printed = true
		}
	}
	if len(o.OnCall) > 0 {
		c.Printf("On call: %s\n", s.describeOnCall())
		printed = true
	}
	if len(o.Drills) > 0 && o.Drills[0].Last != nil { // the halt drill
		c.Printf("Halt drill: %s\n", term.Prose(c.Cut(o.Drills[0].Text(), 150)))
		printed = true
	}
	if len(o.Hidden) > 0 {
		c.Printf("Your role does not allow you to see: %s.\n", strings.Join(slicesx.Map(o.Hidden, words.NameOverviewPart), ", "))
		printed = true
	}
	for _, u := range o.Unread {
		c.PrintWarning("Could not read %s", term.Prose(c.Cut(u, 250)))
		printed = true
	}
	if printed {
		c.Printf("\n")
	}
}

// whom says whom an item waits for, unless its text does, and how to reach them.
func whom(t *api.WaitingItem) (text string) {
	if t.For != "" && t.Kind == "on-call" { // "for" would read as on call for them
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

// allOf is the command that lists all of a kind.
var allOf = map[string]*words.Action{
	"actuator":     words.ListActuators.With(),
	"after-action": term.ListPostmortems.With(),
	"agent":        words.ListAgents.With(),
	"alerts":       words.ListAlerts.With("list"),
	"answer":       term.ListApprovals.With("--all"),
	"appeal":       words.ListAppeals.With(),
	"approval":     term.ListApprovals.With(),
	"authority":    words.ShowCA.With(),
	"change":       words.ListChanges.With(),
	"cluster":      term.ShowStatus.With(),
	"concern":      term.ListConcerns.With(),
	"custody":      term.ListCustody.With(),
	"decision":     term.ListDecisions.With(),
	"detector":     words.ListOutcomes.With(),
	"drill":        words.RunDrill.With("list"),
	"failover":     words.ListModels.With(),
	"filing":       term.ListFilings.With(),
	"gateway":      words.ListGateways.With(),
	"hold":         term.ListHeld.With(),
	"incident":     term.ListIncidents.With(),
	"lapsed":       term.ListCorrections.With("--all"),
	"ledger":       words.ListWitnesses.With(),
	"legal-order":  term.ListLegalOrders.With(),
	"mute":         term.ListMutes.With(),
	"notice":       term.ListNotices.With(),
	"on-call":      words.ShowOnCall.With(),
	"outage":       words.ListModels.With(),
	"plan":         term.ShowPlan.With(),
	"probe":        term.ListCorrections.With(),
	"ratification": term.ListCorrections.With(),
	"restoration":  term.ListRestorations.With(),
	"restored":     words.Adopt.With(),
	"review":       words.ListReviews.With(),
	"run":          words.AdvanceRun.With(),
	"source":       words.ShowTraffic.With("--sources"),
	"task":         term.ListIncidents.With(),
	"triage":       term.ListCases.With(),
}
