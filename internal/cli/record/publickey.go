package record

import (
	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/ops"
)

func (c *command) ledgerPublicKeyCmd() *cobra.Command {
	return &cobra.Command{
		Use: "public-key", Short: "Print the public key that verifies the audit log", Args: cobra.NoArgs,
		Long: `Print the audit log's public key, which is the file ledger.pub in the control plane's data folder.
Give it to auditors separately from an export, because whoever can replace both can forge the log.`,
		Example: "  andon ledger public-key > ledger.pub",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetLedger), func(l *api.Ledger) error {
				c.Printf("%s\n", l.Key)
				return nil
			})
		},
	}
}
