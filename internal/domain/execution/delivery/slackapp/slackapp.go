// Package slackapp posts and edits the messages of a Slack app, and receives its clicks through Socket Mode, which
// needs no public address. It decides nothing. Its errors are of type *channel.Failure, and contain no token.
package slackapp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/slack-go/slack"

	"andon/internal/domain/controlconfig"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/delivery/egress"
)

// Client is one app in one channel. It is safe for concurrent use.
type Client struct {
	api     *slack.Client
	channel string
	tokens  []string
	policy  egress.Policy
}

// New returns a client. It does not connect.
func New(settings *controlconfig.AlertEndpoint, client *http.Client, policy egress.Policy) *Client {
	api := slack.New(settings.Secret,
		slack.OptionAppLevelToken(settings.AppToken),
		slack.OptionAPIURL(strings.TrimSuffix(settings.URL, "/")+"/"),
		slack.OptionHTTPClient(client),
	)
	return &Client{api: api, channel: settings.Channel, tokens: []string{settings.Secret, settings.AppToken}, policy: policy}
}

// MessageID identifies a posted message.
type MessageID struct {
	Channel   string `json:"channel"`
	Timestamp string `json:"ts"`
}

// FindWorkspace returns the ID of the workspace in which the app is installed.
func (c *Client) FindWorkspace(ctx context.Context) (string, error) {
	identity, err := c.api.AuthTestContext(ctx)
	if err != nil {
		return "", c.explain("the bot token", err)
	}
	return identity.TeamID, nil
}

// CheckTokens returns an error that names the token that Slack refuses. It opens no connection.
func (c *Client) CheckTokens(ctx context.Context) error {
	if _, err := c.FindWorkspace(ctx); err != nil {
		return err
	}
	_, _, err := c.api.StartSocketModeContext(ctx)
	return c.explain("the app token", err)
}

// Post sends a new message to the channel.
func (c *Client) Post(ctx context.Context, card *channel.Card) (MessageID, error) {
	return c.sendCard(ctx, c.channel, card)
}

// Reply posts in a message's thread and shows the reply in the channel. Unlike an edit, that notifies people.
func (c *Client) Reply(ctx context.Context, to MessageID, card *channel.Card) error {
	_, err := c.sendCard(ctx, to.Channel, card, slack.MsgOptionTS(to.Timestamp), slack.MsgOptionBroadcast())
	return err
}

// Update replaces a message.
func (c *Client) Update(ctx context.Context, id MessageID, card *channel.Card) error {
	_, err := c.sendCard(ctx, id.Channel, card, slack.MsgOptionUpdate(id.Timestamp))
	return err
}

// Answer shows a message only to the person who has clicked. Slack does not guarantee that it arrives.
func (c *Client) Answer(ctx context.Context, click Click, card *channel.Card) error {
	_, err := c.sendCard(ctx, click.Channel, card, slack.MsgOptionPostEphemeral(click.User))
	return err
}

func (c *Client) sendCard(ctx context.Context, channelID string, card *channel.Card, options ...slack.MsgOption) (id MessageID, err error) {
	message := channel.FormatSlack(card)
	var blocks slack.Blocks
	encoded, err := json.Marshal(message.Blocks)
	if err == nil {
		err = json.Unmarshal(encoded, &blocks)
	}
	if err != nil {
		return id, channel.Unusable("the message cannot be encoded: %v", err)
	}
	options = append(options,
		slack.MsgOptionText(message.Text, false),
		slack.MsgOptionBlocks(blocks.BlockSet...),
		slack.MsgOptionDisableMarkdown(),
		slack.MsgOptionDisableLinkUnfurl(),
		slack.MsgOptionDisableMediaUnfurl(),
	)
	id.Channel, id.Timestamp, _, err = c.api.SendMessageContext(ctx, channelID, options...)
	return id, c.explain("the post", err)
}

// IsUneditable reports whether an error of Update means that the message can never be edited again.
func IsUneditable(err error) bool {
	codes := []string{"message_not_found", "cant_update_message", "edit_window_closed", "channel_not_found"}
	return err != nil && slices.Contains(codes, channel.AsFailure(err).Reply)
}

// explain turns an error of the library into a failure with Slack's own explanation.
func (c *Client) explain(subject string, err error) error {
	if err == nil {
		return nil
	}
	if refusal, ok := errors.AsType[slack.SlackErrorResponse](err); ok {
		failure := &channel.Failure{Cause: "Slack refused " + subject, Reply: channel.Excerpt(refusal.Err, c.tokens)}
		failure.Permanent = true
		failure.Status = http.StatusBadRequest // Slack answers 200. Only the next message shows whether this one is at fault.
		return failure
	}
	if limited, ok := errors.AsType[*slack.RateLimitedError](err); ok {
		return &channel.Failure{Cause: "Slack asked Andon to slow down", Status: http.StatusTooManyRequests, After: min(limited.RetryAfter, channel.MaxRetryAfter)}
	}
	if status, ok := errors.AsType[slack.StatusCodeError](err); ok {
		return &channel.Failure{Cause: fmt.Sprintf("Slack's API returned status %d", status.Code), Status: status.Code}
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err // The address of a connection is a secret.
	}
	return &channel.Failure{Cause: "the connection to Slack failed: " + channel.Excerpt(err.Error(), c.tokens)}
}
