package words

// Counts says what a recommended action would have done to recent requests.
type Counts struct {
	Matching        int64 `json:"matching"`         // the requests that the case or the incident is about
	MatchingStopped int64 `json:"matching_stopped"` // those of them that would have been refused, repaired or answered by another version
	Users           int64 `json:"users"`            // the end users who sent the stopped requests
	Others          int64 `json:"others"`           // the requests of everybody else
	OthersAffected  int64 `json:"others_affected"`  // those of them that would have been restricted too
}

// Describe returns the counts as a sentence that names no caller. It returns "" if c is nil.
func (c *Counts) Describe() string {
	if c == nil {
		return ""
	}
	senders := ""
	if c.Users > 0 {
		senders = " from " + Plural(c.Users, "user")
	}
	return "This would have stopped " + Number(c.MatchingStopped) + " of " + Plural(c.Matching, "matching request") + senders +
		", and " + Number(c.OthersAffected) + " of " + Plural(c.Others, "other") + "."
}
