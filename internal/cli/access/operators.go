package access

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops/kinds"
)

func (c *command) operatorsCmd() *cobra.Command {
	cmd := term.Noun(kinds.Operator, "operators", "Manage the people who use Andon, and their roles", c.operatorsAddCmd(), c.operatorsListCmd(), c.operatorsRolesCmd(), c.operatorsEnrolCmd(), c.operatorsPasswdCmd(), c.operatorsRemoveCmd())
	term.OfferListAndShow(cmd, "operators")
	return cmd
}

func (c *command) operatorsAddCmd() *cobra.Command {
	var roles []string
	cmd := &cobra.Command{
		Use: "create NAME --role ROLE", Short: "Create an operator account", Args: term.Exactly(1),
		Long: `Create an account for a person who uses Andon. The initial token is shown only once. The new operator
must enroll, which replaces that token, before their approvals count.

If the role needs approval, the account starts as a viewer and Andon requests the role change.`,
		Example: "  andon operators create oncall-1 --role responder,approver",
		RunE: func(cmd *cobra.Command, args []string) error {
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
			add := func(roles []string) error { return c.addOperator(cmd, args[0], roles) }
			err := add(roles)
			if p := (*term.Problem)(nil); c.Output == "json" || !errors.As(err, &p) || p.Code != "approval_needed" {
				return err
			}
			if err := add([]string{"viewer"}); err != nil {
				return err
			}
			return c.giveRoles(cmd, args[0], roles, term.NoReason)
		},
	}
	cmd.Flags().StringSliceVar(&roles, "role", nil, "roles of the operator: "+allRoles+" (required)")
	return cmd
}

func (c *command) addOperator(cmd *cobra.Command, name string, roles []string) error {
	return term.Send(c.Command, cmd, http.MethodPost, "/operators", map[string]any{"name": name, "roles": roles}, func(op *api.NamedOperator) error {
		c.Printf("Created operator %s (%s) with the role %s.\n%s\nThe token is not shown again. Send it to the operator privately.\n", op.Name, op.ID, op.Role, op.Token)
		c.Printf("Because you have seen the token, approvals by %s count only after they replace it with the next command.\nundo: andon operators delete %s\n", op.Name, op.ID)
		c.PrintfFor(term.Others, "next: ANDON_TOKEN=%s andon operators enroll\n", op.Token)
		return nil
	})
}

// operatorsEnrolCmd replaces the first token of an operator, which an administrator has seen.
func (c *command) operatorsEnrolCmd() *cobra.Command {
	return &cobra.Command{
		Use: "enroll", Short: "Replace your initial token with one that only you know", Args: cobra.NoArgs,
		Long: `Replace your initial token with one that only you know. The administrator who created your account
has seen that token, so your approvals, confirmations and decisions do not count until you enroll.

Enrolling also revokes the account's password, login sessions and API tokens. If Andon says that you
have already enrolled and you have not, someone else used your token. Tell an administrator.`,
		Example: "  ANDON_TOKEN=op_… andon operators enroll",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Send(c.Command, cmd, http.MethodPost, "/enrol", nil, func(op *api.NamedOperator) error {
				c.Printf("Enrolled operator %s (%s) with the role %s.\n%s\nThis is your new token. It is not shown again. Next, set a password so that you can log in.\n", op.Name, op.ID, op.Role, op.Token)
				c.PrintfFor(term.Others, "next: ANDON_TOKEN=%s andon operators passwd\n", op.Token) // with this token, not that of a data folder
				return nil
			})
		},
	}
}

func (c *command) operatorsListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the operators", Args: cobra.NoArgs,
		Example: "  andon operators list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.ListPath(c.Command, cmd, "/operators", "operators", "", []string{"ID", "NAME", "ROLE", "SOURCE", "LOGIN", "CREATED", "CREATOR", "STATE"}, func(op *api.NamedOperator) []string {
				state := "active"
				if !op.Enrolled {
					state = "not enrolled"
				}
				if !op.RemovedAt.IsZero() {
					state = "deleted " + words.Until(op.RemovedAt, c.Now())
				}
				return []string{op.ID, c.Cut(op.Name, 24), op.Role, op.Source, term.Dash(strings.Join(op.Factors, ", ")), words.Until(op.CreatedAt, c.Now()), c.Person(op.CreatedBy), state}
			})
		},
	}
}

func (c *command) operatorsRemoveCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "delete ID", Short: "Delete an operator and revoke their access", Args: term.Exactly(1),
		Long:    "Delete an operator. Their tokens and login sessions stop working, and their approvals of open\nrequests no longer count. You cannot delete the last administrator with a local account.",
		Example: `  andon operators delete lead-1 --reason "left the company"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Send(c.Command, cmd, http.MethodDelete, "/operators/"+url.PathEscape(args[0])+"?reason="+url.QueryEscape(reason), nil, func(op *api.NamedOperator) error {
				c.Printf("Deleted operator %s (%s).\n", op.Name, op.ID)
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
	var before api.OperatorList
	_ = c.Call(cmd.Context(), http.MethodGet, "/operators", nil, &before) // without it, no undo is printed
	return term.Send(c.Command, cmd, http.MethodPost, "/operators/"+url.PathEscape(who)+"/roles", map[string]any{"roles": roles, "reason": reason}, func(op *api.NamedOperator) error {
		c.Printf("Operator %s (%s) now has the role %s.\n", op.Name, op.ID, op.Role)
		for _, was := range before.Operators {
			if was.ID == op.ID && len(was.Roles) > 0 && was.Role != op.Role {
				c.Printf("undo: andon operators roles %s --role %s\n", op.ID, strings.Join(was.Roles, ","))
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
	if err := cl.Do(ctx, http.MethodDelete, "/operators/"+url.PathEscape(id)+"/password?reason="+url.QueryEscape(reason), nil, nil, nil); err != nil {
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
	var me api.Operator
	if err := cl.Do(ctx, http.MethodGet, "/whoami", nil, nil, &me); err != nil {
		return err
	}
	secrets, err := c.readPasswords(&me)
	if err != nil {
		return err
	}
	body := map[string]string{"password": secrets[0]}
	if len(secrets) > 1 {
		body["current"] = secrets[1]
	}
	var set api.Password
	if err := cl.Do(ctx, http.MethodPut, "/password", nil, body, &set); err != nil {
		if p := (*term.Problem)(nil); errors.As(err, &p) && p.Code == "login_failed" && !c.Interactive {
			p.Hint = "Nothing was changed. Put the new password on the first line of stdin, and the current password on the second."
		}
		return err
	}
	if c.Output == "json" {
		return c.JSON(set)
	}
	c.Printf("Set the password of %s (%s).\nnext: %s\n", me.Name, set.ID, term.QuoteAll([]string{"auth", "login", me.Name}))
	return nil
}

// readPasswords returns the new password, followed by the current one if that is needed or given.
func (c *command) readPasswords(me *api.Operator) ([]string, error) {
	ask := []string{"New password: "}
	if len(me.Factors) > 0 && me.SteppedUpTill.IsZero() {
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
	if len(secrets) == 1 && len(me.Factors) > 0 { // if a second line were ignored, swapped lines would set the old password
		if second := term.FurtherSecret(c.Command); second != "" && second != secrets[0] {
			secrets = append(secrets, second)
		}
	}
	return secrets, nil
}
