package storetest

import (
	"fmt"
	"io/fs"
	"strings"

	"andon/internal/lib/store"
)

// ErrDown is what a client gets when the Unix socket of its database is gone.
var ErrDown = fmt.Errorf("cannot connect to the store: %w", fs.ErrNotExist)

// Remote is a store whose calls a test can count, delay or fail.
type Remote struct {
	Store  store.Store
	Before func(method, name string) error // An error fails the call.
}

// Read implements store.Store.
func (r Remote) Read(name string) ([]byte, error) {
	if err := r.Before("Read", name); err != nil {
		return nil, err
	}
	return r.Store.Read(name)
}

// ReadRange implements store.Store.
func (r Remote) ReadRange(name string, offset, length int64) ([]byte, error) {
	if err := r.Before("ReadRange", name); err != nil {
		return nil, err
	}
	return r.Store.ReadRange(name, offset, length)
}

// ReadMany implements store.Store.
func (r Remote) ReadMany(names []string) (map[string][]byte, error) {
	if err := r.Before("ReadMany", strings.Join(names, " ")); err != nil {
		return nil, err
	}
	return r.Store.ReadMany(names)
}

// Write implements store.Store.
func (r Remote) Write(name string, data []byte) error {
	if err := r.Before("Write", name); err != nil {
		return err
	}
	return r.Store.Write(name, data)
}

// Append implements store.Store.
func (r Remote) Append(name string, data []byte) (int64, error) {
	if err := r.Before("Append", name); err != nil {
		return 0, err
	}
	return r.Store.Append(name, data)
}

// Remove implements store.Store.
func (r Remote) Remove(name string) error {
	if err := r.Before("Remove", name); err != nil {
		return err
	}
	return r.Store.Remove(name)
}

// List implements store.Store.
func (r Remote) List(prefix string) ([]store.Info, error) {
	if err := r.Before("List", prefix); err != nil {
		return nil, err
	}
	return r.Store.List(prefix)
}
