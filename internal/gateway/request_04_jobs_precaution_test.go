package gateway

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestJobs_AreNotCanceledForAListThatTheGatewayLacks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s, data := newPlane(t), startSim(t), t.TempDir()
		configure := func(c *Config) {
			pass(c)
			c.Data = data
		}
		g, stop := p.launch(s, configure)
		jobs := begun(t, g, "sim-large")
		blocked := orderOf(`{"kind":"access","params":{"mode":"block"},"scope":{"lists":["banned"]},"reason":"test"}`)
		blocked.PutLists = []order.ListRef{{Name: "banned", Dimension: "orgs", Digest: order.Hash{1}, Entries: 2, Bytes: 100}}
		p.issue(blocked)
		time.Sleep(time.Second)
		stop()
		g, stop = p.launch(s, configure)
		defer stop()
		time.Sleep(5 * time.Second)
		if a := send(t, g, chatPath, chat("sim-large", "hi")); a.status != http.StatusForbidden {
			t.Fatalf("without the list, a new request gets %d, and not the precaution", a.status)
		}
		for _, path := range []string{"/v1/batches/", "/v1/fine_tuning/jobs/"} {
			if job := provided(t, s, path+jobs[path]); strings.Contains(job, `"status":"cancel`) {
				t.Errorf("the provider has %s", job)
			}
		}
	})
}
