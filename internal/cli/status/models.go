package status

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func (c *command) modelsCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "models", Short: "List models with their versions and fallbacks", Args: term.NoneBelow,
		Long: `List the models that you can restrict with corrections.

The list has these columns:
  VERSION         the version that is served by default, as configured or as responses name it
  OTHER VERSIONS  versions that you can roll back to with "andon pin"
  FALLBACK        the model that serves requests while this one is stopped or has failed over
  BASE            the model that this one was derived from
  ALIASES         other names that callers can use
  ON STALE        what a gateway does after it loses the control plane: hold (keep its last
                  policy), refuse or fallback; mixed means that gateways differ

Below the list are the versions that providers' responses have named today and yesterday.`,
		Example: "  andon models",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.ListModels), c.printModels)
		},
	}
	cmd.AddCommand(c.retryModelCmd(), c.modelPricesCmd(), c.modelQualityCmd())
	term.MarkNoun(cmd, nil)
	term.OfferListAndShow(cmd, "models")
	term.SetShowExample(cmd, "NAME", "sim-large")
	return cmd
}

func (c *command) printModels(l *api.ModelList) error {
	if len(l.Models) == 0 {
		c.Printf("No models were found. Connect a gateway, or add models to gateway.models in the configuration.\n")
		return nil
	}
	rows := [][]string{{"MODEL", "VERSION", "OTHER VERSIONS", "FALLBACK", "BASE", "ALIASES", "ON STALE"}}
	for _, m := range l.Models {
		others := slices.Sorted(maps.Values(m.Versions))
		others = slices.DeleteFunc(slices.Compact(others), func(v string) bool { return v == m.Version })
		version := m.Version
		if m.Pinned != "" && len(m.Versions) == 0 { // Since the pin, no response has shown what the alias leads to.
			version = m.Pinned
		}
		rows = append(rows, []string{
			m.Name, term.Dash(version), c.Cut(term.Dash(strings.Join(others, " ")), 60), term.Dash(m.Fallback),
			term.Dash(m.Base), c.Cut(term.Dash(strings.Join(m.Aliases, " ")), 60), term.Dash(m.OnStale),
		})
	}
	term.Table(c.Stdout, rows)
	for _, m := range l.Models {
		if m.Pinned != "" {
			c.Printf("Callers of %s get %s, because a pin is active.\n", term.Tidy(m.Name), term.Tidy(m.Pinned))
		}
		if len(m.Defaults) > 0 {
			c.Printf("Gateways serve different default versions of %s: %s. Give them the same configuration.\n", term.Tidy(m.Name), term.Tidy(words.And(m.Defaults)))
		}
		c.printServed(&m)
		if m.Outage != nil {
			c.Printf("%s.\n", m.Outage.Says)
		}
		isStopped := m.Outage != nil && m.Outage.State == api.OutageStopped
		if f := m.Failover; f != nil && !isStopped {
			c.Printf("Affected requests for model %s try the fallback %s, because %s.\n", term.Tidy(words.Join(" version ", m.Name, f.Version)), term.Tidy(f.Fallback), order.DescribeCause(f.Cause))
			c.Printf("To see whether they are served, run: %s\n", words.ListRequests.With("--model", m.Name))
		}
		if m.SameAs != "" {
			c.Printf("%s is the same model as %s, so corrections on %[2]s apply to it too.\n", term.Tidy(m.Name), term.Tidy(m.SameAs))
		}
		if len(m.StoppedWith) > 0 {
			c.Printf("Stopping %s also stops %s, because they are the same model on the same server.\n", term.Tidy(m.Name), term.Tidy(strings.Join(m.StoppedWith, ", ")))
		}
	}
	return nil
}

// printServed says which versions have responded for a model, unless that is only the one that was requested.
func (c *command) printServed(m *api.Model) {
	if len(m.Served) == 0 {
		return
	}
	first := m.Served[0].Version
	if len(m.Served) == 1 && (first == m.Name || first == m.Version && m.Versions[first] != "") {
		return
	}
	c.Printf("Responses of %s today and yesterday named %s.\n", term.Tidy(m.Name), term.Tidy(words.And(slicesx.Map(m.Served, api.ServedVersion.String))))
}

func (c *command) retryModelCmd() *cobra.Command {
	return &cobra.Command{
		Use: "retry MODEL", Short: "End a model's automatic failover on every gateway", Args: term.Exactly(1),
		Long: `End a model's automatic failover on every gateway, without waiting for trial requests to succeed.
If the provider still fails, the fallback serves the requests and a new failover begins.`,
		Example: "  andon models retry sim-large",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.RetryModel, args[0]), c.printRetry)
		},
	}
}

func (c *command) printRetry(r *api.ModelRetry) error {
	if len(r.Cleared) > 0 {
		c.Printf("Ended the automatic failover of %s on %s.\n", term.Tidy(r.Model), words.Plural(int64(len(r.Cleared)), "gateway"))
	} else if len(r.Pending) == 0 {
		c.Printf("No gateway has reported a failover of %s.\n", term.Tidy(r.Model))
	}
	if len(r.Pending) > 0 {
		c.Printf("These gateways have not answered, and will end their failover when they reconnect: %s\n", c.Cut(strings.Join(r.Pending, ", "), 250))
	}
	return nil
}
