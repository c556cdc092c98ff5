package api

import "andon/internal/domain/monitoring/incident"

// CaseAgent is an agent session that a case is about. For the finding of a subagent, it is the top session.
type CaseAgent struct {
	ID      string `json:"id"`
	Org     string `json:"org,omitempty"`
	Key     string `json:"key,omitempty"` // of the request with the finding
	Stopped bool   `json:"stopped"`       // an active stop or block names the session or its API key

	Finding string `json:"finding,omitempty"` // what the session did, such as "called DROP TABLE"; only in a case that several sessions share
}

// Session returns the session without its activity, for its actions.
func (a *CaseAgent) Session() *Agent {
	return &Agent{ID: a.ID, Org: a.Org, Key: a.Key, Stopped: a.Stopped}
}

// IsOpen reports whether the case is neither closed nor part of an incident.
func (k *TriageCase) IsOpen() bool {
	return k.Status == incident.CaseNew || k.Status == incident.CaseTriaged
}
