package prepare

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/authority"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

var declineApproval = words.NewVerb("approval.decline", "approvals", "decline")

func (c *command) planShowCmd() *cobra.Command {
	var version int
	var proposed string
	cmd := &cobra.Command{
		Use: "show", Short: "Show a summary of the active plan", Args: cobra.NoArgs,
		Long:    "Summarize the active plan, an earlier version, or a plan that is waiting for approval. To get the\nwhole plan, add -o json.",
		Example: "  andon plan show\n  andon plan show --version 2 -o json\n  andon plan show --proposed a-3",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.showPlan(cmd, version, proposed) },
	}
	cmd.Flags().IntVar(&version, "version", 0, "number of the plan version to show (default: the active version)")
	cmd.Flags().StringVar(&proposed, "proposed", "", "`ID` of an approval request whose proposed plan you want to see")
	return cmd
}

func (c *command) showPlan(cmd *cobra.Command, version int, proposed string) error {
	switch {
	case cmd.Flags().Changed("version") && proposed != "":
		return term.Usagef("Remove one of the two flags.", "You cannot use --version and --proposed together.")
	case cmd.Flags().Changed("version"):
		return term.Run(c.Command, cmd, ops.Call(ops.GetPlanVersion, strconv.Itoa(version)), c.printPlanVersion)
	case proposed != "":
		return term.Run(c.Command, cmd, ops.Call(ops.GetPlanProposal, proposed), c.printProposal)
	}
	return term.Run(c.Command, cmd, ops.Call(ops.GetPlan), c.printPlanVersion)
}

func (c *command) printPlanVersion(v *api.PlanVersion) error {
	state := "active"
	if !v.InForce {
		state = "replaced"
	}
	c.Printf("Version %d of the plan for %s (%s)\n", v.Version, v.Org, state)
	term.Row(c.Command, "Applied", v.AppliedAt.UTC().Format("2006-01-02 15:04 UTC")+" by "+c.Person(v.AppliedBy))
	term.Row(c.Command, "Reason", v.Reason)
	term.Row(c.Command, "Digest", v.Digest)
	if v.Addresses == "hidden" || v.Addresses == "erased" {
		term.Row(c.Command, "Contacts", "Addresses are "+v.Addresses)
	}
	c.printPlan(v.Plan)
	return nil
}

func (c *command) printProposal(v *api.PlanProposal) error {
	c.Printf("Approval request %s proposes a plan to replace version %d.\n", v.Approval, v.Replaces)
	term.Row(c.Command, "Reason", v.Reason)
	term.Row(c.Command, "Digest", v.Digest)
	if v.Outdated {
		c.PrintWarning("This proposed plan can no longer be applied, because another version was applied after it was submitted.")
	}
	c.printChanges(v.Changes, v.Replaces, false)
	if !v.Outdated {
		c.PrintHint("To reject this plan, run: %s", declineApproval.On(v.Approval))
		c.PrintNext(words.Approve.On(v.Approval))
	}
	return nil
}

// printPlan prints a summary of a plan.
func (c *command) printPlan(p *plan.Plan) {
	term.Row(c.Command, "Owner", p.Owner)
	term.Row(c.Command, "Auditing team", term.Dash(p.Assurance))
	term.Row(c.Command, "Next review", fmt.Sprintf("%s (%s)", p.ReviewBy, words.Until(p.ReviewBy.Time, c.Now())))
	if p.UndoAlone != 0 {
		c.Printf("Operators can lift their own correction without approval for %s, unless it has been confirmed or something depends on it.\n", p.UndoAlone)
	}
	list := func(title string, rows [][]string) {
		if len(rows) > 1 {
			for _, r := range rows {
				for i := range r {
					r[i] = c.Cut(r[i], 30)
				}
			}
			c.Printf("\n%s\n", title)
			term.Table(c.Stdout, rows)
		}
	}
	rows := [][]string{{"MODEL", "VERSIONS", "DERIVATIVES", "SURFACES", "FALLBACK"}}
	for _, m := range p.Models {
		also := slicesx.Map(m.Derivatives, func(d plan.Derivative) string { return d.Name })
		rows = append(rows, []string{m.Name, few(m.Versions), term.Dash(few(also)), few(m.Surfaces), term.Dash(m.Fallback)})
	}
	list("Models", rows)
	rows = [][]string{{"THREAT", "SEVERITY", "CLASS", "TRIGGERS", "PLAYBOOKS", "REVIEW"}}
	for _, t := range p.Threats {
		rows = append(rows, []string{t.Name, strconv.Itoa(t.Severity), term.Dash(t.Class), term.Dash(first(t.Triggers, 1)), term.Dash(first(t.Playbooks, 1)), t.ReviewBy.String()})
	}
	list("Threats", rows)
	rows = [][]string{{"PLAYBOOK", "CONTAINMENT", "STEPS", "DECLARED TEST"}}
	for _, b := range p.Playbooks {
		gap := "-"
		if b.StopGap != nil {
			gap = words.Plural(int64(len(b.StopGap.Corrections)), "correction") + " for " + b.StopGap.For.String()
		}
		rows = append(rows, []string{b.Name, gap, strconv.Itoa(len(b.Steps)), term.Dash(b.TestedAt)})
	}
	list("Playbooks", rows)
	rows = [][]string{{"RULE", "ACTIONS", "CONDITION", "ROLES", "APPROVALS"}}
	for i := range p.Authority {
		r := &p.Authority[i]
		rows = append(rows, []string{r.Name, strings.Join(slicesx.Strings(r.Acts), " "), term.Dash(ruleIf(r)), roleNames(r.Roles), ruleTakes(r)})
	}
	list("Approval rules", rows)
	rows = [][]string{{"ROSTER", "TEAM", "ROLE", "TIME ZONE", "SHIFTS"}}
	for _, r := range p.Rosters {
		rows = append(rows, []string{r.Name, r.Team, string(r.Role), r.TimeZone, strconv.Itoa(len(r.Shifts))})
	}
	list("On-call rosters", rows)
	rows = [][]string{{"SYSTEM", "CRITICALITY", "MODELS", "FALLBACK", "FALLBACK FIRST", "NOTICE"}}
	for _, d := range p.Dependants {
		held := "-"
		if d.HoldDown {
			held = "yes"
		}
		notice := "-"
		if d.Notice != 0 {
			notice = d.Notice.String()
		}
		rows = append(rows, []string{d.Name, d.Criticality, few(d.Models), term.Dash(d.Fallback), held, notice})
	}
	list("Dependent systems", rows)
	c.Printf("\nThe plan also has %s, %s, %s, %s, %s and %s.\n", words.Plural(int64(len(p.Surfaces)), "surface"), words.Plural(int64(len(p.Partners)), "partner"),
		words.Plural(int64(len(p.Triggers)), "trigger"), words.Plural(int64(len(p.Teams)), "team"), words.Plural(int64(len(p.Contacts)), "contact"), words.Plural(int64(len(p.Terms)), "contract"))
	c.printUnused(plan.NotImplemented(p))
}

// few returns the first two names, and the number of the others.
func few(names []string) string { return first(names, 2) }

// first returns so many names, and how many more there are.
func first(names []string, most int) string {
	if len(names) > most {
		return strings.Join(names[:most], " ") + " +" + strconv.Itoa(len(names)-most)
	}
	return strings.Join(names, " ")
}

func roleNames(roles []authority.Role) string {
	out := slicesx.Strings(roles)
	return few(out)
}

// ruleIf returns the conditions under which a rule applies; "" if it always does.
func ruleIf(r *authority.Rule) string {
	var out []string
	if len(r.Kinds) > 0 {
		out = append(out, strings.Join(r.Kinds, " "))
	}
	if r.ShareOver > 0 {
		out = append(out, fmt.Sprintf("over %g%% of traffic", r.ShareOver*100))
	}
	for _, s := range r.Severities {
		out = append(out, "severity "+strconv.Itoa(s))
	}
	if r.TermsForbid {
		out = append(out, "against a contract")
	}
	return strings.Join(out, ", ")
}

// ruleTakes returns the approvals that a rule requires.
func ruleTakes(r *authority.Rule) string {
	if r.Approvals == 0 {
		return "none"
	}
	text := strconv.Itoa(r.Approvals)
	if r.Within != 0 {
		text += " within " + r.Within.String()
	}
	if r.Then != "" {
		text += ", else " + r.Then
	}
	return text
}
