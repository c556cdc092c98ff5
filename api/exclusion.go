package api

import "andon/internal/lib/words"

// Exclusion says that too few operators can approve a change, because an incident's marking hides it from others who
// could. Its fields are empty for an operator who may not see the incident.
type Exclusion struct {
	Incident  string   `json:"incident,omitempty"`
	Operators []string `json:"operators,omitempty"` // names of the operators who could approve if they were on the need-to-know list; at most 20
	Action    *Action  `json:"action,omitempty"`    // adds them to the list, and keeps its other entries
}

// Explain says why the approvers are missing. It returns "" if e is nil.
func (e *Exclusion) Explain() string {
	if e == nil {
		return ""
	}
	if e.Incident == "" {
		return "Too few operators can approve this change, because it belongs to an incident whose need-to-know list excludes approvers. " +
			"An operator on that list can add them."
	}
	return "Too few operators can approve changes that belong to " + e.Incident + ", because its need-to-know list excludes " +
		words.And(e.Operators) + ". Nobody can approve a change that is hidden from them."
}
