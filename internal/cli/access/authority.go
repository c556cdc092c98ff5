package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// answer is one way to respond to an approval request.
type answer struct {
	verb    string
	request func(id, reason string) ops.Request[api.PendingAct]
}

var (
	approve = answer{"approve", func(id, reason string) ops.Request[api.PendingAct] {
		return ops.Send(ops.GiveApproval, api.Approve{Reason: reason}, id)
	}}
	decline = answer{"decline", func(id, reason string) ops.Request[api.PendingAct] {
		return ops.Send(ops.DeclineApproval, api.Lift{Reason: reason}, id)
	}}
	withdraw = answer{"withdraw", func(id, reason string) ops.Request[api.PendingAct] {
		return ops.Send(ops.WithdrawApproval, api.Lift{Reason: reason}, id)
	}}
)

// answerCmd returns a command that answers a pending approval request.
func (c *command) answerCmd(how answer, short, example string) *cobra.Command {
	var reason, wait string
	cmd := &cobra.Command{
		Use: how.verb + " ID", Short: short, Example: example, Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.answerApproval(cmd.Context(), args[0], how, reason, wait)
		},
	}
	if how.verb == approve.verb {
		cmd.Flags().StringVar(&reason, "reason", "", "what you checked before approving (required for irreversible changes)")
		cmd.Flags().StringVar(&wait, "wait", "10s", "how long to wait until every gateway enforces the change; 0 does not wait")
	} else {
		term.AddReason(cmd, &reason)
	}
	return cmd
}

// answerApproval asks for a reason only if the control plane demands one, as it does for what cannot be undone.
func (c *command) answerApproval(ctx context.Context, id string, how answer, reason, wait string) error {
	err := c.sendAnswer(ctx, id, how, reason, wait)
	problem, isProblem := errors.AsType[*term.Problem](err)
	if reason != "" || !isProblem || problem.Where() != "reason" {
		return err
	}
	if err := c.Need(&reason, "--reason", "what you checked"); err != nil {
		return err
	}
	return c.sendAnswer(ctx, id, how, reason, wait)
}

func (c *command) approveCmd() *cobra.Command {
	cmd := c.answerCmd(approve, "Approve another operator's request", "  andon approvals approve a-3")
	cmd.Long = `Approve a change that another operator requested. The last required approval applies the change.

Your approval counts only if you have enrolled, and already had the required role when the request
was made. You cannot approve your own request.`
	return cmd
}

func (c *command) declineCmd() *cobra.Command {
	return c.answerCmd(decline, "Decline another operator's request", `  andon approvals decline a-3 --reason "wait for the probe"`)
}

func (c *command) approvalsCmd() *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: "approvals", Short: "List and decide on changes that need approval", Args: term.NoneBelow,
		Example: "  andon approvals\n  andon approvals --all",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listApprovals(cmd, all) },
	}
	cmd.Flags().BoolVar(&all, "all", false, "include approval requests that are no longer open")
	show := &cobra.Command{
		Use: "show ID", Short: "Show an approval request and what it would change", Args: term.Exactly(1),
		Example: "  andon approvals show a-3",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetApproval, args[0]), func(a *api.PendingAct) error {
				c.PrintActInFull(cmd.Context(), newAct(*a))
				return nil
			})
		},
	}
	cmd.AddCommand(show, c.answerCmd(withdraw, "Withdraw your own approval request", `  andon approvals withdraw a-3 --reason "not needed any more"`))
	cmd.AddCommand(c.approveCmd(), c.declineCmd(), c.rulesCmd(), c.reviewsCmd())
	term.MarkNoun(cmd, kinds.Approval)
	term.OfferListAndShow(cmd, "approval requests")
	return cmd
}

func (c *command) listApprovals(cmd *cobra.Command, all bool) error {
	request := ops.Call(ops.ListApprovals)
	if !all {
		request = request.With("state", "open")
	}
	return term.List(c.Command, cmd, request, term.Listing[api.ApprovalList, api.PendingAct]{
		Items:  func(list *api.ApprovalList) *[]api.PendingAct { return &list.Approvals },
		Empty:  term.Textf("No changes need approval. For anything else that is waiting: %s", term.ShowStatus.With()),
		Head:   []string{"ID", "STATE", "APPROVALS", "DUE", "REQUESTER", "CHANGE"},
		Row:    c.formatApprovalRow,
		Colors: []term.ColoredColumn{term.StatusColumn("STATE")},
	})
}

func (c *command) formatApprovalRow(a *api.PendingAct) []string {
	until := ""
	if a.State == "open" {
		until = words.Until(a.Until, c.Now())
	}
	return []string{
		a.ID, words.DescribeApprovalState(a.State), fmt.Sprintf("%d of %d", a.Counted, a.Takes.Approvals), term.Dash(until),
		c.Person(a.AskedBy), c.Titled(a.Says, 60, a.Exercise),
	}
}

func (c *command) confirmCmd() *cobra.Command {
	var reason string
	var preview bool
	cmd := &cobra.Command{
		Use: "confirm ID…", Short: "Confirm corrections that another operator applied", Args: cobra.MinimumNArgs(1),
		Example: `  andon corrections confirm c-12 --reason "the reports are real"`,
		Long:    "Record that you checked an active correction and agree with it. If another operator applied the\ncorrection, this counts toward the confirmations that the approval rules require. The next reminder\nto check whether the correction is still needed moves to one day from now.\n\n" + authority.GoodFaith,
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.ChangeEach(cmd.Context(), args, func(id string) (string, error) {
				if preview {
					return "", c.previewConfirmation(cmd, id)
				}
				return c.confirmCorrection(cmd, id, reason)
			})
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "what you checked before confirming")
	cmd.Flags().BoolVar(&preview, "preview", false, "show what happens if nobody confirms the correction, without changing anything")
	return cmd
}

func (c *command) printConfirmed(v *api.Correction) error {
	c.Printf("Confirmed correction %s (%s): %s.\n", v.ID, v.State, term.Words(&v.Correction))
	if v.Params.Instruct != nil && !c.Interactive {
		c.PrintCorrectionValues(&v.Correction, term.TextOf(words.ShowCorrection.On(v.ID, "-o", "json")))
	}
	if with := cmp.Or(v.With, strings.Join(v.Held, ", ")); with != "" {
		c.Printf("Your confirmation also covers %s, applied by the same command.\n", with)
	}
	if left := term.ToRatify(v.Ratification, v.ID, c.Now()); !left.IsEmpty() && v.Ratification.Approvals > 0 {
		c.Printf("%s\n", left)
	} else if v.Ratification != nil && len(v.Ratification.By) > 0 {
		c.Printf("The correction is now confirmed by %s.\n", strings.Join(c.People(v.Ratification.By), ", "))
	} else {
		c.Printf("The approval rules required no confirmation, but yours is recorded in the correction's history.\n")
	}
	if !v.ReviewBy.IsZero() && (v.Ratification == nil || v.Ratification.Approvals == 0) { // Then moving the reminder is the only effect.
		c.Printf("The next reminder to check whether the correction is still needed is %s.\n", words.Until(v.ReviewBy, c.Now()))
	}
	return nil
}

// confirmCorrection confirms one correction, and returns the ID of its incident.
func (c *command) confirmCorrection(cmd *cobra.Command, id, reason string) (incident string, err error) {
	if err := c.askAboutInstruction(cmd, id); err != nil {
		return "", err
	}
	err = term.Run(c.Command, cmd, ops.Send(ops.RatifyCorrection, api.Ratify{Reason: reason}, id), func(v *api.Correction) error {
		incident = v.Incident
		return c.printConfirmed(v)
	})
	return incident, err
}

// askAboutInstruction shows the whole text of an instruction at a terminal, before the operator confirms it.
func (c *command) askAboutInstruction(cmd *cobra.Command, id string) error {
	if !c.Interactive || c.Output == "json" {
		return nil
	}
	return term.Run(c.Command, cmd, ops.Call(ops.GetCorrection, id), func(v *api.Correction) error {
		if v.Params.Instruct == nil {
			return nil
		}
		c.PrintCorrectionValues(&v.Correction, term.TextOf(words.ShowCorrection.On(v.ID, "-o", "json")))
		if !c.Confirm("Confirm this change to the system prompt?") {
			c.Printf("Canceled. Nothing has changed.\n")
			return term.Exits(term.ExitFailed, "not confirmed")
		}
		return nil
	})
}

// previewConfirmation says what happens to a correction that nobody confirms in time.
func (c *command) previewConfirmation(cmd *cobra.Command, id string) error {
	// An api.ChangeAsk would also send a share and a duration of zero.
	request := ops.SendJSON(ops.PreviewChange, ops.JSON(`{"do":"ratify"}`), id)
	return term.Run(c.Command, cmd, request, func(v *api.ChangePreview) error {
		if p := v.Command.Problem; p != nil {
			c.Printf("You cannot confirm correction %s. %s\n", v.ID, term.Prose(p.Detail))
		}
		if len(v.Changes) == 0 {
			c.Printf("Correction %s stays active whether or not anyone confirms it.\n", v.ID)
		} else {
			c.Printf("Correction %s stays active if it is confirmed in time. Otherwise, these changes happen:\n", v.ID)
			c.PrintChanges(v.Changes)
		}
		c.PrintCurrentValues(cmd.Context(), v.ID)
		return nil
	})
}

func (c *command) reviewsCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "reviews", Short: "List the reviews of hard stops and uses of break-glass", Args: term.NoneBelow,
		Example: "  andon approvals reviews",
		Long:    "List every hard stop (a stop that ends running requests) and every command that skipped its approvals\nwith --break-glass. Another operator reviews each one once, to record whether it was justified.\n\nA review does not decide whether a correction is still needed. Corrections have reminders for that.\n\n" + authority.GoodFaith,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.ListReviews), c.printReviews)
		},
	}
	cmd.AddCommand(c.completeReviewCmd())
	term.MarkNoun(cmd, nil)
	term.OfferListAndShow(cmd, "reviews")
	term.SetShowExample(cmd, "ID", "v-1")
	return cmd
}

func (c *command) printReviews(got *api.ReviewList) error {
	rows := [][]string{{"ID", "TIME", "OPERATOR", "ACTION", "REASON", "VERDICT"}}
	for _, v := range got.Reviews {
		state := "due " + words.Until(v.Due, c.Now())
		switch {
		case v.Finding != "":
			state = strings.ReplaceAll(v.Finding, "_", " ") + ", " + c.Person(v.ReviewedBy)
		case v.NoReviewer:
			state = "no eligible reviewer"
		case v.Overdue:
			state = "OVERDUE"
		}
		what := v.Says
		if v.Of == "break-glass" {
			what = "BREAK-GLASS: " + what
		}
		rows = append(rows, []string{v.ID, words.Until(v.At, c.Now()), c.Person(v.By), c.Cut(what, 44), c.Cut(v.Reason, 30), state})
	}
	if len(rows) > 1 {
		term.Table(c.Stdout, rows, term.StatusColumn("VERDICT"))
	} else if got.Lost == "" {
		c.Printf("There is nothing to review. Nobody has applied a hard stop or skipped approvals with break-glass.\n")
	}
	for _, r := range got.Recovered {
		c.Printf("Hard stop %s has no review, because it was recovered from a gateway %s: %s\n", r.Correction, words.Until(r.At, c.Now()), r.Says)
	}
	if got.Lost != "" {
		c.Printf("%s\n", term.Prose(got.Lost))
	}
	c.Printf("%s\n", got.GoodFaith)
	return nil
}

func (c *command) completeReviewCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "complete ID justified|not-justified", Short: "Record whether a hard stop or a use of break-glass was justified", Args: term.Exactly(2),
		Example: `  andon approvals reviews complete v-2 justified --reason "the responses contained other users' data"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			finding := strings.ReplaceAll(args[1], "-", "_")
			if finding != "justified" && finding != "not_justified" {
				return term.Usagef(words.CompleteReview.On(args[0], "justified"), "%q is not a valid verdict. Use justified or not-justified.", args[1])
			}
			conclusion := api.Conclusion{Finding: finding, Statement: reason}
			return term.Run(c.Command, cmd, ops.Send(ops.ConcludeReview, conclusion, args[0]), c.printCompletedReview)
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "explanation of your verdict")
	term.SetKind(cmd, kinds.Review)
	return cmd
}

func (c *command) printCompletedReview(v *api.Review) error {
	c.Printf("Completed review %s. The action was %s: %s.\n%s\n", v.ID, strings.ReplaceAll(v.Finding, "_", " "), v.Says, authority.GoodFaith)
	return nil
}

func (c *command) rulesCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "rules", Short: "Show which roles and approvals each action needs", Args: term.NoneBelow,
		Example: "  andon approvals rules",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetAuthority), c.printRules)
		},
	}
	cmd.AddCommand(c.askRulesCmd())
	term.MarkNoun(cmd, nil)
	return cmd
}

func (c *command) printRules(got *api.Authority) error {
	if !got.Planned {
		c.Printf("No plan is active, so these built-in approval rules apply:\n")
	}
	rows := [][]string{{"ACTIONS", "CONDITIONS", "ROLES", "APPROVALS", "DEADLINE", "RULE"}}
	for _, r := range got.Rules {
		rows = append(rows, c.ruleRow(&r))
	}
	if len(got.Rules) == 0 {
		c.Printf("The plan has no approval rules, so these built-in rules apply:\n")
		for _, r := range authority.BuiltInRulesOfPlan() {
			rows = append(rows, c.ruleRow(&r))
		}
	}
	term.Table(c.Stdout, rows, term.SeverityColumn("CONDITIONS"))
	for _, l := range got.Limits {
		c.Printf("Limit %s caps each operator's unconfirmed corrections at %d within %s.\n", l.Name, l.Count, l.Per)
	}
	c.undoAlone(got.UndoAlone)
	c.Printf("%s\n", got.GoodFaith)
	return nil
}

// undoAlone says for how long the plan lets people undo what they have applied themselves.
func (c *command) undoAlone(d correction.Duration) {
	if d != 0 {
		c.Printf("An operator can lift their own correction without approval for %s, unless it was confirmed or something depends on it.\n", d)
	}
}

func (c *command) ruleRow(r *authority.Rule) []string {
	var acts, where []string
	for _, a := range r.Acts {
		acts = append(acts, string(a))
	}
	where = append(where, r.Kinds...)
	if r.ShareOver > 0 {
		where = append(where, fmt.Sprintf("over %g%% of traffic", 100*r.ShareOver))
	}
	for _, s := range r.Severities {
		where = append(where, fmt.Sprintf("SEV-%d", s))
	}
	if r.TermsForbid {
		where = append(where, "against customer terms")
	}
	others, within := "-", "-"
	if r.Approvals > 0 {
		names := authority.SetOf(r.Approvers...).Names()
		if len(names) == 0 {
			names = authority.SetOf(authority.Commander, authority.Approver).Names()
		}
		others = fmt.Sprintf("%d %s", r.Approvals, words.Either(names))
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

// askOptions are the flags of andon approvals rules ask.
type askOptions struct {
	kind     string
	level    string
	share    float64
	severity int
}

const askRulesHelp = `Check who can perform an action and which approvals it needs, without performing it.

ACT is one of:

  tighten       Apply a correction, make it stricter or extend it.
  loosen        Lift or relax a correction, or revert to an earlier state.
  irreversible  Seal or destroy a model's weights.
  plan          Apply a version of the plan, or waive one of its findings.
  decide        Make a decision in an incident.
  unmask        Reveal a user's name, or erase personal data.
  staff         Give an operator a role that can act or decide.
  rekey         Replace a signing key.
  disclose      Finalize a filing, rule out a reporting regime, or warn a peer.
  instruct      Change the system prompt.
  transcripts   Read, search or replay recorded transcripts.`

func (c *command) askRulesCmd() *cobra.Command {
	var o askOptions
	cmd := &cobra.Command{
		Use: "ask ACT", Short: "Check who can perform an action and which approvals it needs", Args: term.Exactly(1),
		Long:    askRulesHelp,
		Example: "  andon approvals rules ask loosen --kind stop --level L3",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.askRules(cmd, args[0], o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.kind, "kind", "", "kind that the rules name: access, rate, capability, use, stop or actuator")
	f.StringVar(&o.level, "level", "", "stop level, such as L3")
	f.Var(&term.ShareValue{To: &o.share, Flag: "share", None: true}, "share", "share of traffic that the correction affects, such as 0.1 or 10%")
	f.IntVar(&o.severity, "severity", 0, "severity of the incident, 1 to 4")
	return cmd
}

// rulesQuestion is an api.AuthorityQuestion that leaves out what was not asked.
type rulesQuestion struct {
	Act      string   `json:"act"`
	Kind     string   `json:"kind,omitzero"`
	Level    string   `json:"level,omitzero"`
	Share    *float64 `json:"share,omitzero"`
	Severity int      `json:"severity,omitzero"`
}

func (c *command) askRules(cmd *cobra.Command, act string, o askOptions) error {
	question := rulesQuestion{Act: act, Kind: o.kind, Level: o.level, Severity: o.severity}
	if cmd.Flags().Changed("share") {
		question.Share = &o.share
	}
	if o.level != "" && o.kind == "" {
		question.Kind = string(correction.Stop)
	}
	return term.Run(c.Command, cmd, sendAs(ops.AskAuthority, question), func(got *api.AuthorityAnswer) error {
		return c.printRulesAnswer(act, got)
	})
}

func (c *command) printRulesAnswer(act string, got *api.AuthorityAnswer) error {
	you := "You are not allowed to perform it."
	if got.You {
		you = "You are allowed to perform it."
	}
	c.Printf("The action %s requires the role %s (held by %s). %s\n",
		act, words.Either(authority.SetOf(got.Takes.Roles...).Names()), cmp.Or(strings.Join(got.People, ", "), "nobody"), you)
	if got.Why != "" {
		c.Printf("Right now, your command would be refused: %s\n", term.Prose(got.Why))
	}
	approvers := fmt.Sprintf("%s (%s: %s) within %s", words.Plural(int64(got.Takes.Approvals), "other operator"),
		words.Either(authority.SetOf(got.Takes.Approvers...).Names()), cmp.Or(strings.Join(got.Others, ", "), "nobody"), got.Takes.Within)
	switch {
	case got.Takes.Approvals == 0:
		c.Printf("No approval is needed.\n")
	case act == string(authority.Tighten), act == string(authority.Instruct):
		otherwise := "stays active and an alert is sent"
		if got.Takes.Then == authority.Lapse {
			otherwise = "is lifted automatically"
		}
		c.Printf("The correction takes effect immediately, and needs confirmation from %s. Otherwise, it %s.\n", approvers, otherwise)
	default:
		c.Printf("The change first needs approval from %s.\n", approvers)
	}
	c.Printf("Approval rule: %s\n", strings.Join(got.Takes.Rules, ", "))
	if act == string(authority.Decide) {
		c.Printf("These rules do not cover questions in a playbook run. Any responder, commander, approver or administrator can answer those without approval.\n")
	}
	c.undoAlone(got.UndoAlone)
	return nil
}
