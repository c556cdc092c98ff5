package integration

import (
	"path/filepath"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

func TestUnreachableStore_GatewaysAnswerAndTheGapIsNamed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Config: apptest.DefaultConfig + "control: {requests: {store: 'http://clickhouse:8123/andon'}}\n"})
		sendRequests(t, in, "acme", 1, 3)
		list := listRequests(t, in, "acme")
		if list.Total != 3 || list.FromClickHouse || len(list.Missing) != 1 || list.Missing[0].Kind != api.GapStoreDown {
			t.Fatalf("%+v", list)
		}
		expectOutput(t, in, "requests list", 0, "only what the gateways still keep, because ClickHouse could not be searched")
		expectOutput(t, in, "requests export "+filepath.Join(t.TempDir(), "all.jsonl"), 1, "Exported 3 requests", "from ClickHouse")
		expectOutput(t, in, "explain "+list.Requests[0].ID, 0, "acme")
		_, err := ops.Do(t.Context(), in.Operator, ops.Call(ops.ExplainRequest, "r-0a1b2c3d-1"))
		if err == nil || !strings.Contains(err.Error(), "ClickHouse could not be searched") {
			t.Errorf("a request that only ClickHouse may know: %v", err)
		}
	})
}
