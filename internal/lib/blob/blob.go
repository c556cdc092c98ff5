// Package blob stores files by the SHA-256 of their content.
//
// It guarantees:
//
//   - Content that Put stored without an error survives kill -9 and power loss. A crash leaves
//     no incomplete file under a digest.
//   - Get returns the bytes that have the digest, or an error: damage is detected on every
//     read, and IsDamaged remembers it across restarts.
//   - The same content is stored once. A file is never changed.
//   - Delete leaves a tombstone, so that "it was removed" differs from "it was never here".
//     Removed content can be stored again.
//
// A Store is safe for concurrent use; only one process may use a folder. It limits the size of
// one file and of all files together.
package blob

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"andon/internal/lib/durable"
	"andon/internal/lib/store"
)

// Errors to compare with errors.Is.
var (
	ErrNotFound = errors.New("there is no such file in the store")
	ErrGone     = errors.New("the file was removed from the store")
	ErrDamaged  = store.ErrDamaged
	ErrTooLarge = errors.New("the file is too large for the store")
	ErrFull     = errors.New("the file store is full")
)

// Bounds limit a store, in bytes.
type Bounds struct {
	One int64 // largest file; required
	All int64 // all files together; 0: no limit
}

// Store is a folder of files.
type Store struct {
	files  store.Store
	bounds Bounds

	changing sync.Mutex       // held while a file is added or removed
	hasSizes atomic.Bool      // loadSizes has filled sizes and used
	mu       sync.Mutex       // guards the fields below; never held during I/O
	sizes    map[string]int64 // by name
	put      map[string]bool  // the digests that Put has stored since Open
	used     int64

	damaged    sync.Map    // by the digest of a damaged file: whether damagedFolder has its note
	hasDamaged atomic.Bool // loadDamaged has read the notes
}

const (
	partial   = durable.Suffix // suffix of incomplete files, which a crash can leave
	tombstone = ".gone"
)

// Open opens a store. It does not list the files, so that a program starts equally fast with any number of them.
func Open(files store.Store, b Bounds) (*Store, error) {
	if b.One <= 0 {
		return nil, errors.New("cannot open the file store, because the maximum file size (Bounds.One) is not set")
	}
	if err := store.EnsureFolder(files); err != nil {
		return nil, fmt.Errorf("cannot open the file store: %w", err)
	}
	return &Store{files: files, bounds: b, sizes: map[string]int64{}, put: map[string]bool{}}, nil
}

// loadSizes lists the files, unless it has done so before, and removes incomplete files that a crash has left.
func (s *Store) loadSizes() error {
	if s.hasSizes.Load() {
		return nil
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	if s.hasSizes.Load() {
		return nil
	}
	all, err := s.files.List("")
	if err != nil {
		return err
	}
	for _, f := range all {
		if strings.HasSuffix(f.Name, partial) {
			_ = s.files.Remove(f.Name) // on a read-only disk it stays
		} else if !strings.HasSuffix(f.Name, tombstone) {
			s.noteSize(f.Name, f.Size)
		}
	}
	s.hasSizes.Store(true)
	return nil
}

func (s *Store) noteSize(name string, size int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used += size - s.sizes[name]
	s.sizes[name] = size
}

func (s *Store) removeFile(name string) error {
	if err := s.files.Remove(name); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used -= s.sizes[name]
	delete(s.sizes, name)
	delete(s.put, path.Base(name))
	return nil
}

// findSize returns the size of a file. It asks only a disk, where other programs can change files, and so needs no round trip.
func (s *Store) findSize(name string) (int64, error) {
	if _, onDisk := s.files.(store.Dir); onDisk {
		return store.Size(s.files, name)
	}
	if err := s.loadSizes(); err != nil {
		return 0, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	size, ok := s.sizes[name]
	if !ok {
		return 0, store.ErrNotFound
	}
	return size, nil
}

// explainMissing returns ErrGone if a missing file has a tombstone, and ErrNotFound if it has none.
func (s *Store) explainMissing(name string) error {
	_, err := s.files.Read(name + tombstone)
	if errors.Is(err, store.ErrNotFound) {
		return ErrNotFound
	}
	return cmp.Or(err, ErrGone)
}

// IsLost reports whether an error of Get means that the content is missing or damaged, so a retry will not help.
func IsLost(err error) bool {
	return errors.Is(err, ErrNotFound) || errors.Is(err, ErrGone) || errors.Is(err, ErrDamaged)
}

// Digest returns the SHA-256 of content in lower-case hex, the name under which it is stored.
func Digest(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}

// path returns the file name for a digest. It accepts only valid digests, so that no other
// text becomes part of a path.
func (s *Store) path(digest string) (string, error) {
	if len(digest) != 2*sha256.Size || strings.Trim(digest, "0123456789abcdef") != "" {
		return "", fmt.Errorf("%q is not a SHA-256 hash in lowercase hex: %w", digest[:min(len(digest), 64)], ErrNotFound)
	}
	return digest[:2] + "/" + digest, nil
}

// Put stores content and returns its digest. If the content is already stored, Put checks it
// and changes nothing.
func (s *Store) Put(content []byte) (digest string, err error) {
	if int64(len(content)) > s.bounds.One {
		return "", fmt.Errorf("cannot store a file of %d bytes, because the limit is %d: %w", len(content), s.bounds.One, ErrTooLarge)
	}
	digest = Digest(content)
	name, err := s.path(digest)
	if err != nil {
		return "", err
	}
	if err := s.loadSizes(); err != nil {
		return "", fmt.Errorf("cannot store the file: %w", err)
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	old, err := s.files.Read(name)
	if store.IsUnavailable(err) {
		return "", fmt.Errorf("cannot store the file: %w", err)
	}
	if err != nil || !bytes.Equal(old, content) { // A damaged file is replaced.
		if used := s.Used() - int64(len(old)); s.bounds.All > 0 && used+int64(len(content)) > s.bounds.All {
			return "", fmt.Errorf("cannot store the file, because %d of %d bytes are already used: %w", used, s.bounds.All, ErrFull)
		}
		if err := s.files.Write(name, content); err != nil {
			return "", fmt.Errorf("cannot store the file: %w", err)
		}
	}
	s.noteSize(name, int64(len(content)))
	s.notePut(digest)
	if err := s.files.Remove(name + tombstone); err != nil {
		return "", fmt.Errorf("cannot store the file: %w", err)
	}
	return digest, nil
}

func (s *Store) notePut(digest string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.put[digest] = true
}

// WasPut reports whether Put has stored a file since Open. The file can be older, because Put does not rewrite it.
func (s *Store) WasPut(digest string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.put[digest]
}

// Get returns the content with this digest, after it has verified the digest.
func (s *Store) Get(digest string) ([]byte, error) {
	content, err := s.readVerified(digest)
	s.noteDamage(digest, err)
	return content, err
}

func (s *Store) readVerified(digest string) ([]byte, error) {
	name, err := s.path(digest)
	if err != nil {
		return nil, fmt.Errorf("cannot read the stored file: %w", err)
	}
	content, err := s.files.ReadRange(name, 0, s.bounds.One+1)
	if errors.Is(err, store.ErrNotFound) {
		err = s.explainMissing(name)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the stored file %s: %w", digest, err)
	}
	if Digest(content) != digest {
		return nil, fmt.Errorf("cannot read the stored file %s: %w", digest, ErrDamaged)
	}
	return content, nil
}

// Stat returns the size of the file with this digest, without reading it.
func (s *Store) Stat(digest string) (size int64, err error) {
	name, err := s.path(digest)
	if err != nil {
		return 0, fmt.Errorf("cannot look up the stored file: %w", err)
	}
	size, err = s.findSize(name)
	if errors.Is(err, store.ErrNotFound) {
		return 0, fmt.Errorf("cannot look up the stored file %s: %w", digest, ErrNotFound)
	}
	if err != nil {
		return 0, fmt.Errorf("cannot look up the stored file: %w", err)
	}
	return size, nil
}

// Delete removes a file and leaves a tombstone with the time of the removal. Deleting a
// removed file again is not an error.
func (s *Store) Delete(digest string, now time.Time) error {
	name, err := s.path(digest)
	if err != nil {
		return fmt.Errorf("cannot delete the stored file: %w", err)
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	if _, err = store.Size(s.files, name); errors.Is(err, store.ErrNotFound) {
		if err = s.explainMissing(name); errors.Is(err, ErrGone) {
			return s.removeFile(name) // An earlier removal may have worked despite its error.
		}
	}
	if err != nil {
		return fmt.Errorf("cannot delete the stored file: %w", err)
	}
	// The tombstone comes first: after a crash in between the file is still there, and Get
	// finds it. The other way round the file would look as if it had never existed.
	if err := s.files.Write(name+tombstone, []byte(now.UTC().Format(time.RFC3339)+"\n")); err != nil {
		return fmt.Errorf("cannot delete the stored file: %w", err)
	}
	if err := s.removeFile(name); err != nil {
		return fmt.Errorf("cannot delete the stored file: %w", err)
	}
	return nil
}

// Sweep removes files that were stored before a time and that named does not report as
// referenced. A crash leaves such files if it happens after Put and before the ledger entry
// that refers to the file. Sweep leaves no tombstones, as nothing refers to these files, and
// returns how many it removed. No Put runs between a call of named and the removal of that file.
func (s *Store) Sweep(before time.Time, named func(digest string) bool) (removed int, err error) {
	all, err := s.files.List("")
	for _, f := range all {
		_, digest, _ := strings.Cut(f.Name, "/")
		own, _ := s.path(digest)
		if own != f.Name || !f.Modified.Before(before) {
			continue
		}
		s.changing.Lock()
		isOrphan := !named(digest)
		if isOrphan {
			err = s.removeFile(f.Name)
		}
		s.changing.Unlock()
		if err != nil {
			break
		}
		if isOrphan {
			removed++
		}
	}
	if err != nil {
		return removed, fmt.Errorf("cannot delete orphaned files from the store: %w", err)
	}
	return removed, nil
}

// Used returns how many bytes are stored, or 0 while the files cannot be listed.
func (s *Store) Used() int64 {
	if s.loadSizes() != nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used
}
