package entry

import (
	"strings"
	"testing"

	"andon/correction"
)

func TestAFilterIsNotSaidToBlockEverything(t *testing.T) {
	filter := &correction.Filter{Patterns: []string{"zebra"}, Action: "block"}
	c := correction.Correction{Kind: correction.Capability, Scope: correction.Scope{All: true}, Params: correction.Params{Filter: filter}}
	if got := c.Title(); strings.Contains(got, "everything") || !strings.Contains(got, "that match") {
		t.Error(got)
	}
}
