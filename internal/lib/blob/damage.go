package blob

import (
	"errors"
	"path"
)

// damagedFolder has an empty file, named by its digest, for each file that a read has found damaged.
const damagedFolder = "damaged/"

// IsDamaged reports whether a read has found a file damaged, also before Open, and the file still cannot be read. It
// reads no other file, so it is cheap enough for a list.
func (s *Store) IsDamaged(digest string) (bool, error) {
	err := s.loadDamaged()
	if err != nil {
		return false, err
	}
	_, wasDamaged := s.damaged.Load(digest)
	if !wasDamaged {
		return false, nil
	}
	_, err = s.Get(digest)
	if err != nil {
		return true, nil
	}
	s.damaged.Delete(digest)
	_ = s.files.Remove(damagedFolder + digest) // If the note stays, the next process reads the file once more.
	return false, nil
}

// loadDamaged reads the findings of earlier processes, unless it has done so before.
func (s *Store) loadDamaged() error {
	if s.hasDamaged.Load() {
		return nil
	}
	notes, err := s.files.List(damagedFolder)
	if err != nil {
		return err
	}
	for _, note := range notes {
		s.damaged.Store(path.Base(note.Name), true)
	}
	s.hasDamaged.Store(true)
	return nil
}

// noteDamage remembers a file if the error of its read shows damage. On a full disk, only this process remembers it.
func (s *Store) noteDamage(digest string, readErr error) {
	if !errors.Is(readErr, ErrDamaged) {
		return
	}
	isSaved, _ := s.damaged.Load(digest)
	if isSaved == true {
		return
	}
	err := s.files.Write(damagedFolder+digest, []byte{})
	s.damaged.Store(digest, err == nil)
}
