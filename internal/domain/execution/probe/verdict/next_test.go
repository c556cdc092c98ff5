package verdict

import (
	"strings"
	"testing"

	"andon/correction"
)

func TestNext_ForAnAgentRestrictsOnlyThatAgent(t *testing.T) {
	t.Parallel()
	for _, keys := range [][]string{nil, {"k-1"}} {
		c := &correction.Correction{ID: "c-1", Kind: correction.Capability, Scope: correction.Scope{Sessions: []string{"run-17"}, Keys: keys}}
		c.Params.Clamp = map[string]float64{"session_steps": 20}
		if command := Next(c, Ineffective, "").Action.Command(); !strings.HasPrefix(command, "andon stop session=run-17 ") {
			t.Errorf("with the keys %q, the next step is %s", keys, command)
		}
	}
}
