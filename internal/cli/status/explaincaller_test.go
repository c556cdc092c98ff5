package status

import (
	"strings"
	"testing"

	"andon/api"
)

func TestARefusalIsOnlyMentionedIfThereIsOne(t *testing.T) {
	for outcome, want := range map[string]bool{"refused": true, "fallback": false} {
		models := []api.ExplainedModel{{Outcome: "served"}, {Outcome: outcome, Refuse: []string{"c-1"}, Change: []string{"c-2"}}}
		if got := besideWords(models); strings.Contains(got, "refusal") != want {
			t.Errorf("%s: %s", outcome, got)
		}
	}
}
