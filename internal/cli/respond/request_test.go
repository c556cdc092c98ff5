package respond

import (
	"testing"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/internal/ops"
)

func TestSendWithoutZeros_LeavesOutUnsetFields(t *testing.T) {
	for want, message := range map[string]ops.Message{
		`{"reason":"r"}`:                sendWithoutZeros(ops.PauseRun, api.RunStep{Reason: "r"}, "r-1").Message,
		`{"playbook":"p","reason":"r"}`: sendWithoutZeros(ops.StartRun, api.NewRun{Playbook: "p", Reason: "r"}).Message,
		`{"option":2,"rationale":"r"}`:  sendWithoutZeros(ops.MakeDecision, api.DecisionChoice{Option: 2, Rationale: "r"}, "d-1").Message,
	} {
		got, err := json.Marshal(message.Body)
		if err != nil || string(got) != want {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}
