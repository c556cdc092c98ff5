package store

import (
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"andon/internal/lib/durable"
)

// Dir is a Store in a folder, which the first write creates. Only the owner can read its files, except for
// certificates (.crt) and public keys (.pub). List includes the temporary files of package durable, so that
// callers can remove those that a crash has left. Callers take turns when they append to the same file.
type Dir string

// Path returns where a file is on the disk.
func (d Dir) Path(name string) string { return filepath.Join(string(d), filepath.FromSlash(name)) }

// diskError is a failed read. It keeps the message of the operating system.
type diskError struct{ error }

func (e diskError) Unwrap() []error {
	if errors.Is(e.error, fs.ErrNotExist) {
		return []error{e.error, ErrNotFound}
	}
	return []error{e.error, ErrDamaged}
}

// Read implements Store.
func (d Dir) Read(name string) ([]byte, error) { return d.ReadRange(name, 0, math.MaxInt64) }

// ReadMany implements Store.
func (d Dir) ReadMany(names []string) (map[string][]byte, error) { return readEach(d, names) }

// ReadRange implements Store.
func (d Dir) ReadRange(name string, offset, length int64) ([]byte, error) {
	if err := CheckName(name); err != nil {
		return nil, err
	}
	f, err := os.Open(d.Path(name))
	if err != nil {
		return nil, diskError{err}
	}
	defer f.Close()
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = errors.New(f.Name() + " is not a regular file")
	}
	if err != nil {
		return nil, diskError{err}
	}
	data := make([]byte, max(min(length, info.Size()-offset), 0))
	n, err := f.ReadAt(data, offset)
	if err != nil && err != io.EOF {
		return nil, diskError{err}
	}
	return data[:n], nil
}

// Write implements Store.
func (d Dir) Write(name string, data []byte) error {
	if err := d.prepareFolder(name); err != nil {
		return err
	}
	if ext := path.Ext(name); ext == ".crt" || ext == ".pub" {
		return durable.WriteFile(d.Path(name), data, 0o644)
	}
	return durable.WriteFile(d.Path(name), data, 0o600)
}

// prepareFolder checks the name of a file, and creates the folders above it.
func (d Dir) prepareFolder(name string) error {
	if err := CheckName(name); err != nil {
		return err
	}
	return createFolder(filepath.Dir(d.Path(name)))
}

// EnsureFolder creates the folder of a Dir before its first write. Other stores need none.
func EnsureFolder(s Store) error {
	if d, ok := s.(Dir); ok {
		return createFolder(string(d))
	}
	return nil
}

func createFolder(folder string) error {
	parent := filepath.Dir(folder)
	if _, err := os.Stat(folder); !errors.Is(err, fs.ErrNotExist) || parent == folder {
		return err
	}
	if err := createFolder(parent); err != nil {
		return err
	}
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	return durable.SyncDir(parent)
}

// Append implements Store.
func (d Dir) Append(name string, data []byte) (int64, error) {
	if err := d.prepareFolder(name); err != nil {
		return 0, err
	}
	f, err := os.OpenFile(d.Path(name), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	if err == nil && size == 0 {
		err = durable.SyncDir(filepath.Dir(f.Name()))
	}
	if err != nil {
		return 0, err
	}
	if _, err = f.Write(data); err == nil {
		err = f.Sync()
	}
	if err != nil {
		return 0, errors.Join(err, os.Truncate(f.Name(), size))
	}
	return size + int64(len(data)), nil
}

// Remove implements Store.
func (d Dir) Remove(name string) error {
	if err := CheckName(name); err != nil {
		return err
	}
	if err := os.Remove(d.Path(name)); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(d.Path(name)))
}

// List implements Store.
func (d Dir) List(prefix string) (files []Info, err error) {
	if err := CheckName(prefix + "x"); err != nil {
		return nil, err
	}
	folder, start := path.Split(prefix)
	entries, err := os.ReadDir(d.Path(folder))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, diskError{err}
	}
	for _, e := range entries {
		name := folder + e.Name()
		if !strings.HasPrefix(e.Name(), start) || CheckName(name) != nil || e.Name() == "lost+found" {
			continue
		}
		switch info, err := os.Stat(d.Path(name)); {
		case errors.Is(err, fs.ErrNotExist): // It was removed meanwhile.
		case err != nil:
			return nil, diskError{err}
		case info.IsDir():
			below, err := d.List(name + "/")
			if err != nil {
				return nil, err
			}
			files = append(files, below...)
		default:
			files = append(files, Info{name, info.Size(), info.ModTime()})
		}
	}
	slices.SortFunc(files, compareNames)
	return files, nil
}
