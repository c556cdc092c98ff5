package access

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
)

func (c *command) peopleCmds() []*cobra.Command {
	return []*cobra.Command{c.loginCmd(), c.logoutCmd(), c.stepUpCmd(), c.whoamiCmd(),
		term.Group("sessions", "Log-in sessions", c.sessionsListCmd(), c.sessionsRevokeCmd()),
		term.Group("tokens", "API tokens for machines", c.tokensAddCmd(), c.tokensListCmd(), c.tokensRevokeCmd())}
}

func (c *command) whoamiCmd() *cobra.Command {
	return &cobra.Command{
		Use: "whoami", Short: "Show your account, its role, and when your credential expires", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Show(c.Command, cmd, "/whoami", func(me *api.Operator) error {
				how := map[string]string{"operator_token": "with the operator's own token", "api_token": "with API token " + me.Credential, "session": "with session " + me.Credential + ", started with " + me.Method}[me.Kind]
				c.Printf("%s  %s  %s\n%s\n", me.ID, me.Name, me.Role, how)
				if !me.ExpiresAt.IsZero() {
					c.Printf("ends %s", term.Until(me.ExpiresAt, c.Now()))
					if !me.IdleUntil.IsZero() {
						c.Printf(", or %s if it is not used", term.Until(me.IdleUntil, c.Now()))
					}
					c.Printf("\n")
				}
				if len(me.Scopes) > 0 {
					c.Printf("scopes: %s\n", strings.Join(me.Scopes, ", "))
				}
				switch {
				case !me.SteppedUpTill.IsZero():
					c.Printf("stepped up; it ends %s\n", term.Until(me.SteppedUpTill, c.Now()))
				case len(me.Factors) > 0:
					c.Printf("not stepped up; commands that cannot be undone need it: andon auth step-up\n")
				default:
					c.Printf("the account has no password, so it cannot step up; set one: andon operators passwd\n")
				}
				return nil
			})
		},
	}
}

func (c *command) sessionsListCmd() *cobra.Command {
	var owner string
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List your sessions; administrators can list those of others", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.Operator(cmd.Context(), "--operator", owner); err != nil {
				return err
			}
			return term.List(c.Command, cmd, "/sessions"+ownerQuery(owner), "sessions", "", []string{"ID", "WHO", "BY", "BEGUN", "USED", "ENDS", ""}, func(s *api.Session) []string {
				this := ""
				if s.Current {
					this = "this one"
				}
				used := s.LastUsedAt // rounded to the minute, so it can be before OpenedAt
				if used.Before(s.OpenedAt) {
					used = s.OpenedAt
				}
				return []string{s.ID, c.Cut(s.Name, 24), s.Method, term.Until(s.OpenedAt, c.Now()), term.Until(used, c.Now()), term.Until(s.ExpiresAt, c.Now()), this}
			})
		},
	}
	cmd.Flags().StringVar(&owner, "operator", "", "an operator's name or id, or all (administrators)")
	return cmd
}

func ownerQuery(owner string) string {
	if owner == "" {
		return ""
	}
	return "?operator=" + url.QueryEscape(owner)
}

func (c *command) sessionsRevokeCmd() *cobra.Command {
	return c.endCmd("session", "/sessions/", "End one of your sessions at once; administrators can end any session")
}

func (c *command) tokensRevokeCmd() *cobra.Command {
	return c.endCmd("token", "/tokens/", "Revoke an API token at once")
}

func (c *command) endCmd(what, path, short string) *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "revoke ID", Aliases: []string{"rm"}, Short: short, Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.Done(cmd, http.MethodDelete, path+url.PathEscape(args[0])+"?reason="+url.QueryEscape(reason), nil, map[string]string{"id": args[0], "state": "revoked"}, what+" "+args[0]+" is revoked; this cannot be undone: create a new one if needed")
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "why; recorded in the ledger")
	return cmd
}

func (c *command) tokensAddCmd() *cobra.Command {
	var roles, scopes []string
	var owner, expires string
	cmd := &cobra.Command{
		Use: "add NAME --roles ROLE --scopes ACTION --expires 30d", Short: "Create an API token for a machine; it is shown once", Args: term.Exactly(1),
		Example: `  andon auth tokens create pager --roles responder --scopes correction.create,correction.read --expires 30d`,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(roles) == 0:
				return term.Usagef("--roles responder; at most those of the operator", "--roles is required")
			case len(scopes) == 0:
				return term.Usagef("--scopes correction.create, or all actions of a group: --scopes 'correction.*'", "--scopes is required: what the token may do")
			case expires == "":
				return term.Usagef("--expires 30d; at most 366d", "--expires is required: a token must expire")
			}
			body := map[string]any{"name": args[0], "roles": roles, "scopes": scopes, "expires_in": expires}
			if owner != "" {
				body["operator"] = owner
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/tokens", body, func(t *api.Token) error {
				c.Printf("token %s  %s  %s  ends %s\n%s\nthe token is not shown again\nundo: andon auth tokens revoke %s\n", t.ID, t.Name, strings.Join(t.Scopes, ", "), term.Until(t.ExpiresAt, c.Now()), t.Token, t.ID)
				return nil
			})
		},
	}
	cmd.Flags().StringSliceVar(&roles, "roles", nil, "roles of the token; only roles that its operator has (required)")
	cmd.Flags().StringSliceVar(&scopes, "scopes", nil, "actions that it may perform: correction.create, correction.* (required)")
	cmd.Flags().StringVar(&expires, "expires", "", "how long it is valid, 1m to 366d (required)")
	cmd.Flags().StringVar(&owner, "operator", "", "operator that it belongs to, by `name` or id (administrators); default you")
	return cmd
}

func (c *command) tokensListCmd() *cobra.Command {
	var owner string
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List your API tokens; administrators can list those of others", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.Operator(cmd.Context(), "--operator", owner); err != nil {
				return err
			}
			return term.List(c.Command, cmd, "/tokens"+ownerQuery(owner), "tokens", "", []string{"ID", "NAME", "OF", "ROLES", "SCOPES", "USED", "ENDS", "STATE"}, func(t *api.Token) []string {
				return []string{t.ID, c.Cut(t.Name, 20), c.Person(t.Operator), c.Cut(strings.Join(t.Roles, ","), 20), c.Cut(strings.Join(t.Scopes, ","), 30), c.used(t.LastUsedAt), term.Until(t.ExpiresAt, c.Now()), t.State}
			})
		},
	}
	cmd.Flags().StringVar(&owner, "operator", "", "an operator's name or id, or all (administrators)")
	return cmd
}

// used formats when a token was last used. The control plane reports only the hour.
func (c *command) used(hour time.Time) string {
	switch ago := c.Now().Sub(hour); {
	case hour.IsZero():
		return "-"
	case ago >= 0 && ago < time.Hour:
		return "within the hour"
	}
	return hour.UTC().Format("2006-01-02 15h UTC")
}
