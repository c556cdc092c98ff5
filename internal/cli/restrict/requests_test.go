package restrict

import (
	"testing"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/internal/ops"
)

func TestSendSparse_LeavesOutUnusedFields(t *testing.T) {
	releasesNone := api.LiftCorrections{Reason: "fixed"}
	heldAtLift{release: true}.addTo(&releasesNone)
	for want, message := range map[string]ops.Message{
		`{"reason":"fixed"}`: sendSparse(ops.LiftCorrection, api.LiftCorrections{Reason: "fixed"}, "c-1").Message,
		`{"reason":"fixed","release_held":true,"held":[]}`: sendSparse(ops.LiftCorrection, releasesNone, "c-1").Message,
		`{"reason":"later"}`: sendSparse(ops.ExtendCorrection, api.Extend{Reason: "later"}, "c-1").Message,
		`{"do":"lift"}`:      sendSparse(ops.PreviewChange, api.ChangeAsk{Do: "lift"}, "c-1").Message,
	} {
		got, err := json.Marshal(message.Body)
		if err != nil || string(got) != want {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}
