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
)

func (c *command) operatorsCmd() *cobra.Command {
	return term.Group("operators", "Operators: the people who may use Andon, and their roles", c.operatorsAddCmd(), c.operatorsListCmd(), c.operatorsRolesCmd(), c.operatorsEnrolCmd(), c.operatorsPasswdCmd(), c.operatorsRemoveCmd())
}

func (c *command) operatorsAddCmd() *cobra.Command {
	var roles []string
	cmd := &cobra.Command{
		Use: "add NAME --role ROLE", Short: "Add an operator; the token to enrol with is shown once", Args: term.Exactly(1),
		Example: "  andon operators create anna --role responder,approver",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(roles) == 0 && c.Interactive {
				role := ""
				if err := c.Need(&role, "--role", allRoles); err != nil {
					return err
				}
				roles = strings.Split(role, ",")
			}
			if len(roles) == 0 {
				return term.Usagef("--role responder; there are "+allRoles, "no role is given")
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
	cmd.Flags().StringSliceVar(&roles, "role", nil, "what the operator may do: "+allRoles+" (required)")
	return cmd
}

func (c *command) addOperator(cmd *cobra.Command, name string, roles []string) error {
	return term.Send(c.Command, cmd, http.MethodPost, "/operators", map[string]any{"name": name, "roles": roles}, func(op *api.NamedOperator) error {
		c.Printf("%s  %s  %s\n%s\nthe token is not shown again; send it to the operator as a secret. Since you have seen it, the operator must replace it:\n", op.ID, op.Name, op.Role, op.Token)
		c.PrintfFor(term.Others, "next, by %s: ANDON_TOKEN=%s andon operators enroll\n", op.Name, op.Token)
		c.Printf("until then approvals by %s do not count\nundo: andon operators delete %s\n", op.Name, op.ID)
		return nil
	})
}

// operatorsEnrolCmd replaces the first token of an operator, which an administrator has seen.
func (c *command) operatorsEnrolCmd() *cobra.Command {
	return &cobra.Command{
		Use: "enrol", Short: "Replace your first token by one that only you know", Args: cobra.NoArgs,
		Long: `Replace your first token by one that only you know. The administrator who added you has
seen the first token, so your approvals, ratifications and decisions do not count until
you enrol. Enrolling ends the first token, and any password, session and API token that
the account has by then. If the command reports that you have already enrolled and you
have not, another person has used your token: tell an administrator.`,
		Example: "  ANDON_TOKEN=op_… andon operators enroll",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Send(c.Command, cmd, http.MethodPost, "/enrol", nil, func(op *api.NamedOperator) error {
				c.Printf("%s  %s  %s\n%s\nthis is your token; it is not shown again, and only you have seen it\n", op.ID, op.Name, op.Role, op.Token)
				c.PrintfFor(term.Others, "next: ANDON_TOKEN=%s andon operators passwd", op.Token) // with this token, not that of a data folder
				c.Printf(", then %s\n", term.QuoteAll([]string{"auth", "login", op.Name}))
				return nil
			})
		},
	}
}

func (c *command) operatorsListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List the operators", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.List(c.Command, cmd, "/operators", "operators", "", []string{"ID", "NAME", "ROLE", "FROM", "PROVES BY", "MADE", "BY", "STATE"}, func(op *api.NamedOperator) []string {
				state := "active"
				if !op.Enrolled {
					state = "not enrolled"
				}
				if !op.RemovedAt.IsZero() {
					state = "removed " + term.Until(op.RemovedAt, c.Now())
				}
				return []string{op.ID, c.Cut(op.Name, 24), op.Role, op.Source, term.Dash(strings.Join(op.Factors, ", ")), term.Until(op.CreatedAt, c.Now()), c.Person(op.CreatedBy), state}
			})
		},
	}
}

func (c *command) operatorsRemoveCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "rm ID", Short: "Remove an operator, with token, sessions and unused approvals", Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Send(c.Command, cmd, http.MethodDelete, "/operators/"+url.PathEscape(args[0])+"?reason="+url.QueryEscape(reason), nil, func(op *api.NamedOperator) error {
				c.Printf("%s  %s  removed\n", op.ID, op.Name)
				return nil
			})
		},
	}
	term.AddReason(cmd, &reason)
	return cmd
}

const allRoles = "viewer, responder, commander, approver, auditor, administrator"

func (c *command) operatorsRolesCmd() *cobra.Command {
	var roles []string
	var reason string
	cmd := &cobra.Command{
		Use: "roles ID --role ROLE", Short: "Change the roles of an operator, from now on", Args: term.Exactly(1),
		Example: `  andon operators roles lead-1 --role responder,approver --reason "on the rota from today"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(roles) == 0 {
				return term.Usagef("--role responder; there are "+allRoles, "no role is given")
			}
			return c.giveRoles(cmd, args[0], roles, reason)
		},
	}
	cmd.Flags().StringSliceVar(&roles, "role", nil, allRoles+" (required)")
	term.AddReason(cmd, &reason)
	return cmd
}

func (c *command) giveRoles(cmd *cobra.Command, who string, roles []string, reason string) error {
	var before api.OperatorList
	_ = c.Call(cmd.Context(), http.MethodGet, "/operators", nil, &before) // without it, no undo is printed
	return term.Send(c.Command, cmd, http.MethodPost, "/operators/"+url.PathEscape(who)+"/roles", map[string]any{"roles": roles, "reason": reason}, func(op *api.NamedOperator) error {
		c.Printf("%s  %s  %s\n", op.ID, op.Name, op.Role)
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
		Use: "passwd", Short: "Set your own password; asks for it, or reads it from stdin", Args: cobra.NoArgs,
		Long: `Set your own password. The command asks for it and does not show it. Without a terminal
it reads stdin: the new password on the first line, and the current one, if there is
one, on the second. Other sessions of the account end.

With --remove an administrator removes the lost password of an operator; the operator's
own token stays valid.`,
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
	c.Printf("%s has no password now; its sessions ended\n", id)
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
			p.Hint = "nothing was changed; write the new password on the first line of stdin, and the current one on the second"
		}
		return err
	}
	if c.Output == "json" {
		return c.JSON(set)
	}
	c.Printf("the password of %s (%s) is set\nnext: %s\n", me.Name, set.ID, term.QuoteAll([]string{"auth", "login", me.Name}))
	return nil
}

// readPasswords returns the new password, followed by the current one if that is needed or given.
func (c *command) readPasswords(me *api.Operator) ([]string, error) {
	ask := []string{"new password: "}
	if len(me.Factors) > 0 && me.SteppedUpTill.IsZero() {
		ask = append(ask, "current password: ")
	}
	secrets, err := c.Secrets(ask...)
	if err != nil {
		return nil, err
	}
	if c.Interactive {
		again, err := c.Secrets("new password again: ")
		if err != nil {
			return nil, err
		}
		if again[0] != secrets[0] {
			return nil, term.Usagef("", "the passwords differ; nothing was changed")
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
