package slackapp

import (
	"errors"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/controlconfig"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/delivery/egress"
	"andon/internal/sim/sink"
)

func TestClient_QuotesSlacksRefusals(t *testing.T) {
	imitation, err := sink.New(sink.NewSecret(), time.Now)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(imitation)
	defer server.Close()
	for want, settings := range map[string]controlconfig.AlertEndpoint{
		"the bot token, with the message “invalid_auth”": {Secret: "xoxb-wrong", AppToken: sink.SlackAppToken, Channel: sink.SlackChannel},
		"the app token, with the message “invalid_auth”": {Secret: sink.SlackBotToken, AppToken: "xapp-wrong", Channel: sink.SlackChannel},
		"“channel_not_found”":                            {Secret: sink.SlackBotToken, AppToken: sink.SlackAppToken, Channel: "wrong"},
	} {
		settings.URL = server.URL + sink.SlackAPIPath
		client := New(&settings, server.Client(), egress.Policy{})
		_, err := client.Post(t.Context(), &channel.Card{Title: "A test"})
		err = errors.Join(err, client.CheckTokens(t.Context()))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
