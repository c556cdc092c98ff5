package wire

import (
	"strings"

	"andon/internal/wire/scan"
)

// ReadUser reads a member that names an end user. A value that is not a string is ignored.
func (e *Envelope) ReadUser(s *scan.Scanner) {
	if v := s.Word(); v != "" {
		e.Users = append(e.Users, v)
	}
}

// ReadLabels reads the labels that a caller attaches to a call, as Google's APIs accept them.
// Callers choose the names freely; these are common for end users and sessions.
func (e *Envelope) ReadLabels(s *scan.Scanner) {
	s.Members(func(name []byte) {
		switch string(name) {
		case "user_id":
			e.ReadUser(s)
		case "session_id", "conversation_id":
			e.Belongs(s.Word())
		default:
			s.Skip()
		}
	})
}

// Belongs records an id by which the caller assigns the call to a session.
func (e *Envelope) Belongs(id string) {
	if id != "" {
		e.Claimed = append(e.Claimed, id)
	}
}

// CachedAs records the key under which a prompt is cached, if it is the id of a session.
// Agents use one key per session: a UUID, or a text that begins with ses_. Applications often
// use the same key for all conversations, which do not form one session.
func (e *Envelope) CachedAs(key string) {
	if strings.HasPrefix(key, "ses_") || uuid(key) {
		e.Claimed = append(e.Claimed, key)
	}
}

func uuid(s string) bool {
	if len(s) != 36 {
		return false
	}
	for i := range len(s) {
		c := s[i]
		if dash := i == 8 || i == 13 || i == 18 || i == 23; dash != (c == '-') || !dash && c-'0' > 9 && c|0x20-'a' > 5 {
			return false
		}
	}
	return true
}
