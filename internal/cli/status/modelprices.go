package status

import (
	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/pricetext"
	"andon/internal/ops"
)

func (c *command) modelPricesCmd() *cobra.Command {
	return &cobra.Command{
		Use: "prices", Short: "List the price of each model, and where it comes from", Args: cobra.NoArgs,
		Long: `List what each model costs, in US dollars. Token rates are per million, as input / output. A price comes
from the model's own price setting, or from an entry of gateway.prices_file, to which that setting can add
rates. Add -o json to see all rates.`,
		Example: "  andon models prices",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.ListModels), c.printPrices)
		},
	}
}

func (c *command) printPrices(l *api.ModelList) error {
	rows := [][]string{{"MODEL", "PRICE", "SOURCE", "OTHER RATES"}}
	isAnyMissing := false
	for _, m := range l.Models {
		rows = append(rows, describePrice(&m))
		isAnyMissing = isAnyMissing || m.Price == nil
	}
	term.Table(c.Stdout, rows)
	c.Printf("Token rates are per million, as input / output. Add -o json to see all rates.\n")
	if isAnyMissing {
		c.Printf("A dash means that the model has no price, or that gateways differ. Spend limits refuse models without a price.\n")
	}
	return nil
}

func describePrice(m *api.Model) []string {
	p := m.Price
	if p == nil {
		return []string{m.Name, term.Dash(""), term.Dash(""), term.Dash("")}
	}
	source := "its own price"
	if p.FileEntry != "" {
		source = p.FileEntry + " in the prices file"
	}
	text := pricetext.Describe(p)
	return []string{m.Name, text.Main, source, term.Dash(text.Brief())}
}
