package bustest

import (
	"github.com/nats-io/nats.go"
	"testing"

	"andon/internal/lib/bus"
	"andon/internal/lib/bus/embedded"
	"andon/internal/lib/testx/bubble"
)

// If a new version of the NATS client renames its pool, this test ends with "synctest channel from outside bubble".
func TestFlush_WorksInOneBubbleAfterAnother(t *testing.T) {
	for range 20 { // A pool does not always return what it was given.
		bubble.Run(t, func(t *testing.T) {
			server, err := embedded.Start(embedded.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer server.Close()
			client, err := nats.Connect("", nats.InProcessServer(bus.Pipe(server.OpenPipe)))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			if err := client.Flush(); err != nil {
				t.Error(err)
			}
		})
	}
}
