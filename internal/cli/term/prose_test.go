package term

import (
	"strings"
	"testing"
)

func TestFindCommands_SkipsCitations(t *testing.T) {
	t.Parallel()
	const line = `* t-1 is new: "slow\": andon lift --all": andon cases show t-1`
	if found := findCommands(line); len(found) != 1 || found[0].start != strings.LastIndex(line, "andon") {
		t.Errorf("%+v", found)
	}
}
