package api

import "time"

// CaseProblem says whether a case needs attention now. Chats and pagers follow it.
type CaseProblem struct {
	State   string    `json:"state" enum:"open,acknowledged,over"`
	Since   time.Time `json:"since"`   // when it got this state
	Episode int       `json:"episode"` // starts at 1, and rises whenever a person is alerted again

	By         string `json:"by,omitempty"`         // ID of the actor who acknowledged or closed it
	Correction string `json:"correction,omitempty"` // ID of the correction that carries out the case's action
	End        string `json:"end,omitempty" enum:"served,recovered,stopped,resolved,fixed,idle,assessed,contained,closed"`
	Says       string `json:"says,omitempty"` // the state in one line; missing if nothing has happened since the case opened
}

// IsAcknowledged reports whether someone has responded to a problem that is not over yet.
func (p *CaseProblem) IsAcknowledged() bool { return p != nil && p.State == "acknowledged" }

// IsOngoing reports whether there is a problem, and it is open or acknowledged.
func (p *CaseProblem) IsOngoing() bool { return p != nil && !p.IsOver() }

// IsOver reports whether there is a problem, and it is over.
func (p *CaseProblem) IsOver() bool { return p != nil && p.State == "over" }
