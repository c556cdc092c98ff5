package verdict

import (
	"strings"
	"testing"
)

func TestACorrectionInShadowModeIsNotCalledEffective(t *testing.T) {
	got := Change{Correction: "c-5", State: Effective, Why: "on 1 of 1 gateway" + InShadow}.Text()
	if strings.Contains(got, "effective") || !strings.Contains(got, "shadow mode") {
		t.Error(got)
	}
}
