package people

import (
	"time"

	"andon/authority"
	"andon/internal/lib/timex"
)

// Tenure is an interval in which an operator had roles. Until is zero while it lasts.
type Tenure struct {
	Roles authority.Set
	Since time.Time
	Until time.Time
}

// Tenures are the roles that an operator had, in order of time. Methods return a new slice, so
// a copy of the old one stays valid.
type Tenures []Tenure

// Begin ends the current tenure and begins one with other roles. If roles is empty, it only
// ends the current one.
func (ts Tenures) Begin(roles authority.Set, at time.Time) Tenures {
	out := append(Tenures(nil), ts...)
	if n := len(out) - 1; n >= 0 && out[n].Until.IsZero() {
		out[n].Until = at
	}
	if roles != 0 {
		out = append(out, Tenure{Roles: roles, Since: at})
	}
	return out
}

// At returns the roles at an instant. An interval includes Since and excludes Until.
func (ts Tenures) At(t time.Time) authority.Set {
	var s authority.Set
	for _, x := range ts {
		if !t.Before(x.Since) && (x.Until.IsZero() || t.Before(x.Until)) {
			s |= x.Roles
		}
	}
	return s
}

// Span limits how long a session lasts.
type Span struct {
	Idle     time.Duration // without use
	Absolute time.Duration // in total
}

// Limits and defaults of sessions. NIST SP 800-63B-4 allows an hour without use and a day in
// total for its second assurance level; the default total covers a shift of half a day.
var (
	LeastSpan   = Span{Idle: 5 * time.Minute, Absolute: 15 * time.Minute}
	MostSpan    = Span{Idle: 24 * time.Hour, Absolute: 168 * time.Hour}
	DefaultSpan = Span{Idle: time.Hour, Absolute: 12 * time.Hour}
)

// Over returns why a session has ended by now: "expired", "idle", or "" if it is still valid.
// seen is when it was last used; a time before opened counts as opened.
func (s Span) Over(opened, seen, expires, now time.Time) string {
	seen = timex.Later(seen, opened)
	switch {
	case !now.Before(expires):
		return "expired"
	case now.Sub(seen) >= s.Idle:
		return "idle"
	}
	return ""
}
