package prepare

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/textfile"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// No error in this file quotes what was typed, because a secret is easily pasted in the wrong place.

func (c *command) alertsCreateCmd() *cobra.Command {
	var destination api.NewAlertEndpoint
	var secretFile, appTokenFile, every string
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Send alerts to Slack, PagerDuty, Teams or a webhook", Args: checkDestinationName,
		Long: `Add a destination for alerts. Andon sends it a test, and adds it only if it accepts the test. You need
the administrator role, but no plan and no restart.

What --secret-file contains depends on --kind:

  slack      The URL of an incoming webhook.
  slack-app  The bot token of an app with buttons. Also give --app-token-file and --channel.
  teams      The URL of a workflow that posts to a channel.
  pagerduty  The routing key of an Events API v2 integration.
  webhook    The signing secret: whsec_ and the output of "openssl rand -base64 32". Also give --url.
  heartbeat  The URL of an outside monitor that pages you when Andon's regular POSTs stop.

A secret URL also works in --url, but then it stays in your shell's history. Andon never shows a
secret again. It stores secrets like its signing keys, so its data and its backups reveal them.`,
		Example: `  andon alerts create chat --kind slack --secret-file slack-url.txt --details
  andon alerts create pager --kind pagerduty --secret-file -
  andon alerts create monitor --kind heartbeat --secret-file monitor-url.txt --every 30s
  andon alerts create siem --kind webhook --url https://siem.example.com/in --secret-file secret.txt`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			destination.Name = args[0]
			if every != "" {
				destination.Every, err = correction.ParseDuration(every)
				if err != nil || time.Duration(destination.Every) < time.Second {
					return term.Misusef(cmd, "Set --every to a duration of at least 1s, such as 30s or 5m.")
				}
			}
			return c.createDestination(cmd, destination, secretFile, appTokenFile)
		},
	}
	f := cmd.Flags()
	f.StringVar((*string)(&destination.Kind), "kind", "", "`kind`: "+listAlertKinds())
	f.StringVar(&destination.URL, "url", "", "`address` to send alerts to (default for pagerduty: its Events API)")
	f.StringVar(&secretFile, "secret-file", "", "`file` with the secret, at most 4 KiB; - reads standard input")
	term.AddListFlag(f, &destination.Events, "events", "`events` to send, or the groups problems, changes, tasks, security and readiness; andon alerts --help explains each (default: those that suit the kind)")
	f.BoolVar(&destination.Details, "details", false, "name organizations, users, titles, rules and laws in alerts")
	f.StringVar(&appTokenFile, "app-token-file", "", "`file` with a Slack app's app-level token; - reads standard input")
	f.StringVar(&destination.Channel, "channel", "", "name or ID of the `channel` in which a Slack app posts")
	f.StringVar(&every, "every", "", "`duration` between heartbeats, at least 1s (default: 1m)")
	term.MustNotBeEmpty(cmd, "url", "secret-file", "events", "every")
	return cmd
}

func listAlertKinds() string {
	return words.Either(slicesx.Map(api.AlertKinds, func(kind api.AlertKind) string { return string(kind) }))
}

// checkDestinationName requires one argument, and keeps a URL from being sent and repeated as a name.
func checkDestinationName(cmd *cobra.Command, args []string) error {
	if len(args) == 1 && strings.Contains(args[0], "://") {
		return term.Misusef(cmd, "The argument must be the destination's name, such as chat, and not its URL.")
	}
	return term.Exactly(1)(cmd, args)
}

func (c *command) createDestination(cmd *cobra.Command, destination api.NewAlertEndpoint, secretFile, appTokenFile string) error {
	destination.Kind = api.AlertKind(strings.ToLower(string(destination.Kind)))
	destination.URL = strings.TrimSpace(destination.URL)
	if !slices.Contains(api.AlertKinds, destination.Kind) {
		return term.Misusef(cmd, "Set --kind to %s.", listAlertKinds())
	}
	if destination.Kind == api.AlertSlackApp && (secretFile == "" || appTokenFile == "" || destination.Channel == "") {
		return term.Misusef(cmd, "A Slack app needs --secret-file with its bot token, --app-token-file and --channel.")
	}
	if secretFile == "" && destination.URL == "" {
		return term.Misusef(cmd, "The destination needs its URL or key. Give it with --secret-file FILE, or paste it with --secret-file -.")
	}
	if secretFile != "" {
		secret, err := c.readSecretFile(secretFile, "URL or key: ")
		if err != nil {
			return err
		}
		destination.Secret = secret
	}
	if appTokenFile != "" {
		token, err := c.readSecretFile(appTokenFile, "App-level token: ")
		if err != nil {
			return fmt.Errorf("--app-token-file: %w", err)
		}
		destination.AppToken = token
	}
	return term.Run(c.Command, cmd, ops.Send(ops.CreateAlert, destination), func(change *api.AlertEndpointChange) error {
		c.Printf("Added destination %s (%s).\n", change.Endpoint.Name, change.Endpoint.Kind)
		c.printAcceptedTest(&change.Message)
		if change.Endpoint.Every != 0 {
			c.Printf("Andon sends a heartbeat every %s.\n", change.Endpoint.Every)
		}
		if destination.Kind == api.AlertSlackApp {
			c.Printf("To use the buttons, each operator links their Slack account: %s\n", words.ListAlerts.With("link", "--help"))
		}
		c.printChangeWarnings(change)
		c.PrintUndo(words.ListAlerts.With("delete", change.Endpoint.Name))
		return nil
	})
}

// readSecretFile returns the secret in a file. The name - stands for standard input, which a terminal does not echo.
func (c *command) readSecretFile(name, prompt string) (string, error) {
	if name == "-" && c.Interactive {
		typed, err := c.Secrets(prompt)
		if err != nil {
			return "", err
		}
		return decodeSecret(strings.NewReader(typed[0]))
	}
	if name == "-" {
		return decodeSecret(c.Stdin)
	}
	file, err := os.Open(name)
	if err != nil {
		return "", term.WithHint(describeUnreadSecret(err), "Give the name of a file that contains the secret, or - to paste the secret.")
	}
	defer file.Close()
	return decodeSecret(file)
}

// decodeSecret reads a secret without the byte-order mark, white space and quotes that editors and shells add.
func decodeSecret(from io.Reader) (string, error) {
	const advice = "Put only the URL or the key in it, on one line."
	data, err := io.ReadAll(io.LimitReader(textfile.NewReader(from), api.MaxAlertSecret+1))
	if err != nil {
		return "", describeUnreadSecret(err)
	}
	secret := strings.TrimFunc(string(data), func(r rune) bool {
		return unicode.In(r, unicode.White_Space, unicode.Quotation_Mark, unicode.Cc, unicode.Cf)
	})
	switch {
	case len(data) > api.MaxAlertSecret:
		return "", term.Usagef(advice, "The secret file exceeds the limit of %d bytes.", api.MaxAlertSecret)
	case secret == "":
		return "", term.Usagef(advice, "The secret file is empty.")
	case strings.ContainsFunc(secret, unicode.IsSpace):
		return "", term.Usagef(advice, "The secret file has more than one line or word.")
	}
	return secret, nil
}

// describeUnreadSecret leaves out the file's name, which may be the secret itself.
func describeUnreadSecret(err error) error {
	if pathError, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathError.Err
	}
	return fmt.Errorf("cannot read the secret file: %v", err)
}

func (c *command) alertsDeleteCmd() *cobra.Command {
	return &cobra.Command{
		Use: "delete NAME", Short: "Stop sending alerts to a destination", Args: checkDestinationName,
		Long: `Delete a destination and its secret. Andon tells the destination that it gets no more alerts.

To delete a destination of the control.alerts setting, remove it there and reload the configuration.`,
		Example: "  andon alerts delete chat",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.DeleteAlert, args[0]), c.printDeletedDestination)
		},
	}
}

func (c *command) printDeletedDestination(change *api.AlertEndpointChange) error {
	c.Printf("Deleted destination %s. It gets no more alerts.\n", change.Endpoint.Name)
	if change.Message.Error != "" {
		c.PrintWarning("Andon could not tell the destination about this: %s", change.Message.Error)
	}
	c.printChangeWarnings(change)
	return nil
}

func (c *command) printChangeWarnings(change *api.AlertEndpointChange) {
	for _, warning := range change.Warnings {
		c.PrintWarning("%s", warning)
	}
}
