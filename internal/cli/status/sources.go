package status

import (
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// showSources is andon traffic --sources.
func (c *command) showSources(cmd *cobra.Command, args []string, since string) error {
	if len(args) > 0 {
		return term.Usagef(words.ShowTraffic.With("--sources"), "With --sources, the table has all models, so leave out %q.", args[0])
	}
	start, err := term.Past("--since", since, c.Now())
	if err != nil {
		return err
	}
	request := ops.Call(ops.ListUsageSources).With("since", start.UTC().Format(time.RFC3339))
	return term.Run(c.Command, cmd, request, func(list *api.UsageSourceList) error {
		c.printSources(list.Sources)
		return nil
	})
}

func (c *command) printSources(sources []api.UsageSource) {
	if len(sources) == 0 {
		c.Printf("No usage sources are configured, so Andon cannot detect requests that bypass the gateways.\n")
		c.PrintHint("Add your model servers and providers to control.usage_sources. See docs/guides/detect-bypasses.md.")
		return
	}
	var next *words.Action
	for i := range sources {
		if i > 0 {
			c.Printf("\n")
		}
		c.printSource(&sources[i])
		if next == nil && sources[i].Case != "" {
			next = words.ShowCase.On(sources[i].Case)
		}
	}
	if next != nil {
		c.Printf("\n")
		c.PrintNext(next)
	}
}

func (c *command) printSource(source *api.UsageSource) {
	c.Printf("Source %s (upstream %s): %s\n", source.Name, source.Upstream, term.Status(source.State))
	if source.Why != "" {
		c.Printf("%s.\n", strings.TrimSuffix(words.Capital(source.Why), "."))
	}
	if source.Error != "" && source.Error != source.Why {
		c.PrintWarning("The last poll failed: %s.", strings.TrimSuffix(source.Error, "."))
	}
	if len(source.Models) == 0 {
		return
	}
	c.Printf("Output tokens from %s to %s UTC:\n", source.Since.UTC().Format(time.DateTime), source.Until.UTC().Format(time.TimeOnly))
	rows := [][]string{{"MODEL", "PROVIDER KEY", "AT THE SOURCE", "AT THE GATEWAYS"}}
	for _, m := range source.Models {
		rows = append(rows, []string{c.Cut(m.Model, 40), term.Dash(c.Cut(m.ProviderKey, 40)), words.Number(m.SourceTokens), words.Number(m.GatewayTokens)})
	}
	term.Table(c.Stdout, rows)
	differs := func(m api.SourceUsage) bool { return m.SourceTokens != m.GatewayTokens }
	if source.State == api.SourceMatching && slices.ContainsFunc(source.Models, differs) {
		c.Printf("The latest counts match. The totals differ if a request was at the edge of the period, or after an earlier problem.\n")
	}
}
