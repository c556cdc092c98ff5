package prepare

import (
	"io"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// slackManifest asks only for the right to post. Socket Mode needs no request URL.
const slackManifest = `{
  "display_information": {
    "name": "Andon",
    "description": "Alerts about AI models, with buttons to stop an agent or fail over"
  },
  "features": {
    "bot_user": {"display_name": "Andon"}
  },
  "oauth_config": {
    "scopes": {"bot": ["chat:write"]}
  },
  "settings": {
    "interactivity": {"is_enabled": true},
    "socket_mode_enabled": true
  }
}
`

func (c *command) alertsManifestCmd() *cobra.Command {
	return &cobra.Command{
		Use: "manifest", Short: "Print the manifest of the Slack app with buttons", Args: cobra.NoArgs,
		Long: `Print the manifest of a Slack app whose buttons acknowledge a case, stop an agent and fail over.

Create an app from it at https://api.slack.com/apps, install the app, and generate an app-level token
with the scope connections:write. Then add a destination of the kind slack-app.`,
		Example: "  andon alerts manifest",
		RunE: func(*cobra.Command, []string) error {
			_, err := io.WriteString(c.Stdout, slackManifest)
			return err
		},
	}
}

func (c *command) alertsLinkCmd() *cobra.Command {
	return &cobra.Command{
		Use: "link SLACK_USER_ID", Short: "Let your Slack account's clicks act as you", Args: term.Exactly(1),
		Long: `Link your own Slack account, so that its clicks act with your permissions. A click can acknowledge a
case, stop an agent and fail over. It cannot lift or approve anything.

To find your ID in Slack, open your profile's menu and choose Copy member ID.`,
		Example: "  andon alerts link U012AB3CD",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Send(ops.LinkSlack, api.NewSlackLink{User: args[0]}), c.printSlackLink)
		},
	}
}

func (c *command) printSlackLink(link *api.SlackLink) error {
	c.Printf("Linked Slack account %s. Its clicks now act as you.\n", link.User)
	if !link.ExpiresAt.IsZero() {
		c.Printf("The link ends %s, unless you log in again before then.\n", words.Until(link.ExpiresAt, c.Now()))
	}
	c.PrintUndo(words.ListAlerts.With("unlink"))
	return nil
}

func (c *command) alertsUnlinkCmd() *cobra.Command {
	return &cobra.Command{
		Use: "unlink", Short: "Stop your Slack account's clicks from acting as you", Args: cobra.NoArgs,
		Example: "  andon alerts unlink",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.UnlinkSlack), func(ended *api.SlackLink) error {
				if ended.User == "" {
					c.Printf("You have no linked Slack account.\n")
				} else {
					c.Printf("Unlinked Slack account %s. Its clicks no longer act as you.\n", ended.User)
				}
				return nil
			})
		},
	}
}
