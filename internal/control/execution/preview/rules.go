package preview

import (
	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/ready"
)

// describeRules returns what the built-in rules of a filter would have matched. It returns nil for other corrections,
// and for a filter with its own arguments, because the records have the result for the default ones.
func (c *Service) describeRules(cor *correction.Correction, m *Merged) *api.RulePreview {
	f := cor.Params.Filter
	if cor.Params.Ready == nil || ready.ListOwnArguments(f) != nil || m.Recorded == 0 {
		return nil
	}
	return &api.RulePreview{Action: f.Action, Checked: m.rules.Checked, Matched: m.rules.Matched, Unchecked: m.rules.Unchecked, Rules: m.rules.Rules}
}
