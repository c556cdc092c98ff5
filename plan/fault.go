package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/yamlfile"
)

// Position is a position in the plan's files. The zero value means that it is unknown, because
// the plan was not read from files.
type Position struct {
	File string `json:"file,omitempty"` // path below the plan's folder, with slashes
	Line int    `json:"line,omitzero"`  // from 1
	Col  int    `json:"col,omitzero"`   // from 1, in characters
}

// IsZero reports whether the position is unknown.
func (p Position) IsZero() bool { return p == Position{} }

// String returns "file:line:column", as far as these are known.
func (p Position) String() string {
	return yamlfile.Position(p).String()
}

// Pos returns the position of the value at a path such as "threats[2].playbooks[0]". If the
// value does not exist, it returns the position of the nearest value around it. Indexes count
// over all files, as in the Plan. For a list or a map it is the position of the field's name.
// It is zero if the plan was not read from files.
func (p *Plan) Pos(path string) Position {
	path = p.respellPath(path)
	for {
		if at, ok := p.places[path]; ok || path == "" {
			return Position(at.Position)
		}
		path = path[:max(strings.LastIndexAny(path, ".["), 0)]
	}
}

// Fault is something that is wrong with a plan.
type Fault struct {
	Position
	Path    string   `json:"path,omitempty"`    // "threats[2].playbooks[0]"; "" if it has none
	Detail  string   `json:"detail"`            // what is wrong, and what to do
	Allowed []string `json:"allowed,omitempty"` // the allowed values, if there is a fixed set
	Near    string   `json:"near,omitempty"`    // the value of Allowed that was probably meant

	meant string // the value in the file, to compute Near only for faults that are kept
}

// Error returns "file:line:column: path: detail; did you mean …? allowed: …".
func (f *Fault) Error() string {
	detail := f.Detail
	if f.Near != "" || len(f.Allowed) > 0 {
		detail = strings.TrimSuffix(detail, ".") // The sentence continues.
	}
	return (&yamlfile.Fault{Position: yamlfile.Position(f.Position), Path: f.Path, Detail: detail, Allowed: f.Allowed, Near: f.Near}).Error()
}

// Faults lists everything that is wrong with a plan, in the order of the files; at most 100. As
// an error it is never empty.
type Faults []Fault

// Error returns one line for each fault.
func (fs Faults) Error() string {
	lines := make([]string, len(fs))
	for i := range fs {
		lines[i] = fs[i].Error()
	}
	return strings.Join(lines, "\n")
}

// faults collects faults.
type faults struct {
	list Faults
	more int // number of faults that were not kept
}

// full reports whether the limit of faults is reached.
func (fs *faults) full() bool { return len(fs.list) == yamlfile.MaxFaults }

func (fs *faults) add(f Fault) {
	if fs.full() {
		fs.more++
		return
	}
	if f.Near == "" && f.meant != "" {
		f.Near = Near(f.meant, f.Allowed)
	}
	fs.list = append(fs.list, f)
}

// err returns nil if there are no faults.
func (fs *faults) err() error {
	if len(fs.list) == 0 {
		return nil
	}
	slices.SortStableFunc(fs.list, func(a, b Fault) int {
		return cmp.Or(strings.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Col, b.Col))
	})
	if fs.more > 0 {
		last := &fs.list[len(fs.list)-1]
		last.Detail += fmt.Sprintf(" (and %d more errors, which are not listed)", fs.more)
		fs.more = 0
	}
	return fs.list
}

// Near returns the name that was probably meant, or "" if none is similar.
func Near(name string, names []string) string {
	return correction.Nearest(name, names)
}
