package cli

import "github.com/spf13/cobra"

func (c *command) simSMTPCmd() *cobra.Command {
	var listen, http string
	cmd := &cobra.Command{
		Use: "smtp", Short: "Start a simulated mail server", Args: cobra.NoArgs,
		Long: `Start a simulated mail server. It relays nothing, and lists the mails at GET /_smtp/mails on a second
address. It refuses addresses that begin with "bounce". POST /_smtp/answer {"code":450,"times":3}
makes it fail. It keeps everything in memory only.`,
		Example: "  andon serve sim smtp --listen 127.0.0.1:2525",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.Daemons.SMTP(cmd.Context(), listen, http, c.Stdout)
		},
	}
	cmd.Flags().StringVar(&listen, "listen", "127.0.0.1:2525", "address for mail")
	cmd.Flags().StringVar(&http, "http", "127.0.0.1:0", "address of the list of mails; port 0 picks a free one")
	return cmd
}
