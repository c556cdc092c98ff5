package access

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

var (
	deleteOperator = words.NewVerb("operator.delete", "operators", "delete")
)

func (c *command) operatorsCmd() *cobra.Command {
	cmd := term.Noun(kinds.Operator, "operators", "Manage the people who use Andon, and their roles", c.operatorsCreateCmd(), c.operatorsListCmd(), c.operatorsRolesCmd(), c.operatorsEnrollCmd(), c.operatorsPasswdCmd(), c.operatorsDeleteCmd())
	term.OfferListAndShow(cmd, "operators")
	return cmd
}

func (c *command) operatorsCreateCmd() *cobra.Command {
	var roles []string
	cmd := &cobra.Command{
		Use: "create NAME --role ROLE", Short: "Create an operator account", Args: term.Exactly(1),
		Long: `Create an account for a person who uses Andon. The initial token is shown only once. The new operator
must enroll, which replaces that token, before their approvals count.

If the role needs approval, the account starts as a viewer and Andon requests the role change.`,
		Example: "  andon operators create oncall-1 --role responder,approver",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.createOperator(cmd, args[0], roles) },
	}
	cmd.Flags().StringSliceVar(&roles, "role", nil, "roles of the operator: "+allRoles+" (required)")
	return cmd
}

func (c *command) createOperator(cmd *cobra.Command, name string, roles []string) error {
	if len(roles) == 0 && c.Interactive {
		role := ""
		if err := c.Need(&role, "--role", allRoles); err != nil {
			return err
		}
		roles = strings.Split(role, ",")
	}
	if len(roles) == 0 {
		return term.Usagef("--role responder", "--role is required. Choose from %s.", allRoles)
	}
	err := c.addOperator(cmd, name, roles)
	problem, isProblem := errors.AsType[*term.Problem](err)
	if c.Output == "json" || !isProblem || problem.Code != "approval_needed" {
		return err
	}
	if err := c.addOperator(cmd, name, []string{"viewer"}); err != nil {
		return err
	}
	return c.giveRoles(cmd, name, roles, term.NoReason)
}

func (c *command) addOperator(cmd *cobra.Command, name string, roles []string) error {
	return term.Run(c.Command, cmd, ops.Send(ops.CreateOperator, api.NewOperator{Name: name, Roles: roles}), func(op *api.NamedOperator) error {
		c.Printf("Created operator %s (%s) with the role %s.\n%s\nThe token is not shown again. Send it to the operator privately.\n", op.Name, op.ID, op.Role, op.Token)
		c.Printf("Because you have seen the token, approvals by %s count only after they replace it with the next command.\n", op.Name)
		c.PrintUndo(deleteOperator.On(op.ID))
		c.PrintNextFor(term.Others, term.Textf("ANDON_TOKEN=%s %s", op.Token, term.EnrollOperator.With()))
		return nil
	})
}

// operatorsEnrollCmd replaces the first token of an operator, which an administrator has seen.
func (c *command) operatorsEnrollCmd() *cobra.Command {
	return &cobra.Command{
		Use: "enroll", Short: "Replace your initial token with one that only you know", Args: cobra.NoArgs,
		Long: `Replace your initial token with one that only you know. The administrator who created your account
has seen that token, so your approvals, confirmations and decisions do not count until you enroll.

Enrolling also revokes the account's password, passkeys, login sessions and API tokens. If Andon says
that you have already enrolled and you have not, someone else used your token. Tell an administrator.`,
		Example: "  ANDON_TOKEN=op_… andon operators enroll",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.enroll(cmd) },
	}
}

func (c *command) enroll(cmd *cobra.Command) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	needsPasskey := requiresPasskey(cmd.Context(), cl)
	return term.Run(c.Command, cmd, ops.Call(ops.EnrollOperator), func(op *api.NamedOperator) error {
		c.printEnrolled(op, needsPasskey)
		return nil
	})
}

func (c *command) printEnrolled(op *api.NamedOperator, needsPasskey bool) {
	step := "set a password"
	next := words.SetPassword.With()
	if needsPasskey {
		step = "register a passkey"
		next = createPasskey.With()
	}
	c.Printf("Enrolled operator %s (%s) with the role %s.\n%s\nThis is your new token. It is not shown again. Next, %s so that you can log in.\n", op.Name, op.ID, op.Role, op.Token, step)
	c.PrintNextFor(term.Others, term.Textf("ANDON_TOKEN=%s %s", op.Token, next)) // with this token, not that of a data folder
}

func (c *command) operatorsListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the operators", Args: cobra.NoArgs,
		Example: "  andon operators list",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listOperators(cmd) },
	}
}

func (c *command) listOperators(cmd *cobra.Command) error {
	return term.List(c.Command, cmd, ops.Call(ops.ListOperators), term.Listing[api.OperatorList, api.NamedOperator]{
		Items: func(list *api.OperatorList) *[]api.NamedOperator { return &list.Operators },
		Head:  []string{"ID", "NAME", "ROLE", "SOURCE", "LOGIN", "CREATED", "CREATOR", "STATE"},
		Row:   c.formatOperatorRow,
	})
}

func (c *command) formatOperatorRow(op *api.NamedOperator) []string {
	state := "active"
	if !op.Enrolled {
		state = "not enrolled"
	}
	if !op.RemovedAt.IsZero() {
		state = "deleted " + words.Until(op.RemovedAt, c.Now())
	}
	return []string{
		op.ID, c.Cut(op.Name, 24), op.Role, op.Source, term.Dash(strings.Join(op.Factors, ", ")),
		words.Until(op.CreatedAt, c.Now()), c.Person(op.CreatedBy), state,
	}
}

func (c *command) operatorsDeleteCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "delete ID", Short: "Delete an operator and revoke their access", Args: term.Exactly(1),
		Long:    "Delete an operator. Their tokens and login sessions stop working, and their approvals of open\nrequests no longer count. You cannot delete the last administrator with a local account.",
		Example: `  andon operators delete lead-1 --reason "left the company"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			request := ops.Call(ops.RemoveOperator, args[0]).With("reason", reason)
			return term.Run(c.Command, cmd, request, func(op *api.NamedOperator) error {
				c.Printf("Deleted operator %s (%s).\n", op.Name, op.ID)
				for _, warning := range op.Warnings {
					c.PrintWarning("%s", warning.Detail)
				}
				return nil
			})
		},
	}
	term.AddReason(cmd, &reason)
	return cmd
}

const allRoles = "viewer, responder, commander, approver, auditor, reporter, administrator"

func (c *command) operatorsRolesCmd() *cobra.Command {
	var roles []string
	var reason string
	cmd := &cobra.Command{
		Use: "roles ID --role ROLE", Short: "Replace the roles of an operator", Args: term.Exactly(1),
		Example: `  andon operators roles lead-1 --role responder,approver --reason "joined the on-call rotation"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(roles) == 0 {
				return term.Usagef("--role responder", "--role is required. Choose from %s.", allRoles)
			}
			return c.giveRoles(cmd, args[0], roles, reason)
		},
	}
	cmd.Flags().StringSliceVar(&roles, "role", nil, "new roles of the operator: "+allRoles+" (required)")
	term.AddReason(cmd, &reason)
	return cmd
}

func (c *command) giveRoles(cmd *cobra.Command, who string, roles []string, reason string) error {
	before, _ := term.Fetch(cmd.Context(), c.Command, ops.Call(ops.ListOperators)) // without it, no undo is printed
	request := ops.Send(ops.ChangeRoles, api.NewRoles{Roles: roles, Reason: reason}, who)
	return term.Run(c.Command, cmd, request, func(op *api.NamedOperator) error {
		c.Printf("Operator %s (%s) now has the role %s.\n", op.Name, op.ID, op.Role)
		for _, was := range before.Operators {
			if was.ID == op.ID && len(was.Roles) > 0 && was.Role != op.Role {
				c.PrintUndo(words.SetRoles.On(op.ID, "--role", strings.Join(was.Roles, ",")))
			}
		}
		return nil
	})
}

func (c *command) operatorsPasswdCmd() *cobra.Command {
	var remove, reason string
	cmd := &cobra.Command{
		Use: "passwd", Short: "Set your password", Args: cobra.NoArgs,
		Long: `Set the password that you use to log in and to verify your identity. It must have at least 15
characters. Your other login sessions end.

Without a terminal, Andon reads the new password from the first line of stdin, and your current
password, if you have one, from the second line.

An administrator can use --remove if an operator has lost their password. The operator's personal
token stays valid.`,
		Example: "  andon operators passwd",
		RunE: func(cmd *cobra.Command, _ []string) error {
			cl, err := c.Client()
			if err != nil {
				return err
			}
			if remove != "" {
				return c.removePassword(cmd.Context(), cl, remove, reason)
			}
			return c.setPassword(cmd.Context(), cl)
		},
	}
	cmd.Flags().StringVar(&remove, "remove", "", "remove the password of operator `ID`")
	term.AddReason(cmd, &reason)
	return cmd
}

func (c *command) removePassword(ctx context.Context, cl *term.Client, id, reason string) error {
	if _, err := term.Do(ctx, cl, ops.Call(ops.RemovePassword, id).With("reason", reason)); err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(map[string]string{"id": id, "state": "no_password"})
	}
	c.Printf("Removed the password of operator %s and ended their login sessions.\n", id)
	return nil
}

// setPassword sets the password of the operator who runs the command.
func (c *command) setPassword(ctx context.Context, cl *term.Client) error {
	me, err := term.Do(ctx, cl, ops.Call(ops.GetCurrentOperator))
	if err != nil {
		return err
	}
	secrets, err := c.readPasswords(&me)
	if err != nil {
		return err
	}
	body := api.NewPassword{Password: secrets[0]}
	if len(secrets) > 1 {
		body.Current = secrets[1]
	}
	set, err := term.Do(ctx, cl, ops.Send(ops.SetPassword, body))
	if err != nil {
		if p, ok := errors.AsType[*term.Problem](err); ok && p.Code == "login_failed" && !c.Interactive {
			p.Hint = "Nothing was changed. Put the new password on the first line of stdin, and the current password on the second."
		}
		return err
	}
	if c.Output == "json" {
		return c.JSON(set)
	}
	c.Printf("Set the password of %s (%s).\n", me.Name, set.ID)
	c.PrintNext(term.LogIn.With(me.Name))
	return nil
}

// readPasswords returns the new password, followed by the current one if that is needed or given.
func (c *command) readPasswords(me *api.Operator) ([]string, error) {
	ask := []string{"New password: "}
	if hasPassword(me) && me.SteppedUpTill.IsZero() {
		ask = append(ask, "Current password: ")
	}
	secrets, err := c.Secrets(ask...)
	if err != nil {
		return nil, err
	}
	if c.Interactive {
		again, err := c.Secrets("Repeat the new password: ")
		if err != nil {
			return nil, err
		}
		if again[0] != secrets[0] {
			return nil, term.Usagef("", "The passwords do not match, so nothing was changed. Try again.")
		}
		return secrets, nil
	}
	if len(secrets) == 1 && hasPassword(me) { // if a second line were ignored, swapped lines would set the old password
		if second := term.FurtherSecret(c.Command); second != "" && second != secrets[0] {
			secrets = append(secrets, second)
		}
	}
	return secrets, nil
}
