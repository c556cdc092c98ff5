package transcript

import (
	"os"
	"path/filepath"
	"time"
)

// A full disk drops records, and also has no room for the list of these drops. So an empty file, which needs no room,
// exists for as long as that list is not saved. If the next process finds the file, it reports the time as a gap.

const unsavedFile = "unsaved"

func (s *Store) locateUnsavedFile() string { return filepath.Join(s.cfg.Dir, unsavedFile) }

// markUnsavedLocked creates the file. An existing file keeps its time, which is that of the first unsaved loss.
// s.mu must be held.
func (s *Store) markUnsavedLocked() {
	if s.loss.hasUnsavedFile {
		return
	}
	file, err := os.OpenFile(s.locateUnsavedFile(), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil { // The next loss tries again, and Write leaves the sign of a crash instead.
		return
	}
	file.Close()
	s.loss.hasUnsavedFile = true
}

// markSavedLocked removes the file. s.mu must be held.
func (s *Store) markSavedLocked() {
	if s.loss.hasUnsavedFile {
		os.Remove(s.locateUnsavedFile()) // If it stays, the next process reports a gap too many.
		s.loss.hasUnsavedFile = false
	}
}

// detectUnsaved notes a gap if an earlier process has left the file.
func (s *Store) detectUnsaved() {
	info, err := os.Stat(s.locateUnsavedFile())
	if err != nil {
		return
	}
	s.loss.hasUnsavedFile = true
	s.loss.isChanged = true
	s.loss.addCrash(crash{After: info.ModTime().UTC(), Before: s.opened.UTC(), LostDrops: true})
}

// noteUnreadableLosses notes a gap up to the time at which the unreadable list of losses was written. It leaves the
// file alone, so that the gap ends if the operator adds the missing key.
func (s *Store) noteUnreadableLosses() {
	written := s.opened
	info, err := os.Stat(filepath.Join(s.cfg.Dir, lossesFile))
	if err == nil {
		written = info.ModTime()
	}
	s.loss = losses{}
	s.loss.addCrash(crash{After: written.Add(-s.cfg.Keep).UTC(), Before: written.UTC(), LostDrops: true})
}

func describeLostDrops(before time.Time) string {
	return "Requests before " + before.Format(time.RFC3339) + " may be missing, because the gateway has lost its list of dropped records. " +
		"This happens if it restarts with a full disk or without its earlier key."
}
