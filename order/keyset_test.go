package order

import (
	"testing"
	"time"
)

// newSession returns a temporary key that the control plane's key has warranted.
func newSession(t testing.TB) Signer {
	t.Helper()
	session, err := NewSession(control, t0, time.Hour)
	ok(t, err)
	return session
}

func TestWarrant_Check(t *testing.T) {
	t.Parallel()
	key := stranger.Public()
	for name, c := range map[string]struct {
		warrant Warrant
		valid   bool
	}{
		"the longest":      {Warrant{key, t0, t0.Add(MaxWarrant)}, true},
		"a longer one":     {Warrant{key, t0, t0.Add(MaxWarrant + 1)}, false},
		"no duration":      {Warrant{key, t0, t0}, false},
		"no key":           {Warrant{PublicKey{}, t0, t0.Add(time.Hour)}, false},
		"no time of issue": {Warrant{key, time.Time{}, time.Time{}.Add(time.Hour)}, false},
	} {
		expectEqual(t, name, c.warrant.check() == nil, c.valid)
	}
}

func TestOpenWarrant_Refuses(t *testing.T) {
	t.Parallel()
	valid, err := canonical(Warrant{stranger.Public(), t0, t0.Add(time.Hour)})
	ok(t, err)
	nested, err := seal(TypeWarrant, valid, newSession(t).warrant, control)
	ok(t, err)
	for phrase, warrant := range map[string][]byte{
		"unexpected type":        signRaw(TypeLease, string(valid), control),
		"not trusted":            signRaw(TypeWarrant, string(valid), stranger),
		"unknown":                signRaw(TypeWarrant, `{"new":1}`, control),
		"must name the key":      signRaw(TypeWarrant, `{}`, control),
		"cannot authorize other": nested,
	} {
		_, _, err := openWarrant(warrant, trust.Control)
		expectError(t, err, phrase)
	}
}
