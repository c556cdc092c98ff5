package list

import "slices"

// Keeping returns s with those of the hashes that the comparable set was contains, and the hashes that this has
// added. It returns s itself if it adds none.
func (s *Set) Keeping(was *Set, hashes []uint64) (next *Set, added []uint64, err error) {
	for _, h := range hashes {
		if was.find(h) && !s.find(h) {
			added = append(added, h)
		}
	}
	if len(added) == 0 {
		return s, nil, nil
	}
	slices.Sort(added)
	next, err = s.Both(&Set{header: was.header, hashes: added}, false)
	return next, added, err
}
