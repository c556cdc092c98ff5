package app

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"andon/internal/sim/sink"
)

// RunSimSink runs a simulated receiver of webhooks until ctx ends. If secret is empty, it makes
// one and prints it, and accepts notices whatever their signature.
func RunSimSink(ctx context.Context, listen, secret string, out io.Writer) error {
	made := secret == ""
	if made {
		secret = sink.NewSecret()
	}
	s, err := sink.New(secret, time.Now)
	if err != nil {
		return err
	}
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", listen)
	if err != nil {
		return fmt.Errorf("cannot start the simulated webhook receiver: %w", err)
	}
	fmt.Fprintf(out, "The simulated webhook receiver is running at http://%s\nReceived requests are listed at http://%s/_sink/requests\nTo send alerts there, add this to the control plane's configuration:\n  control:\n    alerts: [{url: \"http://%s/\", secret: %q}]\n", l.Addr(), l.Addr(), l.Addr(), secret)
	fmt.Fprintf(out, "It imitates Slack at http://%[1]s%[2]s, Teams at http://%[1]s%[3]s and PagerDuty at http://%[1]s%[4]s\n",
		l.Addr(), sink.SlackPath, sink.TeamsPath, sink.PagerDutyPath)
	fmt.Fprintf(out, "It takes heartbeats at http://%s%s\n", l.Addr(), sink.HeartbeatPath)
	fmt.Fprintf(out, "For a Slack app, use the URL http://%[1]s%[2]s, the tokens %[3]s and %[4]s, and the channel %[5]s.\nRead and click its messages, as user %[6]s, at http://%[1]s%[7]s\n",
		l.Addr(), sink.SlackAPIPath, sink.SlackBotToken, sink.SlackAppToken, sink.SlackChannel, sink.SlackUser, sink.SlackChannelPath)
	fmt.Fprintf(out, "To send notices there, give a contact in the plan one of these channels:\n  {kind: webhook, address: \"http://%s/\"}\n  {kind: chat, address: \"http://%[1]s%[2]s\"}\n  {kind: pagerduty, address: \"http://%[1]s%[3]s\", secret: NAME}\n",
		l.Addr(), sink.SlackPath, sink.PagerDutyPath)
	s.AnyNotice = made
	srv := &http.Server{Handler: s, ReadHeaderTimeout: 10 * time.Second, ReadTimeout: 30 * time.Second, WriteTimeout: 2 * time.Minute, MaxHeaderBytes: 32 << 10}
	return serveUntil(ctx, "sink", srv, l)
}
