package slackapp

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/gorilla/websocket"
	"github.com/slack-go/slack"
	"github.com/slack-go/slack/socketmode"

	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/lib/timex"
)

const (
	firstRetry = 250 * time.Millisecond
	maxRetry   = 30 * time.Second
	maxFrame   = 1 << 20 // bytes
)

// Click is a press of a button. Slack can lose a click, or deliver it twice.
type Click struct {
	Workspace  string // of the user, who may be a guest from another one
	Enterprise string // the Enterprise organization in which the button was pressed, if any
	User       string
	Channel    string
	Button     string // the ID of the channel.Button
}

// AttributeClick returns the workspace whose links apply to a click. Within the app's Enterprise organization, that is
// the app's workspace, because a member has one ID there and Slack names any of their workspaces. With an error, it
// returns the workspace that Slack has named.
func (c *Client) AttributeClick(ctx context.Context, click Click) (workspace string, err error) {
	if click.Enterprise == "" {
		return click.Workspace, nil
	}
	app, err := c.api.AuthTestContext(ctx)
	if err != nil || app.EnterpriseID != click.Enterprise {
		return click.Workspace, c.explain("the bot token", err)
	}
	return app.TeamID, nil
}

// Listener is the receiver of an app's clicks.
type Listener struct {
	Clicks chan<- Click // if it is full, Slack shows the user an error
	Own    *Connections // shared by all listeners of the control plane

	ReportConnection func(error)     // gets nil when the app is connected, and the cause when it is not
	ReportOthers     func(count int) // gets the number of the app's lasting connections that are not in Own
}

// Listen passes clicks on until ctx ends, and connects again whenever the connection is lost.
func (c *Client) Listen(ctx context.Context, l Listener) {
	for wait := firstRetry; ; wait = min(2*wait, maxRetry) {
		began := time.Now()
		err := c.explain("the app token", c.listenOnce(ctx, l))
		if ctx.Err() != nil {
			return
		}
		l.ReportConnection(err)
		if time.Since(began) > maxRetry {
			wait = firstRetry
		}
		if timex.Sleep(ctx, max(wait, channel.AsFailure(err).After)) != nil {
			return
		}
	}
}

// listenOnce serves the app's main connection, and returns why it has ended.
func (c *Client) listenOnce(ctx context.Context, l Listener) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	return c.serveConnection(ctx, l, func(connected context.Context, total, _ int) {
		l.ReportConnection(nil)
		if total <= 1 {
			l.ReportOthers(0)
			return
		}
		watching.Go(func() { c.watchOthers(connected, l) })
	})
}

// serveConnection serves one connection, and returns why it has ended. Once it is open, onHello gets a context that
// ends with it, and the app's connections as Slack and as Andon count them. The library's own retries are not
// used, because they wait for up to five minutes, and end after a refused token.
func (c *Client) serveConnection(ctx context.Context, l Listener, onHello func(connected context.Context, total, own int)) error {
	dialer := &websocket.Dialer{NetDialContext: c.policy.DialPlain, NetDialTLSContext: c.policy.DialTLS, HandshakeTimeout: channel.Timeout}
	socket := socketmode.New(c.api, socketmode.OptionDialer(dialer), socketmode.OptionReadLimit(maxFrame))

	var running sync.WaitGroup
	defer running.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	running.Go(func() { end(socket.RunContext(ctx)) })
	isOpen := false
	for {
		var event socketmode.Event
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case event = <-socket.Events:
		}
		if event.Type == socketmode.EventTypeHello && !isOpen {
			isOpen = true
			app := event.Request.ConnectionInfo.AppID
			own := l.Own.add(app, 1)
			defer l.Own.add(app, -1)
			onHello(ctx, event.Request.NumConnections, own)
		}
		switch data := event.Data.(type) {
		case *slack.ConnectionErrorEvent:
			return data.ErrorObj
		case *slack.ConnectingEvent:
			if data.ConnectionCount > 0 {
				return errors.New("it was closed")
			}
		case slack.InteractionCallback:
			if offerClick(l.Clicks, &data) {
				_ = socket.AckCtx(ctx, event.Request.EnvelopeID, nil) // It fails only if ctx has ended.
			}
		}
	}
}

// offerClick reports whether an interaction is a click, and there was room for it.
func offerClick(clicks chan<- Click, interaction *slack.InteractionCallback) bool {
	actions := interaction.ActionCallback.BlockActions
	if interaction.Type != slack.InteractionTypeBlockActions || len(actions) != 1 || actions[0] == nil {
		return false
	}
	click := Click{
		Workspace:  interaction.User.TeamID,
		Enterprise: interaction.Enterprise.ID,
		User:       interaction.User.ID,
		Channel:    cmp.Or(interaction.Container.ChannelID, interaction.Channel.ID),
		Button:     actions[0].Value,
	}
	select {
	case clicks <- click:
		return true
	default:
		return false
	}
}
