// Package store keeps named byte strings in a folder, in memory or, through package postgres, in a database.
// The names are paths in the control plane's data folder, so moving between stores is a copy.
//
// A call can be a network round trip, and can fail for a while. Only [ErrNotFound] means that a file is missing.
package store

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"
)

// Errors to compare with errors.Is.
var (
	// ErrNotFound is not fs.ErrNotExist, because a failed connection to a Unix socket matches that too.
	ErrNotFound = errors.New("the file does not exist")
	// ErrDamaged means that the store was reached but cannot read the file, so a retry is unlikely to help.
	ErrDamaged  = errors.New("the file is damaged")
	ErrReadOnly = errors.New("only the leading control plane can change the store")
)

// Store holds files. It is safe for concurrent use, has one writing process, and limits the duration of its own calls.
// A change is durable when it returns without an error. After an error, it may or may not have been made.
type Store interface {
	// Read returns the content of a file.
	Read(name string) ([]byte, error)
	// ReadRange returns length bytes from offset, or fewer if the file ends before that. Neither may be negative.
	ReadRange(name string, offset, length int64) ([]byte, error)
	// ReadMany reads small files in one round trip. It leaves out those that do not exist.
	ReadMany(names []string) (map[string][]byte, error)
	// Write creates or replaces a file atomically.
	Write(name string, data []byte) error
	// Append adds to a file, which it creates if needed, and returns the new size. A crash can leave a part of data.
	Append(name string, data []byte) (size int64, err error)
	// Remove deletes a file. It is not an error if the file does not exist.
	Remove(name string) error
	// List returns the files at any depth whose names begin with prefix, sorted bytewise by name.
	List(prefix string) ([]Info, error)
}

// Info describes a file.
type Info struct {
	Name     string
	Size     int64
	Modified time.Time
}

// CheckName returns an error unless name is a clean relative path with slashes, of at most 1,024 bytes.
func CheckName(name string) error {
	if !fs.ValidPath(name) || name == "." || len(name) > 1024 || strings.ContainsAny(name, "\\\x00") {
		return fmt.Errorf("%.80q is not a valid name for a stored file", name)
	}
	return nil
}

// IsUnavailable reports whether a read has failed without telling anything about the file, so it must be repeated.
func IsUnavailable(err error) bool {
	return err != nil && !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrDamaged)
}

// Sub returns the files below a folder of s. If s is nil, it returns nil.
func Sub(s Store, folder string) Store {
	if s == nil {
		return nil
	}
	if d, ok := s.(Dir); ok {
		return Dir(d.Path(folder))
	}
	return sub{s, folder + "/"}
}

type sub struct {
	parent Store
	prefix string
}

func (s sub) Read(name string) ([]byte, error)     { return s.parent.Read(s.prefix + name) }
func (s sub) Write(name string, data []byte) error { return s.parent.Write(s.prefix+name, data) }
func (s sub) Remove(name string) error             { return s.parent.Remove(s.prefix + name) }

func (s sub) ReadRange(name string, offset, length int64) ([]byte, error) {
	return s.parent.ReadRange(s.prefix+name, offset, length)
}

func (s sub) Append(name string, data []byte) (int64, error) {
	return s.parent.Append(s.prefix+name, data)
}

func (s sub) ReadMany(names []string) (map[string][]byte, error) {
	full := make([]string, len(names))
	for i, name := range names {
		full[i] = s.prefix + name
	}
	found, err := s.parent.ReadMany(full)
	out := make(map[string][]byte, len(found))
	for name, data := range found {
		out[name[len(s.prefix):]] = data
	}
	return out, err
}

func (s sub) List(prefix string) ([]Info, error) {
	files, err := s.parent.List(s.prefix + prefix)
	for i := range files {
		files[i].Name = files[i].Name[len(s.prefix):]
	}
	return files, err
}

// readEach is ReadMany for a store without round trips.
func readEach(s Store, names []string) (map[string][]byte, error) {
	out := make(map[string][]byte, len(names))
	for _, name := range names {
		if data, err := s.Read(name); err == nil {
			out[name] = data
		} else if !errors.Is(err, ErrNotFound) {
			return nil, err
		}
	}
	return out, nil
}

func compareNames(a, b Info) int { return strings.Compare(a.Name, b.Name) }
