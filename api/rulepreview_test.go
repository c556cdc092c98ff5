package api

import (
	"strings"
	"testing"
)

func TestRulePreview_SaysWhatIsMissing(t *testing.T) {
	t.Parallel()
	complete := RulePreview{Action: "hold", Checked: 9}
	if !strings.Contains(complete.Describe(), "match none of 9") || complete.ListGaps() != nil {
		t.Errorf("a complete preview says %q and %q", complete.Describe(), complete.ListGaps())
	}
	blind := RulePreview{Action: "hold", Unchecked: 3}
	gaps := strings.Join(blind.ListGaps(), " ")
	if strings.Contains(blind.Describe(), "match none") || !strings.Contains(gaps, "3 requests") {
		t.Errorf("a blind preview says %q and %q", blind.Describe(), gaps)
	}
}
