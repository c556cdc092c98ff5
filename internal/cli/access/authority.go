package access

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/cli/term"
)

func (c *command) authorityCmds() []*cobra.Command {
	return []*cobra.Command{c.approveCmd(), c.declineCmd(), c.approvalsCmd(), c.ratifyCmd(), c.reviewsCmd(), c.reviewCmd(), c.authorityCmd()}
}

// answerCmd returns a command that answers a pending approval request with verb. Approving
// needs a reason only for what cannot be undone, which the control plane checks.
func (c *command) answerCmd(use, short, verb string) *cobra.Command {
	var reason, wait string
	cmd := &cobra.Command{
		Use: use + " ID", Short: short, Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			send := func() error { return c.sendAnswer(cmd.Context(), args[0], verb, reason, wait) }
			err := send()
			if p := (*term.Problem)(nil); reason != "" || !errors.As(err, &p) || p.Where() != "reason" {
				return err
			}
			if err := c.Need(&reason, "--reason", "what you looked at"); err != nil {
				return err
			}
			return send()
		},
	}
	if verb == "approve" {
		cmd.Flags().StringVar(&reason, "reason", "", "what you looked at (required for what cannot be undone)")
		cmd.Flags().StringVar(&wait, "wait", "10s", "how long to wait until every gateway enforces the change; 0 does not wait")
	} else {
		term.AddReason(cmd, &reason)
	}
	return cmd
}

func (c *command) approveCmd() *cobra.Command {
	return c.answerCmd("approve", "Approve a request of another operator", "approve")
}

func (c *command) declineCmd() *cobra.Command {
	return c.answerCmd("decline", "Decline a request of another operator", "decline")
}

func (c *command) approvalsCmd() *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: "approvals", Short: "List the requests that need approval", Args: term.NoneBelow,
		RunE: func(cmd *cobra.Command, _ []string) error {
			path := "/approvals?state=open"
			if all {
				path = "/approvals"
			}
			return term.List(c.Command, cmd, path, "approvals", "no request needs approval", []string{"ID", "STATE", "AGREED", "UNTIL", "BY", "WHAT"}, func(a *term.Act) []string {
				until := ""
				if a.State == "open" {
					until = term.Until(a.Until, c.Now())
				}
				return []string{a.ID, a.State, fmt.Sprintf("%d of %d", a.Counted, a.Takes.Approvals), term.Dash(until), c.Person(a.AskedBy), c.Titled(a.Says, 60, a.Exercise)}
			})
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "include requests that were answered")
	show := &cobra.Command{
		Use: "show ID", Short: "Show one request", Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/approvals/"+url.PathEscape(args[0]), func(a *term.Act) error {
				c.PrintAct(a)
				return nil
			})
		},
	}
	cmd.AddCommand(show, c.answerCmd("withdraw", "Withdraw your own request", "withdraw"))
	return cmd
}

func (c *command) ratifyCmd() *cobra.Command {
	var reason string
	var preview bool
	cmd := &cobra.Command{
		Use: "ratify ID", Short: "Confirm a correction that another operator applied", Args: term.Exactly(1),
		Long: "Record that you reviewed a correction and support it. Its next review is then a day from now. If another\noperator applied it, this also counts towards the ratifications that the authority rules require.\n\n" + authority.GoodFaith,
		RunE: func(cmd *cobra.Command, args []string) error {
			if preview {
				return c.previewRatify(cmd, args[0])
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/corrections/"+url.PathEscape(args[0])+"/ratify", map[string]string{"reason": reason}, func(v *api.Correction) error {
				c.Printf("%s  %s  %s\n", v.ID, v.State, term.Words(&v.Correction))
				if with := cmp.Or(v.With, strings.Join(v.Held, ", ")); with != "" {
					c.Printf("this also counts for %s, made with it\n", with)
				}
				if left := term.ToRatify(v.Ratification, v.ID, c.Now()); left != "" && v.Ratification.Approvals > 0 {
					c.Printf("%s\n", left)
				} else if v.Ratification != nil && len(v.Ratification.By) > 0 {
					c.Printf("ratified by %s\n", strings.Join(c.People(v.Ratification.By), ", "))
				} else {
					c.Printf("the rules asked for no ratification; yours is in its history\n")
				}
				if !v.ReviewBy.IsZero() {
					c.Printf("next review of whether it is still needed: %s\n", term.Until(v.ReviewBy, c.Now()))
				}
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "what you looked at")
	cmd.Flags().BoolVar(&preview, "preview", false, "show what happens if nobody ratifies it, change nothing")
	return cmd
}

// previewRatify says what happens to a correction that nobody ratifies in time.
func (c *command) previewRatify(cmd *cobra.Command, id string) error {
	return term.Send(c.Command, cmd, http.MethodPost, "/corrections/"+url.PathEscape(id)+"/preview", map[string]string{"do": "ratify"}, func(v *api.ChangePreview) error {
		if p := v.Command.Problem; p != nil {
			c.Printf("you cannot ratify %s: %s\n", v.ID, p.Detail)
		}
		if len(v.Changes) == 0 {
			c.Printf("%s stays in force, whether it is ratified or not\n", v.ID)
			return nil
		}
		c.Printf("ratified, %s stays in force; if nobody ratifies it in time:\n", v.ID)
		c.PrintChanges(v.Changes)
		return nil
	})
}

func (c *command) reviewsCmd() *cobra.Command {
	return &cobra.Command{
		Use: "pulls", Aliases: []string{"reviews"}, Short: "List hard stops and uses of break-glass, with their reviews (same as: reviews)", Args: term.NoneBelow,
		Long: "List every hard stop, and every command that used break-glass to skip its approvals. Another\noperator judges once whether each was justified. Whether a correction is still needed is another\nquestion, with a date of its own: see andon corrections extend.\n\nandon approvals reviews is another name for this command.\n\n" + authority.GoodFaith,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Show(c.Command, cmd, "/reviews", func(got *api.ReviewList) error {
				rows := [][]string{{"ID", "WHEN", "BY", "WHAT", "REASON", "JUSTIFIED?"}}
				for _, v := range got.Reviews {
					state := "due " + term.Until(v.Due, c.Now())
					switch {
					case v.Finding != "":
						state = strings.ReplaceAll(v.Finding, "_", " ") + ", " + c.Person(v.ReviewedBy)
					case v.NoReviewer:
						state = "no other operator can review it"
					case v.Overdue:
						state = "OVERDUE"
					}
					what := v.Says
					if v.Of == "break-glass" {
						what = "BREAK-GLASS: " + what
					}
					rows = append(rows, []string{v.ID, term.Until(v.At, c.Now()), c.Person(v.By), c.Cut(what, 44), c.Cut(v.Reason, 30), state})
				}
				if len(rows) > 1 {
					term.Table(c.Stdout, rows)
				} else if got.Lost == "" {
					c.Printf("no hard stop and no break-glass was used\n")
				}
				for _, r := range got.Recovered {
					c.Printf("%s is a hard stop without a review, recovered from a gateway %s: %s\n", r.Correction, term.Until(r.At, c.Now()), r.Says)
				}
				if got.Lost != "" {
					c.Printf("%s\n", got.Lost)
				}
				c.Printf("%s\n", got.GoodFaith)
				return nil
			})
		},
	}
}

func (c *command) reviewCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "review ID justified|not-justified", Short: "Conclude the review of a hard stop, or of a use of break-glass", Args: term.Exactly(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			finding := strings.ReplaceAll(args[1], "-", "_")
			if finding != "justified" && finding != "not_justified" {
				return term.Usagef("andon approvals reviews complete "+args[0]+" justified", "unknown finding %q; use justified or not-justified", args[1])
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/reviews/"+url.PathEscape(args[0]), map[string]string{"finding": finding, "statement": reason}, func(v *api.Review) error {
				c.Printf("%s  %s  %s\n%s\n", v.ID, strings.ReplaceAll(v.Finding, "_", " "), v.Says, authority.GoodFaith)
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "what the review found")
	return cmd
}

func (c *command) authorityCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "authority", Short: "Show the authority rules: which role may do what", Args: term.NoneBelow,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Show(c.Command, cmd, "/authority", func(got *api.Authority) error {
				if !got.Planned {
					c.Printf("no plan is in force; these rules are built in:\n")
				}
				rows := [][]string{{"ACTS", "WHERE", "WHO", "OTHERS", "WITHIN", "RULE"}}
				for _, r := range got.Rules {
					rows = append(rows, c.ruleRow(&r))
				}
				if len(got.Rules) == 0 {
					c.Printf("the plan has no rules of its own; these are built in:\n")
					for _, r := range authority.BuiltInRulesOfPlan() {
						rows = append(rows, c.ruleRow(&r))
					}
				}
				term.Table(c.Stdout, rows)
				for _, l := range got.Limits {
					c.Printf("limit %s: %d by one person in %s without ratification by another\n", l.Name, l.Count, l.Per)
				}
				c.undoAlone(got.UndoAlone)
				c.Printf("%s\n", got.GoodFaith)
				return nil
			})
		},
	}
	cmd.AddCommand(c.authorityAskCmd())
	return cmd
}

// undoAlone says for how long the plan lets people undo what they have applied themselves.
func (c *command) undoAlone(d correction.Duration) {
	if d != 0 {
		c.Printf("the operator who applied a correction can lift it alone for %s, unless it is ratified or something depends on it\n", d)
	}
}

func (c *command) ruleRow(r *authority.Rule) []string {
	var acts, where []string
	for _, a := range r.Acts {
		acts = append(acts, string(a))
	}
	where = append(where, r.Kinds...)
	if r.ShareOver > 0 {
		where = append(where, fmt.Sprintf("over %g %% of traffic", 100*r.ShareOver))
	}
	for _, s := range r.Severities {
		where = append(where, fmt.Sprintf("SEV-%d", s))
	}
	if r.TermsForbid {
		where = append(where, "against terms")
	}
	others, within := "-", "-"
	if r.Approvals > 0 {
		names := authority.SetOf(r.Approvers...).Names()
		if len(names) == 0 {
			names = authority.SetOf(authority.Commander, authority.Approver).Names()
		}
		others = fmt.Sprintf("%d %s", r.Approvals, term.Either(names))
		within = "1h"
		if r.Within != 0 {
			within = r.Within.String()
		}
		if r.Then != "" {
			within += ", then " + r.Then
		}
	}
	return []string{strings.Join(acts, " "), strings.Join(where, ", "), strings.Join(authority.SetOf(r.Roles...).Names(), " "), others, within, c.Cut(r.Name, 30)}
}

func (c *command) authorityAskCmd() *cobra.Command {
	var kind, level string
	var share float64
	var severity int
	cmd := &cobra.Command{
		Use: "ask ACT", Short: "Show which approvals an act needs, and who may do it", Args: term.Exactly(1),
		Example: "  andon approvals rules ask loosen --kind stop --level L3",
		RunE: func(cmd *cobra.Command, args []string) error {
			ask := map[string]any{"act": args[0]}
			f := cmd.Flags()
			for name, v := range map[string]any{"kind": kind, "level": level, "share": share, "severity": severity} {
				if f.Changed(name) {
					ask[name] = v
				}
			}
			if level != "" && kind == "" {
				ask["kind"] = string(correction.Stop)
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/authority/ask", ask, func(got *api.AuthorityAnswer) error {
				you := "you may not"
				if got.You {
					you = "you may"
				}
				c.Printf("%s: %s (%s); %s\n", args[0], term.Either(authority.SetOf(got.Takes.Roles...).Names()), strings.Join(got.People, ", "), you)
				if got.Why != "" {
					c.Printf("you would be refused now: %s\n", got.Why)
				}
				switch {
				case got.Takes.Approvals == 0:
					c.Printf("no approval is needed\n")
				case args[0] == string(authority.Tighten):
					c.Printf("takes effect at once; ratifications needed from others: %d, within %s, else it %ss (%s: %s)\n", got.Takes.Approvals, got.Takes.Within, got.Takes.Then, term.Either(authority.SetOf(got.Takes.Approvers...).Names()), strings.Join(got.Others, ", "))
				default:
					c.Printf("approvals needed first: %d, within %s (%s: %s)\n", got.Takes.Approvals, got.Takes.Within, term.Either(authority.SetOf(got.Takes.Approvers...).Names()), strings.Join(got.Others, ", "))
				}
				c.Printf("rule %s\n", strings.Join(got.Takes.Rules, ", "))
				if args[0] == string(authority.Decide) {
					c.Printf("not covered: a playbook's question (andon playbooks runs decide), which any responder, commander, approver or administrator can answer alone\n")
				}
				c.undoAlone(got.UndoAlone)
				return nil
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&kind, "kind", "", "kind of the correction")
	f.StringVar(&level, "level", "", "level of the stop")
	f.Var(&term.ShareValue{To: &share, Flag: "share", None: true}, "share", "share of traffic that it affects, such as 0.1 or 10%")
	f.IntVar(&severity, "severity", 0, "severity of the incident, 1 to 4")
	return cmd
}
