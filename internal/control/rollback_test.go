package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestRollback_IsRefusedWhileAGatewayIsTooOld(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.gate("gw-old", true).beatWith(order.Beat{Gateway: "gw-old", Boot: "boot-1", Nonce: "n", Models: []string{"sim-large"}})
		changed := change.Record{Kind: api.ChangeVersion, At: w.c.Cfg.Now(), Model: "sim-large", Says: "sim-large has a new version"}
		changed.Subject = "version of sim-large"
		changed.Version.From = "sim-large-7"
		changed.Version.To = "sim-large-8"
		w.writeEntry(change.TypeRecorded, changed)
		before := w.revision()
		problem := w.bad(409, "cannot_roll_back", "POST", "/rollbacks", `{"change":"sim-large"}`)
		if !strings.Contains(problem.Detail, "too old") || !strings.Contains(problem.Detail, "gw-old") || w.revision() != before {
			t.Errorf("the rollback got %+v", problem)
		}
	})
}
