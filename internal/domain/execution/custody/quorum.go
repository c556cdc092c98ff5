package custody

import (
	"time"
)

// MotionTakes is what the plan's rules required when an action was proposed.
type MotionTakes struct {
	Approvals int       `json:"approvals"`
	Until     time.Time `json:"until"` // deadline for the approvals
	Then      string    `json:"then"`  // lapse: it has to be proposed again; stay: it raises an alarm
}

// NewMotion returns a proposal for a case.
func (k *Case) NewMotion(action, by string, at time.Time, reason string, takes *MotionTakes) *Motion {
	m := &Motion{Action: action, By: by, At: at, Reason: reason, Approvals: []Approval{}, Quorum: k.Quorum}
	if takes != nil {
		m.Quorum, m.Until, m.Then = max(k.Quorum, takes.Approvals), takes.Until, takes.Then
	}
	return m
}

// Late reports whether the deadline has passed without a quorum.
func (m *Motion) Late(s directory, now time.Time) bool {
	return m != nil && !m.Until.IsZero() && !now.Before(m.Until) && m.Agreed(s).IsZero()
}
