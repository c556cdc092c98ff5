// Package blob stores files by the SHA-256 of their content.
//
// It guarantees:
//
//   - Content that Put stored without an error survives kill -9 and power loss. A crash leaves
//     no incomplete file under a digest.
//   - Get returns the bytes that have the digest, or an error: damage is detected on every
//     read.
//   - The same content is stored once. A file is never changed.
//   - Delete leaves a tombstone, so that "it was removed" differs from "it was never here".
//     Removed content can be stored again.
//
// A Store is safe for concurrent use; only one process may use a folder. It limits the size of
// one file and of all files together.
package blob

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"andon/internal/lib/durable"
)

// Errors to compare with errors.Is.
var (
	ErrNotFound = errors.New("there is no such file in the store")
	ErrGone     = errors.New("the file was removed from the store")
	ErrDamaged  = errors.New("the file in the store is damaged")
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
	dir    string
	bounds Bounds

	mu   sync.Mutex // held while a file is added or removed
	used int64
}

const (
	partial   = durable.Suffix // suffix of incomplete files, which a crash can leave
	tombstone = ".gone"
)

// Open opens a store and creates its folder if needed. It removes incomplete files that a
// crash has left.
func Open(dir string, b Bounds) (*Store, error) {
	if b.One <= 0 {
		return nil, errors.New("cannot open the file store, because the maximum file size (Bounds.One) is not set")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("cannot open the file store: %w", err)
	}
	s := &Store{dir: dir, bounds: b}
	err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir():
			return nil
		case strings.HasSuffix(name, partial):
			os.Remove(name) // on a read-only disk it stays
			return nil
		case strings.HasSuffix(name, tombstone):
			return nil
		}
		info, err := d.Info()
		if err == nil {
			s.used += info.Size()
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot open the file store: %w", err)
	}
	return s, nil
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
	return filepath.Join(s.dir, digest[:2], digest), nil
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
	s.mu.Lock()
	defer s.mu.Unlock()
	old, err := os.ReadFile(name)
	switch {
	case err == nil && bytes.Equal(old, content):
		return digest, nil
	case err == nil: // damaged: replace it with the right content
		s.used -= int64(len(old))
	case !errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("cannot store the file: %w", err)
	}
	if s.bounds.All > 0 && s.used+int64(len(content)) > s.bounds.All {
		return "", fmt.Errorf("cannot store the file, because %d of %d bytes are already used: %w", s.used, s.bounds.All, ErrFull)
	}
	if err := s.write(name, content); err != nil {
		return "", fmt.Errorf("cannot store the file: %w", err)
	}
	s.used += int64(len(content))
	if err := os.Remove(name + tombstone); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("cannot store the file: %w", err)
	}
	return digest, nil
}

// write creates or replaces a file durably.
func (s *Store) write(name string, content []byte) error {
	folder := filepath.Dir(name)
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	if err := durable.SyncDir(s.dir); err != nil {
		return err
	}
	return durable.WriteFile(name, content, 0o600)
}

// Get returns the content with this digest, after it has verified the digest.
func (s *Store) Get(digest string) ([]byte, error) {
	name, err := s.path(digest)
	if err != nil {
		return nil, fmt.Errorf("cannot read the stored file: %w", err)
	}
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(name + tombstone); err == nil {
			return nil, fmt.Errorf("cannot read the stored file %s: %w", digest, ErrGone)
		}
		return nil, fmt.Errorf("cannot read the stored file %s: %w", digest, ErrNotFound)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the stored file: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("cannot read the stored file: %w", err)
	}
	if !info.Mode().IsRegular() || info.Size() > s.bounds.One {
		return nil, fmt.Errorf("cannot read the stored file %s: %w", digest, ErrDamaged)
	}
	content := make([]byte, info.Size())
	if _, err := f.ReadAt(content, 0); err != nil && len(content) > 0 {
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
	info, err := os.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, fmt.Errorf("cannot look up the stored file %s: %w", digest, ErrNotFound)
	}
	if err != nil {
		return 0, fmt.Errorf("cannot look up the stored file: %w", err)
	}
	return info.Size(), nil
}

// Delete removes a file and leaves a tombstone with the time of the removal. Deleting a
// removed file again is not an error.
func (s *Store) Delete(digest string, now time.Time) error {
	name, err := s.path(digest)
	if err != nil {
		return fmt.Errorf("cannot delete the stored file: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	info, err := os.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(name + tombstone); err == nil {
			return nil
		}
		return fmt.Errorf("cannot delete the stored file %s: %w", digest, ErrNotFound)
	}
	if err != nil {
		return fmt.Errorf("cannot delete the stored file: %w", err)
	}
	// The tombstone comes first: after a crash in between the file is still there, and Get
	// finds it. The other way round the file would look as if it had never existed.
	if err := s.write(name+tombstone, []byte(now.UTC().Format(time.RFC3339)+"\n")); err != nil {
		return fmt.Errorf("cannot delete the stored file: %w", err)
	}
	if err := os.Remove(name); err != nil {
		return fmt.Errorf("cannot delete the stored file: %w", err)
	}
	s.used -= info.Size()
	if err := durable.SyncDir(filepath.Dir(name)); err != nil {
		return fmt.Errorf("cannot delete the stored file: %w", err)
	}
	return nil
}

// Sweep removes files that were stored before a time and that named does not report as
// referenced. A crash leaves such files if it happens after Put and before the ledger entry
// that refers to the file. Sweep leaves no tombstones, as nothing refers to these files, and
// returns how many it removed.
func (s *Store) Sweep(before time.Time, named func(digest string) bool) (removed int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	err = filepath.WalkDir(s.dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		digest := filepath.Base(name)
		if own, err := s.path(digest); err != nil || own != name || named(digest) {
			return nil // not a file of this store, or still referenced
		}
		info, err := d.Info()
		if err != nil || !info.ModTime().Before(before) {
			return err
		}
		if err := os.Remove(name); err != nil {
			return err
		}
		s.used -= info.Size()
		removed++
		return durable.SyncDir(filepath.Dir(name))
	})
	if err != nil {
		return removed, fmt.Errorf("cannot delete orphaned files from the store: %w", err)
	}
	return removed, nil
}

// Used returns how many bytes are stored.
func (s *Store) Used() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used
}
