package gateway

import (
	"context"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"andon/internal/lib/testx/bubble"
)

// test/scenarios/withdrawal has the tests of stops on responses over HTTP.

func TestRealtime_EndsIfItsSessionNamesAStoppedModel(t *testing.T) {
	t.Parallel()
	const stop = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"],"versions":["sim-large-2031-01-01"]},"reason":"test","fallback":"none"}`
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), socketProvider(t, func(conn *websocket.Conn) {
			conn.Write(context.Background(), websocket.MessageText, []byte(`{"type":"session.created","session":{"id":"s1","model":"sim-large-2031-01-01"}}`))
			conn.Write(context.Background(), websocket.MessageText, []byte(`{"type":"response.output_text.delta","delta":"content"}`))
			conn.Read(context.Background())
		}))
		running := openRealtime(t, g, "?model=sim-large", nil)
		running.want("response.output_text.delta")
		id := p.apply(1, stop)
		if events := strings.Join(running.rest(), "\n"); !strings.Contains(events, id) {
			t.Errorf("the running session ended with %s", events)
		}
		events := strings.Join(openRealtime(t, g, "?model=sim-large", nil).rest(), "\n")
		if !strings.Contains(events, id) || strings.Contains(events, "content") || strings.Contains(events, "2031") {
			t.Errorf("a new session got %s", events)
		}
	})
}
