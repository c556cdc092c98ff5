package wires

import (
	"slices"
	"testing"

	"andon/internal/wire"
)

func TestRoutes_ThatRunAModelHaveTheirResponsesRead(t *testing.T) {
	t.Parallel()
	// These give no output of a model. Package gateway checks the output when it is fetched or sent over the socket.
	withoutOutput := []wire.Op{wire.OpCountTokens, wire.OpGetModel, wire.OpBatch, wire.OpFineTune, wire.OpRealtime, wire.OpStored, wire.OpAccount, wire.OpFile}
	everyRoute(t, func(row string, w wire.Wire, rt wire.Route) {
		if rt.ModelIn == wire.ModelNowhere || rt.Answers || rt.Upgrade || slices.Contains(withoutOutput, rt.Op) {
			return
		}
		if !rt.NamesModel("application/json") {
			t.Errorf("%s %s runs a model, but stops would not read its responses. Change Route.NamesModel.", w.Name(), row)
		}
	})
}
