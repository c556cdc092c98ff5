package api

import (
	"time"

	"andon/internal/lib/words"
)

// ActionCounts says what a recommended action would have done to recent requests.
type ActionCounts = words.Counts

// MatchingRequests says what has become of the requests that a case or an incident is about, in the last five minutes.
// It leaves out those that an exception, an eval or a restoration's stage has allowed.
type MatchingRequests struct {
	Served     *int64    `json:"served,omitempty"`     // without any restriction; missing: it is unknown
	Restricted *int64    `json:"restricted,omitempty"` // by a correction; missing: it is unknown
	Since      time.Time `json:"since"`                // the start of the counted period

	Complied    int64    `json:"complied,omitzero"`     // those that the model answered, although it had declined the campaign's prompts
	Incomplete  string   `json:"incomplete,omitempty"`  // why some requests could not be counted; the true numbers may then be higher
	Uncontained bool     `json:"uncontained,omitzero"`  // the active corrections would let some of the recorded requests through
	Corrections []string `json:"corrections,omitempty"` // the active corrections that restrict some of them
}

// NoSubjectText is what Andon says about an incident whose requests it cannot pick out of the records.
const NoSubjectText = "Andon cannot tell whether the harm goes on, because the incident names no request, caller or model to watch."

// Describe returns the counts in one or two sentences that name no caller. It returns "" if m is nil.
func (m *MatchingRequests) Describe() string {
	if m == nil {
		return ""
	}
	served := readCount(m.Served)
	restricted := readCount(m.Restricted)
	switch {
	case m.Incomplete != "" && served == 0:
		return "Andon cannot tell whether matching requests are served, because " + m.Incomplete + "."
	case m.Incomplete != "":
		return "In the last five minutes, gateways served at least " + words.Plural(served, "matching request") +
			". The count is incomplete, because " + m.Incomplete + "."
	case served+restricted == 0:
		return "There were no matching requests in the last five minutes."
	}
	text := "In the last five minutes, gateways served " + words.Plural(served, "matching request") + " and restricted " + words.Number(restricted) + "."
	if m.Complied > 0 {
		text += " The model has begun to comply, and answered " + words.Number(m.Complied) + " of them."
	}
	return text
}

// IsComplying reports whether the model has recently answered a campaign that it used to decline. m may be nil.
func (m *MatchingRequests) IsComplying() bool { return m != nil && m.Complied > 0 }

// IsHarming reports whether matching requests have recently been served, and the active corrections still let some
// through. m may be nil.
func (m *MatchingRequests) IsHarming() bool {
	return m != nil && m.Uncontained && readCount(m.Served) > 0
}

func readCount(n *int64) int64 {
	if n == nil {
		return 0
	}
	return *n
}
