package custody

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"andon/api"
	"andon/correction"
)

// Check sets defaults and validates the case.
func (b *CaseSpec) Check() error {
	if b.Level != "L5" && b.Level != "L6" {
		return api.BadField("level", strconv.Quote(api.Short(b.Level))+" is not a valid level. Use L5 to lock away the model's weights, or L6 to destroy them.", "L5", "L6").WithNear(b.Level)
	}
	if len(b.Models) == 0 || len(b.Models) > maxCaseModels {
		return api.BadField("models", fmt.Sprintf("You named %d models. Name 1 to %d models to seal or destroy.", len(b.Models), maxCaseModels))
	}
	if err := api.ReasonGiven(b.Reason); err != nil {
		return err
	}
	if err := ReasonField("legal_basis", b.LegalBasis); err != nil {
		return err
	}
	b.Quorum = cmp.Or(b.Quorum, defaultQuorum)
	if b.Quorum < defaultQuorum || b.Quorum > maxQuorum {
		return api.BadField("quorum", fmt.Sprintf("A quorum of %d is out of range. Require %d to %d approvers, in addition to the operator who proposes.", b.Quorum, defaultQuorum, maxQuorum))
	}
	b.CoolingOff = cmp.Or(b.CoolingOff, correction.Duration(defaultCooling))
	least := minCooling
	if b.Exercise {
		least = time.Nanosecond
	}
	if d := time.Duration(b.CoolingOff); d < least || d > maxCooling {
		return api.BadField("cooling_off", d.String()+" is out of range for the waiting time before weights are destroyed. Use 1h to 90d, or less in an exercise.")
	}
	return nil
}

// LevelOf returns the level for the rules about an action: L6 for destroying, whatever the
// level of the case.
func (k *Case) LevelOf(action string) string {
	if action == ActionDestroy {
		return "L6"
	}
	return k.Level
}
