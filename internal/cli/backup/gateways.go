package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"andon/internal/app/config"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/ledger"
	"andon/order"
)

// The folders of gateways have their last orders. Those in the old data folder are newer than
// those in the backup, and include restrictions made since. So restore-backup uses them in place
// of the folders in the backup.

// oldGateway is the folder of a gateway in an old data folder.
type oldGateway struct {
	name    string
	data    string    // the old data folder
	issued  time.Time // time of its newest order; zero if it has none
	written time.Time // when a file in it was last written
}

// newer reports whether g has newer orders than o.
func (g *oldGateway) newer(o *oldGateway) bool {
	if !g.issued.Equal(o.issued) {
		return g.issued.After(o.issued)
	}
	return g.written.After(o.written)
}

// oldGateways are the gateway folders to restore, one for each name, sorted by name.
type oldGateways struct {
	taken  []oldGateway
	passed []string // data folders that were searched, but have only older orders
	others []string // data folders next to the new one that belong to another installation
}

func (o *oldGateways) names() (out []string) {
	return slicesx.Map(o.taken, func(g oldGateway) string { return g.name })
}

// sources lists gateways with the folder that they come from: "gw-1, gw-2 from andon-data.old".
func (o *oldGateways) sources() string {
	var dirs []string
	names := map[string][]string{}
	for _, g := range o.taken {
		if names[g.data] == nil {
			dirs = append(dirs, g.data)
		}
		names[g.data] = append(names[g.data], g.name)
	}
	for i, d := range dirs {
		dirs[i] = strings.Join(names[d], ", ") + " from " + d
	}
	return strings.Join(dirs, "; ")
}

// gatewaysIn returns the gateways of a data folder whose folders were written to at since or
// later.
func gatewaysIn(data string, since time.Time) (out []oldGateway, err error) {
	entries, err := os.ReadDir(config.LayoutOf(data).Gateway(""))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if !e.IsDir() {
			continue
		}
		dir := config.LayoutOf(data).Gateway(e.Name())
		at, err := lastWritten(dir)
		if err != nil {
			return nil, err
		}
		if !at.IsZero() && !at.Before(since) {
			out = append(out, oldGateway{e.Name(), data, order.Latest(dir), at})
		}
	}
	return out, err
}

// lastWritten returns when a file in a folder was last written; zero if there is no file.
func lastWritten(dir string) (last time.Time, err error) {
	err = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		info, err := d.Info()
		if err == nil && info.ModTime().After(last) {
			last = info.ModTime()
		}
		return err
	})
	return last, err
}

// withInner returns a folder and those of its subfolders that have folders of gateways. A data
// folder is one level down if it was moved to the name of an existing folder.
func withInner(dir string) []string {
	out := []string{dir}
	entries, _ := os.ReadDir(dir) // gatewaysIn reports the error if it cannot be read
	for _, e := range entries {
		inner := filepath.Join(dir, e.Name())
		if _, err := os.Stat(config.LayoutOf(inner).Gateway("")); err == nil && e.IsDir() {
			out = append(out, inner)
		}
	}
	return out
}

// earlier returns the folders that may be old copies of a data folder: those next to it whose
// names begin with its name, and their subfolders.
func earlier(data string) (out []string) {
	data = filepath.Clean(data)
	if abs, err := filepath.Abs(data); err == nil && filepath.Base(data) != filepath.Base(abs) {
		data = abs // "." has no name
	}
	beside, _ := os.ReadDir(filepath.Dir(data)) // if it cannot be read, there are none
	for _, e := range beside {
		if name := e.Name(); e.IsDir() && name != filepath.Base(data) && strings.HasPrefix(name, filepath.Base(data)) {
			out = append(out, withInner(filepath.Join(filepath.Dir(data), name))...)
		}
	}
	return out
}

// newestGateways finds the folder with the newest orders of each gateway: in the old data folder
// named, or else in all earlier data folders of the same installation as the backup. Unless named
// is set, it skips folders that were not written to since the backup.
func newestGateways(data, named string, m *backupInfo) (old oldGateways, err error) {
	since, dirs := m.TakenAt, []string(nil)
	if named != "" {
		since, dirs = time.Time{}, withInner(filepath.Clean(named))
	} else {
		dirs = earlier(data)
	}
	newest, found := map[string]oldGateway{}, []string(nil)
	for _, dir := range dirs {
		gateways, err := gatewaysIn(dir, since)
		if err != nil {
			return old, fmt.Errorf("cannot read the gateway data in the old data folder: %w", err)
		}
		if len(gateways) == 0 {
			continue
		}
		if named == "" && m.foreign(dir) {
			old.others = append(old.others, dir)
			continue
		}
		found = append(found, dir)
		for _, g := range gateways {
			if best, ok := newest[g.name]; !ok || g.newer(&best) {
				newest[g.name] = g
			}
		}
	}
	if named != "" && len(found) == 0 {
		return old, term.Usagef("Set --gateways to the old data folder, which has a subfolder named gateway.", "The --gateways folder %s contains no gateway data.", named)
	}
	for _, g := range newest {
		old.taken = append(old.taken, g)
	}
	slices.SortFunc(old.taken, func(a, b oldGateway) int { return strings.Compare(a.name, b.name) })
	for _, dir := range found {
		if !slices.ContainsFunc(old.taken, func(g oldGateway) bool { return g.data == dir }) {
			old.passed = append(old.passed, dir)
		} else if err := stopped(dir); err != nil {
			return old, err
		}
	}
	return old, nil
}

// foreign reports whether a data folder belongs to another installation than the backup, which
// shows in other first keys. A folder without keys is not considered foreign.
func (m *backupInfo) foreign(data string) (other bool) {
	for name, key := range m.keys {
		if own, err := os.ReadFile(filepath.Join(data, name)); err == nil {
			if bytes.Equal(own, key) {
				return false
			}
			other = true
		}
	}
	return other
}

// take copies the gateway folders into a data folder. Each replaces an existing folder as a whole,
// unless the existing one has newer orders.
func (o *oldGateways) take(data string) error {
	kept := o.taken[:0]
	for _, g := range o.taken {
		from, to := config.LayoutOf(g.data).Gateway(g.name), config.LayoutOf(data).Gateway(g.name)
		if order.Latest(to).After(g.issued) {
			continue
		}
		kept = append(kept, g)
		if err := os.RemoveAll(to); err != nil {
			return err
		}
		err := filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
			if err != nil || !d.Type().IsRegular() {
				return err
			}
			rel, err := filepath.Rel(from, path)
			if err != nil {
				return err
			}
			f, err := os.Open(path)
			if err != nil {
				return err
			}
			defer f.Close()
			info, err := f.Stat()
			if err != nil {
				return err
			}
			return unpackFile(filepath.Join(to, rel), info.Mode().Perm(), f)
		})
		if err != nil {
			return fmt.Errorf("cannot copy the data of gateway %s from %s: %w", g.name, g.data, err)
		}
	}
	o.taken = kept
	return nil
}

// movedSuffix is appended to the name of a data folder that is moved away before a restore.
const movedSuffix = ".old"

// movedAside returns an unused name next to a data folder, to move it to.
func movedAside(data string) string {
	name := filepath.Clean(data) + movedSuffix
	for n := 2; ; n++ {
		if _, err := os.Lstat(name); err != nil {
			return name
		}
		name = fmt.Sprintf("%s%s-%d", filepath.Clean(data), movedSuffix, n)
	}
}

// stopped returns an error if a control plane is using the data folder.
func stopped(data string) error {
	if err := ledger.Free(config.LayoutOf(data).Ledger()); errors.Is(err, ledger.ErrInUse) {
		return fmt.Errorf("the data folder %s is in use; stop Andon before you restore a backup", data)
	}
	return nil
}
