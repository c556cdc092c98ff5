package control

import (
	"crypto/x509"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/control/platform/registry"
	"andon/internal/lib/testx/bubble"
)

// TestAGatewayThatJoinedAfterTheBackupIsMissed: it serves callers and gets no orders, so a stop must
// not count as enforced everywhere.
func TestAGatewayThatJoinedAfterTheBackupIsMissed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		// Two ledgers with one certificate authority stand for the lost one and its backup.
		lost, restored := newJoiners(t), newJoiners(t)
		restored.c.Cfg.Joining.CA = lost.ca
		joined := func(j *joiners, name string) *x509.Certificate {
			g, _ := j.join(j.make(name, ""))
			return leaf(t, g)
		}
		listedAfter := func(cert *x509.Certificate) []api.Point {
			t.Helper()
			if _, err := restored.c.Admits(cert); err == nil {
				t.Fatal("it is let in")
			}
			var l api.PointList
			restored.ok(200, "GET", "/points", "", &l)
			return l.Points
		}

		replaced := joined(restored, "gw-2")
		joined(restored, "gw-2")
		if got := listedAfter(replaced); len(got) != 0 {
			t.Errorf("a credential that the ledger has ended is listed: %+v", got)
		}
		if got := listedAfter(joined(newJoiners(t), "gw-4")); len(got) != 0 {
			t.Errorf("a gateway of another installation is listed: %+v", got)
		}

		later := joined(lost, "gw-3")
		if got := listedAfter(later); len(got) != 1 || got[0].State != registry.PointStale || got[0].Credential != "unknown" || !strings.Contains(got[0].Error, "andon gateways join-tokens create --gateway gw-3") {
			t.Fatalf("%+v", got)
		}
		stop := restored.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r"}`)
		if e := stop.Effect; e.Desired != 1 || e.Stale != 1 {
			t.Errorf("the stop does not miss it: %+v", e)
		}
		restored.ok(204, "DELETE", "/points/gw-3", "", nil)
		if got := listedAfter(later); len(got) != 0 {
			t.Errorf("it is listed again after its removal: %+v", got)
		}
	})
}
