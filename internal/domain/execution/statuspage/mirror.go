package statuspage

import (
	"errors"
	"os"
	"path/filepath"
	"time"
)

// maxChanges limits the content of one Changes, in bytes. The remaining files follow in the next one.
const maxChanges = 16 << 20

// Changes brings a copy of a Folder on another machine up to date.
type Changes struct {
	Versions map[string]int64  `json:"versions"` // of all files, by path, once the copy has applied these changes
	Files    map[string][]byte `json:"files"`
}

// ReadChanges returns the files whose versions differ from those that a copy has.
func (f *Folder) ReadChanges(have map[string]int64) (Changes, error) {
	there, err := f.list()
	c, size := Changes{map[string]int64{}, map[string][]byte{}}, 0
	for path := range there {
		name := filepath.Join(f.Dir, path)
		c.Versions[path] = have[path]
		if info, err := os.Stat(name); err == nil && info.ModTime().UnixNano() != have[path] && size < maxChanges {
			if data, err := os.ReadFile(name); err == nil {
				c.Versions[path], c.Files[path] = info.ModTime().UnixNano(), data
				size += len(data)
			}
		}
	}
	return c, err
}

// ApplyChanges updates a copy. It touches only the files of a site.
func (f *Folder) ApplyChanges(c Changes) error {
	if _, written := c.Versions["index.html"]; !written {
		return errors.New("the leader has not written its status page yet")
	}
	there, err := f.list()
	for path, data := range c.Files {
		if !ours.MatchString(path) {
			continue
		}
		if old, _ := os.ReadFile(filepath.Join(f.Dir, path)); string(old) != string(data) { // the machines may share the folder
			err = errors.Join(err, f.replace(file{path: path, render: func(stamp) ([]byte, error) { return data, nil }}, time.Time{}))
		}
	}
	for path := range there {
		if _, kept := c.Versions[path]; !kept {
			err = errors.Join(err, os.Remove(filepath.Join(f.Dir, path)))
		}
	}
	return err
}
