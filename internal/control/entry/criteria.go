package entry

// Types of entries about the restoration criteria of a correction.
const (
	TypeCriteriaAdded   = "correction.criteria_added"
	TypeCriterionMarked = "correction.criterion_marked"
)

// CriteriaBody adds restoration criteria to a correction.
type CriteriaBody struct {
	ID       string   `json:"id"`
	Criteria []string `json:"criteria"`
}

// CriterionMarkBody marks a restoration criterion as met, or as no longer met.
type CriterionMarkBody struct {
	ID        string `json:"id"`
	Criterion int    `json:"criterion"` // from 1
	Evidence  string `json:"evidence"`
	Unmet     bool   `json:"unmet,omitzero"`
}

// DescribeOverride returns the words that follow a lift or an exception that overrides criteria, and otherwise "".
func (b ChangedBody) DescribeOverride() string {
	if !b.Overrides {
		return ""
	}
	return " with an override of its unmet criteria"
}
