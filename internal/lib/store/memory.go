package store

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"
)

// Memory is a Store that ends with the process. The zero value is empty.
type Memory struct {
	mu    sync.Mutex
	files map[string]memoryFile
}

type memoryFile struct {
	data     []byte
	modified time.Time
}

// Read implements Store.
func (m *Memory) Read(name string) ([]byte, error) { return m.ReadRange(name, 0, math.MaxInt64) }

// ReadMany implements Store.
func (m *Memory) ReadMany(names []string) (map[string][]byte, error) { return readEach(m, names) }

// ReadRange implements Store.
func (m *Memory) ReadRange(name string, offset, length int64) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f, ok := m.files[name]
	if !ok {
		return nil, fmt.Errorf("cannot read %s: %w", name, ErrNotFound)
	}
	rest := f.data[min(offset, int64(len(f.data))):]
	return slices.Clone(rest[:min(length, int64(len(rest)))]), nil
}

// Write implements Store.
func (m *Memory) Write(name string, data []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.setContent(name, slices.Clone(data))
}

// Append implements Store.
func (m *Memory) Append(name string, data []byte) (int64, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	data = append(m.files[name].data, data...)
	return int64(len(data)), m.setContent(name, data)
}

func (m *Memory) setContent(name string, data []byte) error {
	if err := CheckName(name); err != nil {
		return err
	}
	if m.files == nil {
		m.files = map[string]memoryFile{}
	}
	m.files[name] = memoryFile{data, time.Now()}
	return nil
}

// Remove implements Store.
func (m *Memory) Remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.files, name)
	return nil
}

// List implements Store.
func (m *Memory) List(prefix string) (files []Info, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, f := range m.files {
		if strings.HasPrefix(name, prefix) {
			files = append(files, Info{name, int64(len(f.data)), f.modified})
		}
	}
	slices.SortFunc(files, compareNames)
	return files, nil
}
