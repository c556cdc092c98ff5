package alerts

import (
	"strings"
	"testing"
)

func TestDescribeAppTrouble_WarnsWhileOthersAreConnected(t *testing.T) {
	t.Parallel()
	e := &destination{board: new(board)}
	e.board.reportOthers(1)
	if trouble := e.describeAppTrouble(); !strings.Contains(trouble, "misses some clicks") {
		t.Errorf("with another connection: %q", trouble)
	}
	e.board.reportOthers(0)
	if trouble := e.describeAppTrouble(); trouble != "" {
		t.Errorf("without one: %q", trouble)
	}
}
