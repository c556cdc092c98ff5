package record

import (
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

func (c *command) exchangeCmds() []*cobra.Command {
	var from uint64
	cmd := &cobra.Command{
		Use: "openc2", Short: "Export the history of corrections as OpenC2 messages, one per line", Args: term.NoneBelow,
		Example: "  andon openc2 > history.ndjson",
		RunE: func(cmd *cobra.Command, _ []string) error {
			cl, err := c.Client()
			if err != nil {
				return err
			}
			cl.HTTP.Timeout = 0
			resp, err := cl.Send(cmd.Context(), http.MethodGet, "/openc2?from="+strconv.FormatUint(from, 10), nil, nil)
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			if _, err := io.Copy(c.Stdout, resp.Body); err != nil {
				return fmt.Errorf("read the history (the output is incomplete): %w", err)
			}
			return nil
		},
	}
	cmd.Flags().Uint64Var(&from, "from", 0, "number of the first ledger entry")
	return []*cobra.Command{cmd}
}
