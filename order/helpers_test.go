package order

import "slices"

// Resync replaces the state by a signed one. It refuses an older revision, or the same revision
// with another head, with [ErrRollback].
func (f *Follower) Resync(signed []byte) error { return f.resync(signed, nil) }

// ResyncAfter is [Follower.Resync] for a state that comes with a Descent. If the state does not
// descend from the current one, what is missing in it stays in force (see [Follower.InForce])
// until a state's Adopted says that the control plane has taken it over. [ErrMismatch] means
// that d does not match the current state: request the state again.
func (f *Follower) ResyncAfter(signed []byte, d Descent) error { return f.resync(signed, &d) }

// resync does all steps of a download at once.
func (f *Follower) resync(signed []byte, descent *Descent) error {
	d := f.BeginDownload()
	d.openState(slices.Clone(signed))
	return f.FinishDownload(d, descent)
}

// MayHave reports whether a name was counted. If the count is not exact, it may also report true
// for one that was not, so Andon bases no decision on it.
func (s *Sketch) MayHave(name string) bool {
	s.settle()
	at, found := slices.BinarySearch(s.values, HashName(name))
	return found || s.full && at == len(s.values)
}
