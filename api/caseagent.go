package api

import (
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

// CaseAgent is an agent session that a case is about. For the finding of a subagent, it is the top session.
type CaseAgent struct {
	ID      string `json:"id"`
	Org     string `json:"org,omitempty"`
	Key     string `json:"key,omitempty"` // of the request with the finding
	Stopped bool   `json:"stopped"`       // an active stop or block names the session or its API key

	Finding string `json:"finding,omitempty"` // what the session did, such as "called DROP TABLE"; only in a case that several sessions share

	App  string `json:"app,omitempty"`  // the application that its API key belongs to
	User string `json:"user,omitempty"` // the pseudonym of its end user, if your role may list requests
}

// DescribeOwner says whose agent it is, such as "user ~3f9a0c1d5e7b2468, organization acme, API key k-1".
func (a CaseAgent) DescribeOwner() (owner string) {
	for _, part := range [][2]string{{"user", a.User}, {"application", a.App}, {"organization", a.Org}, {"API key", a.Key}} {
		if part[1] != "" {
			owner = words.Join(", ", owner, part[0]+" "+part[1])
		}
	}
	return owner
}

// Session returns the session without its activity, for its actions.
func (a *CaseAgent) Session() *Agent {
	return &Agent{ID: a.ID, Org: a.Org, Key: a.Key, Stopped: a.Stopped}
}

// IsOpen reports whether the case is neither closed nor part of an incident.
func (k *TriageCase) IsOpen() bool {
	return k.Status == incident.CaseNew || k.Status == incident.CaseTriaged
}
