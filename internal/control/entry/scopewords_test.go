package entry

import (
	"strings"
	"testing"

	"andon/correction"
)

func TestAFilterIsNotSaidToBlockEverything(t *testing.T) {
	c := correction.Correction{Kind: correction.Capability, Scope: correction.Scope{All: true}, Params: correction.Params{Filter: &correction.Filter{}}}
	if got := c.Title(); strings.Contains(got, "everything") || !strings.Contains(got, "that match") {
		t.Error(got)
	}
}
