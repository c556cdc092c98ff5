package prepare

import (
	"strings"
	"testing"

	"andon/api"
)

func TestADependantWithoutFallbackIsSaidToBeRestricted(t *testing.T) {
	if got := dependantNow(&api.PlannedDependant{Corrections: []string{"c-4"}}); !strings.Contains(got, "restricted by c-4") {
		t.Error(got)
	}
}
