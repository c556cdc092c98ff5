package record

import (
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
	"andon/internal/ops"
)

func (c *command) openC2Cmd() *cobra.Command {
	var from uint64
	cmd := &cobra.Command{
		Use: "openc2", Short: "Export the history of corrections as OpenC2 messages, one per line", Args: term.NoneBelow,
		Example: "  andon ledger openc2 > history.ndjson",
		RunE: func(cmd *cobra.Command, _ []string) error {
			request := ops.Call(ops.ExportOpenC2).With("from", strconv.FormatUint(from, 10))
			body, err := c.Download(cmd.Context(), request.Message)
			if err != nil {
				return err
			}
			defer body.Close()
			if _, err := io.Copy(c.Stdout, body); err != nil {
				return fmt.Errorf("cannot read the rest of the correction history, so the output is incomplete; run the command again: %w", err)
			}
			return nil
		},
	}
	cmd.Flags().Uint64Var(&from, "from", 0, "number of the audit log entry at which the export starts")
	return cmd
}
