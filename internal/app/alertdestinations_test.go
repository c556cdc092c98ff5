package app

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/monitoring/alerts"
	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim/sink"
)

// chatInbox is an imitation of a Slack webhook.
type chatInbox struct {
	*sink.Sink
	origin string
	url    string
}

func newChatInbox(t *testing.T) *chatInbox {
	receiver, err := sink.New(sink.NewSecret(), time.Now)
	if err != nil {
		t.Fatal(err)
	}
	server := bubble.NewServer(t, receiver)
	t.Cleanup(server.Close)
	return &chatInbox{Sink: receiver, origin: server.URL, url: server.URL + sink.SlackPath + "/a-secret-path"}
}

func (c *chatInbox) got(text string) func() bool {
	return func() bool {
		return slices.ContainsFunc(c.Taken(), func(r sink.Request) bool { return strings.Contains(string(r.Payload), text) })
	}
}

const customerReport = `{"type":"report.customer","source":"desk","title":"Wrong refunds","severity":"SEV-3"}`

func TestCluster_AddedDestinationOutlivesTheLeaderAndTheDatabase(t *testing.T) {
	t.Parallel()
	link := pgtest.NewProxy(t, newClusterDatabase(t))
	leader := newPlane(t, link.URL).start()
	standby := newPlane(t, link.URL).start()
	standby.awaitHealth(200)
	chat := newChatInbox(t)
	standby.expectExit(0, "alerts", "create", "team", "--kind", "slack", "--url", chat.url, "--details")
	for _, p := range []*plane{leader, standby} {
		p.eventually("each control plane has a copy", func() bool {
			_, err := os.Stat(filepath.Join(p.cfg.Data, alerts.DestinationsFile))
			return err == nil
		})
	}

	leader.stop()
	standby.eventually("the new leader takes a signal", func() bool {
		return standby.request("POST", "/api/v1/signals", customerReport, nil)/100 == 2
	})
	standby.eventually("the case reaches the chat", chat.got("Wrong refunds"))

	link.Cut()
	standby.eventually("the outage reaches the chat", chat.got("cannot use its database"))
	link.Restore()
	standby.eventually("its end reaches the chat", chat.got("accepts commands again"))
}

func TestReload_AppliesAlertsAndTheMailServer(t *testing.T) {
	t.Parallel()
	s := serveFile(t, reloadable)
	call := func(method, path, body string) string {
		_, _, response := s.do(method, s.a.ControlURL()+"/api/v1"+path, s.a.OperatorToken, body)
		return response
	}
	chat := newChatInbox(t)
	added := fmt.Sprintf(`control: {alerts: [{name: team, kind: slack, url: %q, details: true}],
  notices: {smtp: {server: %q, from: andon@acme.example}}, `, chat.url, free(t))
	result, err := s.reload(t, strings.Replace(s.text, "control: {", added, 1))
	if err != nil || len(result.Restart) > 0 || !slices.Contains(result.Changed, "control.notices.smtp.server") {
		t.Fatalf("the reload returned %+v, %v", result, err)
	}
	call(http.MethodPost, "/signals", customerReport)
	s.eventually("the case reaches the chat", chat.got("Wrong refunds"))
	const lacksServer = `"needs_mail_server":true`
	if got := call(http.MethodPost, "/customer-contacts", `{"org":"acme","email":"desk@acme.test"}`); strings.Contains(got, lacksServer) {
		t.Errorf("the mail server is not in use: %s", got)
	}

	if _, err := s.reload(t, s.text); err != nil {
		t.Fatal(err)
	}
	if got := call(http.MethodGet, "/alerts", "") + call(http.MethodGet, "/customer-contacts", ""); strings.Contains(got, "team") || !strings.Contains(got, lacksServer) {
		t.Errorf("the removed settings are still in use: %s", got)
	}

	call(http.MethodPost, "/alerts", fmt.Sprintf(`{"name":"team","kind":"slack","url":%q}`, chat.url))
	if _, err := s.reload(t, strings.Replace(s.text, "control: {", added, 1)); err == nil {
		t.Error("a reload has replaced an added destination")
	}
}

func TestCluster_OnlyTheLeaderTakesClicks(t *testing.T) {
	t.Parallel()
	database := newClusterDatabase(t)
	leader := newPlane(t, database).start()
	standby := newPlane(t, database).start()
	standby.awaitHealth(200)
	chat := newChatInbox(t)
	standby.expectExit(0, chat.describeApp(t)...)
	standby.expectExit(0, "alerts", "link", sink.SlackUser)
	standby.request("POST", "/api/v1/signals", customerReport, nil)
	standby.eventually("the case has a message", func() bool { return len(chat.Slack.Messages()) > 1 && chat.Slack.CountConnections() > 0 })
	if count := chat.Slack.CountConnections(); count != 1 {
		t.Errorf("%d control planes are connected to Slack", count)
	}
	findMessage := func() sink.SlackMessage {
		return slicesx.Find(chat.Slack.Messages(), func(m sink.SlackMessage) bool { return strings.Contains(m.Text, "t-1") })
	}
	standby.eventually("the delivery is recorded", func() bool {
		var list api.AlertList
		standby.request("GET", "/api/v1/alerts", "", &list)
		return len(list.Alerts) == 1 && list.Alerts[0].Last != nil && findMessage().Text != ""
	})
	button := findMessage().FindButton("Acknowledge")

	leader.stop()
	standby.eventually("the new leader takes the old button", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		return chat.Slack.Click(ctx, sink.SlackWorkspace, sink.SlackUser, button) == nil
	})
	standby.eventually("the message says who has the case", func() bool { return strings.Contains(findMessage().Text, "acknowledged case t-1") })
}

// describeApp returns the arguments that add the imitation as a Slack app.
func (c *chatInbox) describeApp(t *testing.T) []string {
	args := []string{"alerts", "create", "team", "--kind", "slack-app", "--url", c.origin + sink.SlackAPIPath, "--channel", sink.SlackChannel}
	for flag, token := range map[string]string{"--secret-file": sink.SlackBotToken, "--app-token-file": sink.SlackAppToken} {
		file := filepath.Join(t.TempDir(), "token.txt")
		if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		args = append(args, flag, file)
	}
	return args
}
