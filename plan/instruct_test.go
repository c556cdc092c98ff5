package plan

import (
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/order"
	"andon/playbook"
)

func TestInstruction_NoTriggerOrEmergencyOrderAppliesOne(t *testing.T) {
	t.Parallel()
	c := correction.Correction{Kind: correction.Capability, Params: correction.Params{Instruct: &correction.Instruction{Add: "a"}},
		Scope: correction.Scope{All: true}, Reason: "r"}
	p := Plan{Playbooks: []playbook.Playbook{{Name: "b", StopGap: &playbook.StopGap{Corrections: []correction.Correction{c}}}}}
	if why := p.NeverApplies(&Trigger{Playbook: "b", StopGap: true}); !strings.Contains(why, "system prompt") {
		t.Errorf("the trigger's obstacle is %q", why)
	}
	if _, err := order.NewEmergency("oncall-1", time.Now(), time.Hour, c); err == nil || !strings.Contains(err.Error(), "system prompt") {
		t.Errorf("the emergency order's error is %v", err)
	}
}
