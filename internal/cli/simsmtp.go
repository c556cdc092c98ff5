package cli

import "github.com/spf13/cobra"

func (c *command) simSMTPCmd() *cobra.Command {
	var listen, http string
	cmd := &cobra.Command{
		Use: "smtp", Short: "Start a simulated mail server", Args: cobra.NoArgs,
		Long: `Start a simulated mail server, to test notices by email. It delivers nothing and saves nothing to disk.

The server lists the messages at GET /_smtp/mails on a second address, and rejects recipients that
begin with "bounce". To make it fail, send POST /_smtp/answer {"code":450,"times":3}.`,
		Example: "  andon serve sim smtp --listen 127.0.0.1:2525",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.Daemons.SMTP(cmd.Context(), listen, http, c.Stdout)
		},
	}
	cmd.Flags().StringVar(&listen, "listen", "127.0.0.1:2525", "address on which to accept mail")
	cmd.Flags().StringVar(&http, "http", "127.0.0.1:0", "address on which to list the messages; port 0 picks a free port")
	return cmd
}
