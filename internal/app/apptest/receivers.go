package apptest

import (
	"time"

	"andon/internal/app/config"
	"andon/internal/sim/sink"
)

// startReceivers starts the webhook, the chat and the pager, and returns them as destinations with default events.
// They listen on the control plane's own host, because alerts use plain HTTP only on loopback.
func (in *Installation) startReceivers(details bool) []config.Alert {
	const (
		webhookAddress = "127.0.0.1:9000"
		chatAddress    = "127.0.0.1:9001"
		pagerAddress   = "127.0.0.1:9002"
		routingKey     = "0123456789abcdef0123456789abcdef"
	)
	secret := sink.NewSecret()
	in.Alerts = in.startReceiver(webhookAddress, secret)
	in.Chat = in.startReceiver(chatAddress, secret)
	in.Pager = in.startReceiver(pagerAddress, secret)
	return []config.Alert{
		{Name: "receiver", URL: "http://" + webhookAddress, Secret: secret, Details: details},
		{Name: "chat", Kind: "slack", URL: "http://" + chatAddress + sink.SlackPath, Details: details},
		{Name: "pager", Kind: "pagerduty", URL: "http://" + pagerAddress + sink.PagerDutyPath, Secret: routingKey, Details: details},
	}
}

// startReceiver runs one receiver until the test ends.
func (in *Installation) startReceiver(address, secret string) *sink.Sink {
	receiver, err := sink.New(secret, time.Now)
	in.failOnError(err)
	in.serveHTTP(ControlHost, address, receiver)
	return receiver
}
