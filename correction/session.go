package correction

import (
	"fmt"
	"slices"
	"strings"
)

// The sessions of a scope reach the calls of these sessions, and of all that they started. A call
// names its session and that session's parent (Request.Sessions). Sessions further down are in
// Correction.Reached, which the control plane extends when gateways report new ones. Each belongs to
// an org, so that no caller can make another org's session the child of a stopped one. Callers
// choose the ids, so a session never spares or admits a call.

// The ID of a session whose client sends none is derivedPrefix and derivedDigits hexadecimal digits.
const (
	derivedPrefix = "auto-"
	derivedDigits = 12
)

// DeriveSessionID returns the ID of a session whose client sends none, for a hash of its caller and its first message.
func DeriveSessionID(hash uint64) string {
	id := [len(derivedPrefix) + derivedDigits]byte{}
	copy(id[:], derivedPrefix)
	for i := range derivedDigits {
		id[len(derivedPrefix)+i] = "0123456789abcdef"[hash>>(4*i)&15]
	}
	return string(id[:])
}

// IsDerivedSession reports whether an ID has the form that DeriveSessionID returns.
func IsDerivedSession(id string) bool {
	digits, ok := strings.CutPrefix(id, derivedPrefix)
	return ok && len(digits) == derivedDigits && strings.Trim(digits, "0123456789abcdef") == ""
}

// MaxReached is the largest number of sessions in Correction.Reached.
const MaxReached = 4096

// Session is a session of an agent. Its id is only unique within its org.
type Session struct {
	Org string `json:"org,omitempty"` // "": callers without an org
	ID  string `json:"id"`
}

// NameAgents returns "this agent" or "these agents" if the correction applies only to the agent sessions that it names
// and their subagents, and "" otherwise. Its other conditions, such as an API key, then only say whose sessions they
// are, so no text or suggestion may treat them as its subject.
func (c *Correction) NameAgents() string {
	switch len(c.Scope.Sessions) {
	case 0:
		return ""
	case 1:
		return "this agent"
	}
	return "these agents"
}

// IsOfAgents reports whether the correction applies only to certain agents. See NameAgents.
func (c *Correction) IsOfAgents() bool { return c.NameAgents() != "" }

// StopsAgents reports whether the correction is a stop that keeps certain agents from every model.
func (c *Correction) StopsAgents() bool {
	return c.IsOfAgents() && c.Kind == Stop && c.Params.Level != "L0" && c.Params.Level != "L1" && !c.Scope.Has(DimModels|DimVersions)
}

// SessionOrgs returns the orgs of the sessions that a correction reaches; nil if it names none, or
// one that no gateway had reported when it was accepted.
func (c *Correction) SessionOrgs() (orgs []string) {
	seen := make(map[string]bool, len(c.Reached))
	for _, s := range c.Reached {
		seen[s.ID], orgs = true, append(orgs, s.Org)
	}
	if slices.ContainsFunc(c.Scope.Sessions, func(id string) bool { return !seen[id] }) {
		return nil
	}
	slices.Sort(orgs)
	return slices.Compact(orgs)
}

// indexed returns the values under which a rule is indexed in a dimension.
func (c *Correction) indexed(d dim) []string {
	values := c.Scope.values(d)
	if d == dimModel && c.Scope.Unknown == include {
		values = append(slices.Clip(values), unknownModel)
	}
	if d == dimSession {
		values = slices.Clip(values)
		for _, s := range c.Reached {
			values = append(values, s.ID)
		}
	}
	return values
}

// sessions holds the sessions that a rule reaches.
type sessions struct {
	named   cond // in any org
	reached map[Session]bool
}

// newSessions returns nil if the correction names no session.
func newSessions(c *Correction) *sessions {
	if len(c.Scope.Sessions) == 0 {
		return nil
	}
	s := &sessions{named: textCond(dimSession, c.Scope.Sessions), reached: make(map[Session]bool, len(c.Reached))}
	for _, one := range c.Reached {
		s.reached[one] = true
	}
	return s
}

func (s *sessions) reach(r *Request) bool {
	for _, id := range r.Sessions {
		if s.named.has(id) || s.reached[Session{r.Org, id}] {
			return true
		}
	}
	return false
}

// checkSessions checks where a correction names sessions.
func (c *Correction) checkSessions() *FieldError {
	const never = "A session ID cannot exempt or allow a caller, because callers choose their own session IDs. Use an organization, API key or user instead."
	for at, s := range c.Except.Alternatives() {
		if s.Sessions != nil {
			return wrong("except"+at+".sessions", never)
		}
	}
	switch named := c.Scope.Sessions != nil; {
	case named && c.allowOnly():
		return wrong("scope.sessions", never)
	case named && len(c.Params.Linked) > 0:
		return wrong("params.linked", "A block of agent sessions cannot extend to linked callers. Block the session's API key or user instead.")
	case !named && len(c.Reached) > 0:
		return wrong("reached_sessions", "This field is allowed only if the scope names agent sessions.")
	case len(c.Reached) > MaxReached:
		return wrong("reached_sessions", fmt.Sprintf("The correction covers %d agent sessions, but the maximum is %d.", len(c.Reached), MaxReached))
	}
	for _, s := range c.Reached {
		if err := checkValue("reached_sessions", dimSession, s.ID); err != nil {
			return err
		}
	}
	return nil
}
