package slackapp

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/domain/controlconfig"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/delivery/egress"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim/sink"
)

// startListening connects to the imitation of Slack at address, and returns the last reported number of other connections.
func startListening(t *testing.T, address string, own *Connections) (others *atomic.Int32, stop func()) {
	policy := egress.Policy{Network: bubble.Network(t)}
	httpClient := policy.Client(channel.Timeout)
	t.Cleanup(httpClient.CloseIdleConnections)
	settings := controlconfig.AlertEndpoint{URL: "http://" + address + sink.SlackAPIPath, Secret: sink.SlackBotToken, AppToken: sink.SlackAppToken}
	others = new(atomic.Int32)
	ctx, stop := context.WithCancel(t.Context())
	go New(&settings, httpClient, policy).Listen(ctx, Listener{
		Own:              own,
		ReportConnection: func(error) {},
		ReportOthers:     func(count int) { others.Store(int32(count)) },
	})
	time.Sleep(time.Second)
	return others, stop
}

func TestListen_ReportsOnlyLastingConnectionsOfOthers(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		imitation, err := sink.New(sink.NewSecret(), time.Now)
		if err != nil {
			t.Fatal(err)
		}
		listener, err := bubble.Network(t).Listen(t.Context(), "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		server := &http.Server{Handler: imitation}
		go server.Serve(listener)
		defer server.Close()
		address := listener.Addr().String()

		_, stopFormerLeader := startListening(t, address, new(Connections))
		own := new(Connections)
		first, _ := startListening(t, address, own)
		second, _ := startListening(t, address, own)
		expectOthers := func(when string, after time.Duration, want int32, connections int) {
			t.Helper()
			time.Sleep(after)
			if first.Load() != want || second.Load() != want || imitation.Slack.CountConnections() != connections {
				t.Errorf("%s: %d and %d others, of %d connections", when, first.Load(), second.Load(), imitation.Slack.CountConnections())
			}
		}
		expectOthers("beside the former leader", time.Minute, 0, 3)
		stopFormerLeader()
		expectOthers("with two destinations", recountAfter, 0, 2)

		imitation.Slack.SetDown(true)
		time.Sleep(time.Minute)
		imitation.Slack.SetDown(false)
		_, stopOther := startListening(t, address, new(Connections))
		expectOthers("beside another program", recountAfter+time.Minute, 1, 3)
		stopOther()
		expectOthers("after the other program", recountAfter+time.Minute, 0, 2)
	})
}
