// Package yamlfile reads YAML files that people write, strictly.
//
// What this package promises: a [Reader] reports everything that is wrong in one run, each
// fault with its place, with the values that are allowed, and with the name that was
// probably meant. Nothing is skipped silently: neither an unknown field nor a value given
// twice. Whatever a file holds, reading it takes little time and memory.
package yamlfile

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"andon/internal/lib/words"
)

// Position is a place in a file. Without a line it is the file, or whatever else File names.
type Position struct {
	File string
	Line int // from 1
	Col  int // from 1, in characters
}

// String is "file:line:column", or as much of it as is known.
func (p Position) String() string {
	if p.Line == 0 {
		return p.File
	}
	if p.Col == 0 {
		return fmt.Sprintf("%s:%d", p.File, p.Line)
	}
	return fmt.Sprintf("%s:%d:%d", p.File, p.Line, p.Col)
}

// Place says where a value was written.
type Place struct {
	Position          // of a single value, the value; of a list, a map or a struct, its name
	Value    Position // where the value itself begins
	Literal  bool     // the value is a block after "|": its lines are the next ones of the file
}

// Fault is one thing that is wrong with a file.
type Fault struct {
	Position
	Path    string   // "gateway.models[1].fallback"; "" for what has none
	Detail  string   // what is wrong, and what to do
	Allowed []string // what may stand there, if that is a closed set
	Near    string   // the one of Allowed that was probably meant
	Unknown bool     // Path ends with a field that does not exist
	Cause   error    // behind Detail, if the caller of the Reader keeps it
}

// Unwrap returns the cause, or nil.
func (f *Fault) Unwrap() error { return f.Cause }

// Error is "file:line:column: path: detail; did you mean …? Allowed: …".
func (f *Fault) Error() string {
	const most = 20 // names that a message lists
	var b strings.Builder
	for _, s := range []string{f.Position.String(), f.Path} {
		if s != "" {
			b.WriteString(s + ": ")
		}
	}
	b.WriteString(f.Detail)
	sep := "; allowed: "
	if f.Near != "" {
		b.WriteString("; did you mean " + strconv.Quote(f.Near) + "?")
		sep = " Allowed: "
	}
	if len(f.Allowed) > 0 {
		b.WriteString(sep + words.Few(f.Allowed, most))
	}
	return b.String()
}

// MaxFaults is how many faults a Reader keeps.
const MaxFaults = 100

// Reader reads files into one struct. The lists of several files are put together; anything
// else may stand in one file only.
type Reader struct {
	Tag      string // the struct tag that names fields: "json" or "yaml"
	MaxWords int    // the most words and signs of a file

	// Single, if set, reads each single value from the text that was written, whatever YAML
	// takes it for: 007 stays 007. A value that was left empty is "", or an empty list or
	// struct. Without Single, a number where a text is expected is a fault, and so is an
	// empty value.
	Single func(path, written string, into reflect.Value) error

	// Done, if set, is called for each struct that was read, with a pointer to it.
	Done func(path string, v any)

	Places map[string]Place // where each value was written, by its path
	Faults []Fault          // what is wrong, in the order in which it was found
	More   int              // faults that were not kept
	Lost   bool             // more than single values could not be read, so further checks would mislead

	values int // read so far, in all files
}

// Read reads one file into the struct that into points to. name is what faults call it.
func (r *Reader) Read(name string, data []byte, into any) {
	if r.Places == nil {
		r.Places = map[string]Place{}
	}
	r.readFile(name, data, func(d *decoder, body ast.Node) { d.fields(body, reflect.ValueOf(into).Elem(), "", 0) })
}

// readFile parses a file, and passes its body to readBody unless the file is empty or malformed.
func (r *Reader) readFile(name string, data []byte, readBody func(*decoder, ast.Node)) {
	d := &decoder{Reader: r, file: name}
	text, ok := d.text(data)
	if !ok {
		return
	}
	if body := d.parse(string(text)); body != nil {
		d.collect(body)
		readBody(d, body)
	}
}

// Add reports a fault. Beyond MaxFaults, faults are only counted.
func (r *Reader) Add(f Fault) {
	if len(r.Faults) == MaxFaults {
		r.More++
		return
	}
	r.Faults = append(r.Faults, f)
}

// Join adds a name to a path.
func Join(path, name string) string {
	name = words.Clip(name, 64)
	if path == "" {
		return name
	}
	return path + "." + name
}
