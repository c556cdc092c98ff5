package access

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

var (
	listApps  = words.NewVerb("app.list", "callers", "apps", "list")
	deleteApp = words.NewVerb("app.delete", "callers", "apps", "delete")
)

// registeredApp is an application, and the gateways that do not have it yet.
type registeredApp struct {
	api.App
	Pending []string `json:"pending,omitempty"`
}

func (c *command) appsCmd() *cobra.Command {
	cmd := term.Noun(nil, "apps", "Manage applications and their declared use cases", c.appsCreateCmd(), c.appsListCmd(), c.appsDeleteCmd())
	term.OfferListAndShow(cmd, "applications")
	term.SetShowExample(cmd, "NAME", "reader")
	return cmd
}

// appOptions are the flags of andon callers apps create.
type appOptions struct {
	useCases []string
	reason   string
	wait     string
}

func (c *command) appsCreateCmd() *cobra.Command {
	var o appOptions
	cmd := &cobra.Command{
		Use: "create NAME --use-case USE_CASE", Short: "Register an application and declare its use cases",
		Long:    "Declare what an application is used for, so that prohibiting a use case also restricts the\napplication. The use cases apply to every API key with the attribute app=NAME.",
		Example: `  andon callers apps create reader --use-case medical --reason "as agreed with acme"`,
		RunE:    func(cmd *cobra.Command, args []string) error { return c.createApp(cmd, args, o) },
	}
	cmd.Flags().StringSliceVar(&o.useCases, "use-case", nil, "what the application is used for, such as medical (required)")
	term.AddReason(cmd, &o.reason)
	term.AddWait(cmd, &o.wait)
	return cmd
}

func (c *command) createApp(cmd *cobra.Command, args []string, o appOptions) error {
	if len(args) != 1 {
		return term.Misusef(cmd, "Name exactly one application.")
	}
	if len(o.useCases) == 0 {
		return term.Usagef("--use-case medical", "--use-case is required. Say what the application is used for.")
	}
	cl, limit, err := c.Waiter(o.wait)
	if err != nil {
		return err
	}
	sent := time.Now()
	body := api.NewApp{UseCases: o.useCases, Reason: o.reason}
	app, err := term.Do(cmd.Context(), cl, ops.Send(ops.RegisterApp, body, args[0]))
	if err != nil {
		return err
	}
	a := registeredApp{App: app}
	if c.Output != "json" {
		c.Printf("Registered application %s for %s. This applies to %s.\n", a.Name, strings.Join(a.UseCases, ", "), words.Plural(int64(a.Keys), "API key"))
		c.warnOfUnknownUses(a.UseCases)
	}
	a.Pending, err = c.Everywhere(cmd.Context(), cl, a.Name, sent, limit)
	if c.Output == "json" {
		return errors.Join(c.JSON(a), err)
	}
	c.PrintUndo(deleteApp.With(a.Name))
	return err
}

func (c *command) appsListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the registered applications", Args: cobra.NoArgs,
		Example: "  andon callers apps list",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.listApps(cmd) },
	}
}

func (c *command) listApps(cmd *cobra.Command) error {
	return term.List(c.Command, cmd, ops.Call(ops.ListApps), term.Listing[api.AppList, api.App]{
		Items: func(list *api.AppList) *[]api.App { return &list.Apps },
		Head:  []string{"NAME", "USE CASES", "KEYS", "REGISTERED BY"},
		Row:   c.formatAppRow,
	})
}

func (c *command) formatAppRow(a *api.App) []string {
	return []string{a.Name, strings.Join(a.UseCases, " "), strconv.Itoa(a.Keys), c.Person(a.RegisteredBy)}
}

func (c *command) appsDeleteCmd() *cobra.Command {
	var reason, wait string
	cmd := &cobra.Command{
		Use: "delete NAME", Short: "Delete an application's registration, but keep its API keys",
		Example: `  andon callers apps delete reader --reason "replaced by writer"`,
		RunE:    func(cmd *cobra.Command, args []string) error { return c.deleteApp(cmd, args, reason, wait) },
	}
	term.AddReason(cmd, &reason)
	term.AddWait(cmd, &wait)
	return cmd
}

func (c *command) deleteApp(cmd *cobra.Command, args []string, reason, wait string) error {
	if len(args) != 1 {
		return term.Usagef(listApps.With(), "Name exactly one application to delete.")
	}
	cl, limit, err := c.Waiter(wait)
	if err != nil {
		return err
	}
	sent := time.Now()
	request := ops.Call(ops.RemoveApp, args[0]).With("reason", reason)
	if _, err := term.Do(cmd.Context(), cl, request); err != nil {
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
}

// warnOfUnknownUses warns about declared use cases that are not in the taxonomy.
func (c *command) warnOfUnknownUses(uses []string) {
	for _, u := range uses {
		if !correction.KnownUse(u) {
			c.PrintWarning("%q is not a built-in use case, so a prohibition applies only if it uses this exact name or a parent of it. "+
				"To see the built-in names: %s", u, term.ListUseCases.With())
		}
	}
}
