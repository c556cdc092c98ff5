package sink

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"andon/internal/lib/timex"
)

const (
	socketName = "socket"
	pingPace   = 5 * time.Second
)

// CountConnections returns how many programs are connected through Socket Mode.
func (s *SlackApp) CountConnections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.connections)
}

// SetDown closes all connections and refuses new ones, or accepts them again. The Web API keeps working.
func (s *SlackApp) SetDown(isDown bool) {
	s.mu.Lock()
	s.isDown = isDown
	open := slices.Clone(s.connections)
	s.mu.Unlock()
	if isDown {
		for _, conn := range open {
			conn.CloseNow()
		}
	}
}

func (s *SlackApp) serveSocket(w http.ResponseWriter, r *http.Request) {
	conn := s.acceptSocket(w, r)
	if conn == nil {
		return
	}
	defer s.closeSocket(conn)
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	go func() {
		for timex.Sleep(ctx, pingPace) == nil {
			conn.Ping(ctx) // The next read notices a broken connection.
		}
	}()
	err := conn.Write(ctx, websocket.MessageText, fmt.Appendf(nil, `{"type":"hello","num_connections":%d}`, s.CountConnections()))
	for err == nil {
		var answer struct {
			Envelope string `json:"envelope_id"`
		}
		err = wsjson.Read(ctx, conn, &answer)
		s.endEnvelope(answer.Envelope)
	}
}

func (s *SlackApp) acceptSocket(w http.ResponseWriter, r *http.Request) *websocket.Conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isDown {
		w.WriteHeader(http.StatusServiceUnavailable)
		return nil
	}
	conn, err := websocket.Accept(w, r, &websocket.AcceptOptions{OriginPatterns: []string{"api.slack.com"}})
	if err != nil {
		return nil // Accept has answered.
	}
	s.connections = append(s.connections, conn)
	return conn
}

func (s *SlackApp) closeSocket(conn *websocket.Conn) {
	conn.CloseNow()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.connections = slices.DeleteFunc(s.connections, func(other *websocket.Conn) bool { return other == conn })
}

func (s *SlackApp) endEnvelope(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if answered := s.unanswered[id]; answered != nil {
		close(answered)
		delete(s.unanswered, id)
	}
}

const clickEnvelope = `{"type":"interactive","envelope_id":%q,"accepts_response_payload":false,"payload":{
"type":"block_actions","api_app_id":"A0ANDON","team":null,"enterprise":%s,"user":{"id":%q,"team_id":%q},
"container":{"type":"message","channel_id":%q},
"actions":[{"type":"button","block_id":"buttons","action_id":"button","value":%q}]}}`

// Click presses the button with a value, and waits for the app's acknowledgement until ctx ends. As in Slack, any one
// connection gets the click.
func (s *SlackApp) Click(ctx context.Context, workspace, user, value string) error {
	return s.ClickInEnterprise(ctx, "", workspace, user, value)
}

// ClickInEnterprise is Click in an Enterprise organization, where workspace is any one of the user's workspaces.
func (s *SlackApp) ClickInEnterprise(ctx context.Context, enterprise, workspace, user, value string) error {
	organization := "null"
	if enterprise != "" {
		organization = fmt.Sprintf(`{"id":%q}`, enterprise)
	}
	id := rand.Text()
	answered := make(chan struct{})
	s.mu.Lock()
	if s.unanswered == nil {
		s.unanswered = map[string]chan struct{}{}
	}
	s.unanswered[id] = answered
	open := slices.Clone(s.connections)
	s.mu.Unlock()
	defer s.endEnvelope(id)

	if len(open) == 0 {
		return errors.New("the app is not connected")
	}
	envelope := fmt.Appendf(nil, clickEnvelope, id, organization, user, workspace, slackChannelID, value)
	if err := open[mathrand.N(len(open))].Write(ctx, websocket.MessageText, envelope); err != nil {
		return err
	}
	select {
	case <-answered:
		return nil
	case <-ctx.Done():
		return errors.New("the app did not acknowledge the click in time")
	}
}
