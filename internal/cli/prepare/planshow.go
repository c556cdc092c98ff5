package prepare

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/authority"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/plan"
)

func (c *command) planShowCmd() *cobra.Command {
	var version int
	var proposed string
	cmd := &cobra.Command{
		Use: "show", Short: "Show a summary of the plan in force; -o json shows all of it", Args: cobra.NoArgs,
		Example: "  andon plan show\n  andon plan show --version 2 -o json\n  andon plan show --proposed a-3",
		RunE: func(cmd *cobra.Command, _ []string) error {
			path := "/plan"
			switch {
			case cmd.Flags().Changed("version") && proposed != "":
				return term.Usagef("--version 2, or --proposed a-3", "give --version or --proposed, not both")
			case cmd.Flags().Changed("version"):
				path = "/plan/versions/" + strconv.Itoa(version)
			case proposed != "":
				path = "/plan/proposals/" + url.PathEscape(proposed)
			}
			if proposed != "" {
				return term.Show(c.Command, cmd, path, c.printProposal)
			}
			return term.Show(c.Command, cmd, path, func(v *api.PlanVersion) error {
				state := "in force"
				if !v.InForce {
					state = "replaced"
				}
				c.Printf("version %d of the plan of %s  %s\n  applied %s by %s: %s\n  digest %s\n", v.Version, v.Org, state, term.Until(v.AppliedAt, c.Now()), c.Person(v.AppliedBy), v.Reason, v.Digest)
				if v.Addresses == "hidden" || v.Addresses == "erased" {
					c.Printf("  the addresses of contacts are %s\n", v.Addresses)
				}
				c.printPlan(v.Plan)
				return nil
			})
		},
	}
	cmd.Flags().IntVar(&version, "version", 0, "show this earlier version")
	cmd.Flags().StringVar(&proposed, "proposed", "", "show a plan that needs approval, by the `id` of the approval request")
	return cmd
}

func (c *command) printProposal(v *api.PlanProposal) error {
	c.Printf("%s  a plan to replace version %d: %s\n  digest %s\n", v.Approval, v.Replaces, v.Reason, v.Digest)
	if v.Outdated {
		c.Printf("  OUTDATED: another version has been applied since; this one cannot be applied any more\n")
	}
	c.printChanges(v.Changes, v.Replaces, false)
	if !v.Outdated {
		c.Printf("answer: andon approvals approve %s, or andon approvals decline %s\n", v.Approval, v.Approval)
	}
	return nil
}

// printPlan prints a summary of a plan.
func (c *command) printPlan(p *plan.Plan) {
	c.Printf("  owner %s, checked by %s; next review by %s (%s)\n", p.Owner, term.Dash(p.Assurance), p.ReviewBy, term.Until(p.ReviewBy.Time, c.Now()))
	if p.UndoAlone != 0 {
		c.Printf("  the operator who applies a correction can lift it alone for %s, unless it is ratified or something depends on it\n", p.UndoAlone)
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
	rows := [][]string{{"MODEL", "VERSIONS", "ALSO CALLED", "SURFACES", "FALLBACK"}}
	for _, m := range p.Models {
		also := slicesx.Map(m.Derivatives, func(d plan.Derivative) string { return d.Name })
		rows = append(rows, []string{m.Name, few(m.Versions), term.Dash(few(also)), few(m.Surfaces), term.Dash(m.Fallback)})
	}
	list("models", rows)
	rows = [][]string{{"THREAT", "SEVERITY", "CLASS", "TRIGGERS", "PLAYBOOKS", "REVIEW"}}
	for _, t := range p.Threats {
		rows = append(rows, []string{t.Name, strconv.Itoa(t.Severity), term.Dash(t.Class), term.Dash(first(t.Triggers, 1)), term.Dash(first(t.Playbooks, 1)), t.ReviewBy.String()})
	}
	list("threats", rows)
	rows = [][]string{{"PLAYBOOK", "STOP-GAP", "STEPS", "DECLARED TEST"}}
	for _, b := range p.Playbooks {
		gap := "-"
		if b.StopGap != nil {
			gap = term.Plural(int64(len(b.StopGap.Corrections)), "correction") + " for " + b.StopGap.For.String()
		}
		rows = append(rows, []string{b.Name, gap, strconv.Itoa(len(b.Steps)), term.Dash(b.TestedAt)})
	}
	list("playbooks", rows)
	rows = [][]string{{"RULE", "ACTS", "IF", "WHO", "TAKES"}}
	for i := range p.Authority {
		r := &p.Authority[i]
		rows = append(rows, []string{r.Name, strings.Join(slicesx.Strings(r.Acts), " "), term.Dash(ruleIf(r)), roleNames(r.Roles), ruleTakes(r)})
	}
	list("authority", rows)
	rows = [][]string{{"ROSTER", "TEAM", "ROLE", "TIME ZONE", "SHIFTS"}}
	for _, r := range p.Rosters {
		rows = append(rows, []string{r.Name, r.Team, string(r.Role), r.TimeZone, strconv.Itoa(len(r.Shifts))})
	}
	list("rosters", rows)
	rows = [][]string{{"DEPENDANT", "CRITICAL", "MODELS", "FALLBACK", "HELD DOWN", "NOTICE"}}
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
	list("dependants", rows)
	c.Printf("\n%s, %s, %s, %s, %s, %s\n", term.Plural(int64(len(p.Surfaces)), "surface"), term.Plural(int64(len(p.Partners)), "partner"), term.Plural(int64(len(p.Triggers)), "trigger"),
		term.Plural(int64(len(p.Teams)), "team"), term.Plural(int64(len(p.Contacts)), "contact"), term.Plural(int64(len(p.Terms)), "agreement"))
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
		out = append(out, fmt.Sprintf("over %g %%", r.ShareOver*100))
	}
	for _, s := range r.Severities {
		out = append(out, "severity "+strconv.Itoa(s))
	}
	if r.TermsForbid {
		out = append(out, "against terms")
	}
	return strings.Join(out, ", ")
}

// ruleTakes returns the approvals that a rule requires.
func ruleTakes(r *authority.Rule) string {
	if r.Approvals == 0 {
		return "no approval"
	}
	text := term.Plural(int64(r.Approvals), "other")
	if r.Within != 0 {
		text += " within " + r.Within.String()
	}
	if r.Then != "" {
		text += ", else " + r.Then
	}
	return text
}
