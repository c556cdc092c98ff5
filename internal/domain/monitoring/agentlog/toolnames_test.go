package agentlog

import (
	"strings"
	"testing"
)

func TestScan_ReadsToolNames(t *testing.T) {
	t.Parallel()
	log := strings.Replace(claudeCall("s", "1", ""), "Bash", "mcp__mongodb__drop-database", 1)
	log += strings.Replace(claudeCall("s", "2", ""), "Bash", "drag_and_drop", 1)
	expectReport(t, scanLogs(t, map[string]string{"s.jsonl": log}), 1, 2, 0, "cloud")
}
