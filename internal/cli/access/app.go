package access

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

// registeredApp is an application, and the gateways that do not have it yet.
type registeredApp struct {
	api.App
	Pending []string `json:"pending,omitempty"`
}

func (c *command) appsCmd() *cobra.Command {
	cmd := term.Noun(nil, "apps", "Manage applications and their declared use cases", c.appsRegisterCmd(), c.appsListCmd(), c.appsRemoveCmd())
	term.OfferListAndShow(cmd, "applications")
	return cmd
}

func (c *command) appsRegisterCmd() *cobra.Command {
	var uses []string
	var reason, wait string
	cmd := &cobra.Command{
		Use: "create NAME --use-case NODE", Short: "Register an application and declare its use cases",
		Long:    "Declare what an application is used for, so that prohibiting a use case also restricts the\napplication. The use cases apply to every API key with the attribute app=NAME.",
		Example: `  andon callers apps create reader --use-case medical --reason "as agreed with acme"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return term.Misusef(cmd, "Name exactly one application.")
			}
			if len(uses) == 0 {
				return term.Usagef("--use-case medical", "--use-case is required. Say what the application is used for.")
			}
			cl, limit, err := c.Waiter(wait)
			if err != nil {
				return err
			}
			sent := time.Now()
			var a registeredApp
			if err := cl.Do(cmd.Context(), http.MethodPut, "/apps/"+url.PathEscape(args[0]), nil, map[string]any{"use_cases": uses, "reason": reason}, &a); err != nil {
				return err
			}
			if c.Output != "json" {
				c.Printf("Registered application %s for %s. This applies to %s.\n", a.Name, strings.Join(a.UseCases, ", "), words.Plural(int64(a.Keys), "API key"))
				c.unknownUses(a.UseCases)
			}
			a.Pending, err = c.Everywhere(cmd.Context(), cl, a.Name, sent, limit)
			if c.Output == "json" {
				return errors.Join(c.JSON(a), err)
			}
			c.Printf("undo: andon callers apps delete %s\n", words.Quote(a.Name))
			return err
		},
	}
	cmd.Flags().StringSliceVar(&uses, "use-case", nil, "what the application is used for, such as medical (required)")
	term.AddReason(cmd, &reason)
	term.AddWait(cmd, &wait)
	return cmd
}

func (c *command) appsListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the registered applications", Args: cobra.NoArgs,
		Example: "  andon callers apps list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.ListPath(c.Command, cmd, "/apps", "apps", "", []string{"NAME", "USE CASES", "KEYS", "REGISTERED BY"}, func(a *registeredApp) []string {
				return []string{a.Name, strings.Join(a.UseCases, " "), strconv.Itoa(a.Keys), c.Person(a.RegisteredBy)}
			})
		},
	}
}

func (c *command) appsRemoveCmd() *cobra.Command {
	var reason, wait string
	cmd := &cobra.Command{
		Use: "delete NAME", Short: "Delete an application's registration, but keep its API keys",
		Example: `  andon callers apps delete reader --reason "replaced by writer"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return term.Usagef("andon callers apps list", "Name exactly one application to delete.")
			}
			cl, limit, err := c.Waiter(wait)
			if err != nil {
				return err
			}
			sent := time.Now()
			if err := cl.Do(cmd.Context(), http.MethodDelete, "/apps/"+url.PathEscape(args[0])+"?reason="+url.QueryEscape(reason), nil, nil, nil); err != nil {
				return err
			}
			if c.Output != "json" {
				c.Printf("Deleted application %s. Its API keys stay valid.\n", args[0])
			}
			pending, err := c.Everywhere(cmd.Context(), cl, "the removal of "+args[0], sent, limit)
			if c.Output == "json" {
				return errors.Join(c.JSON(struct {
					Name    string   `json:"name"`
					State   string   `json:"state"`
					Pending []string `json:"pending,omitempty"`
				}{args[0], "removed", pending}), err)
			}
			return err
		},
	}
	term.AddReason(cmd, &reason)
	term.AddWait(cmd, &wait)
	return cmd
}

// unknownUses warns about declared use cases that are not in the taxonomy.
func (c *command) unknownUses(uses []string) {
	for _, u := range uses {
		if !correction.KnownUse(u) {
			c.Printf("warning: %q is not a built-in use case, so a prohibition applies only if it uses this exact name or a parent of it. To see the built-in names: andon callers use-cases\n", u)
		}
	}
}
