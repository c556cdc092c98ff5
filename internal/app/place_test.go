package app

import "testing"

func TestACopyIsToldFromTheOriginal(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		was, is string
		copied  bool
	}{
		{"", "inode 7, born 1.5", false},
		{"inode 7, born 1.5", "inode 7, born 1.5", false},
		{"inode 7, born 1.5", "inode 8, born 1.5", true},
		{"inode 7, born 1.5", "inode 7, born 2.5", true}, // the original was deleted first
		{"inode 7", "inode 7, born 1.5", false},          // noted by an earlier version
		{"inode 7", "inode 71, born 1.5", true},
		{"inode 7, born 1.5", "inode 7", false},
	} {
		if got := isCopy(tc.was, tc.is); got != tc.copied {
			t.Errorf("%q, then %q: copied is %v", tc.was, tc.is, got)
		}
	}
}
