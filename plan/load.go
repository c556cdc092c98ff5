package plan

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"andon/playbook"
)

// Limits of a plan's folder.
const (
	MaxFiles     = 200       // YAML files
	MaxFileBytes = 256 << 10 // bytes of one file
	MaxBytes     = 4 << 20   // bytes of all files together
	maxLooked    = 10_000    // files and folders of any kind
	maxFolders   = 8         // nesting of folders
)

// Load reads a plan from all files of fsys whose names end in .yaml or .yml, in folders up to 8
// levels deep. It ignores names that begin with a dot, and other files. Each file has one map
// with any of the top-level sections. Lists of the same section are joined, in byte order of
// the files' names; a value that is not a list can be in only one file. Anchors and aliases
// work within a file. Merges (<<), tags, directives and second documents are refused.
//
// Symbolic links are refused wherever they lead, so that the folder has everything that was
// reviewed. A plan is loaded completely or not at all. The error is [Faults] with everything
// that was found, unless the folder itself could not be read.
func Load(fsys fs.FS) (*Plan, error) {
	fs := &faults{}
	sources, _, err := read(fsys, fs)
	if err != nil {
		return nil, fmt.Errorf("cannot read the plan: %w", err)
	}
	missing := len(fs.list) > 0
	p := &Plan{files: filesDigest(sources)}
	var lost bool
	if p.places, lost = readSources(p, sources, fs); lost || missing {
		return nil, fs.err()
	}
	// Validate the rest even if single values could not be read.
	unread := map[string]bool{}
	for _, f := range fs.list {
		unread[f.Path] = true
	}
	if err := p.Validate(); err != nil {
		for _, f := range err.(Faults) {
			if !unread[f.Path] {
				fs.add(f)
			}
		}
	}
	if err := fs.err(); err != nil {
		return nil, err
	}
	return p, nil
}

// LoadPlaybook reads one playbook from its own file, in YAML or JSON, in the same form as in a
// plan. name is the file's name for errors, which are [Faults] with positions.
func LoadPlaybook(name string, data []byte) (*playbook.Playbook, error) {
	fs, p := &faults{}, &playbook.Playbook{}
	if places, _ := readSources(p, []source{{name, data}}, fs); len(places) == 0 && len(fs.list) == 0 {
		fs.add(Fault{Position: Position{File: name}, Detail: "the file is empty, but a playbook needs a name and steps"})
	}
	if err := fs.err(); err != nil {
		return nil, err
	}
	return p, nil
}

// UnreadFiles returns the files in a plan's folder that Load ignores although they may be meant as a part of the
// plan, such as more.yaml.txt. It leaves out hidden files, the schema, and documents such as README.md.
func UnreadFiles(fsys fs.FS) []string {
	_, unread, _ := read(fsys, &faults{}) // Load reports the error.
	return unread
}

// isDocument reports whether a file's name shows that it is not a part of a plan.
func isDocument(name string) bool {
	base, extension := path.Base(name), strings.ToLower(path.Ext(name))
	if strings.Contains(strings.ToLower(base), ".yaml") || strings.Contains(strings.ToLower(base), ".yml") {
		return false
	}
	return base == SchemaFile || slices.Contains([]string{"README", "LICENSE", "CODEOWNERS", "Makefile"}, strings.TrimSuffix(base, extension)) ||
		slices.Contains([]string{".md", ".pdf", ".png", ".svg", ".sarif"}, extension)
}

// read returns the files in the order of their names, and the names of those that it ignores.
func read(fsys fs.FS, faults *faults) (sources []source, unread []string, err error) {
	looked, total := 0, 0
	bad := func(name, format string, args ...any) {
		faults.add(Fault{Position: Position{File: name}, Detail: fmt.Sprintf(format, args...)})
	}
	err = fs.WalkDir(fsys, ".", func(name string, e fs.DirEntry, err error) error {
		looked++
		switch isYAML := slices.Contains([]string{".yaml", ".yml"}, strings.ToLower(path.Ext(name))); {
		case err != nil:
			return err
		case looked > maxLooked:
			bad("", "the folder has more than %d files and folders; use a folder that contains only the plan", maxLooked)
			return fs.SkipAll
		case name == ".":
		case strings.HasPrefix(path.Base(name), "."):
			if e.IsDir() {
				return fs.SkipDir
			}
		case e.IsDir():
			if strings.Count(name, "/") >= maxFolders {
				bad(name, "the plan's folders are nested more than %d levels deep; move the files to a higher level", maxFolders)
				return fs.SkipDir
			}
		case e.Type()&fs.ModeSymlink != 0:
			bad(name, "this file is a symbolic link, which plans do not allow; copy the file itself into the plan's folder")
		case !isYAML:
			if !isDocument(name) {
				unread = append(unread, name)
			}
		case !e.Type().IsRegular():
			bad(name, "this is not a regular file; remove it from the plan's folder")
		case len(sources) == MaxFiles:
			bad(name, "the plan has more than %d files; merge some of them", MaxFiles)
			return fs.SkipAll
		default:
			data, why, err := readFile(fsys, name)
			if err != nil {
				return err
			}
			if why != "" {
				bad(name, "%s", why)
				return nil
			}
			if total += len(data); total > MaxBytes {
				bad(name, "the plan's files have more than %d bytes in total; shorten the plan", MaxBytes)
				return fs.SkipAll
			}
			sources = append(sources, source{name, data})
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	if len(sources) == 0 && len(faults.list) == 0 {
		return nil, unread, errors.New("the folder has no file that ends in .yaml or .yml")
	}
	slices.SortFunc(sources, func(a, b source) int { return strings.Compare(a.name, b.name) })
	return sources, unread, nil
}

// readFile reads a file and checks that it is still the regular file that the folder listed.
func readFile(fsys fs.FS, name string) (data []byte, why string, err error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, "", err
	}
	if !info.Mode().IsRegular() {
		return nil, "this is not a regular file; remove it from the plan's folder", nil
	}
	data, err = io.ReadAll(io.LimitReader(f, MaxFileBytes+1))
	if err != nil {
		return nil, "", err
	}
	if len(data) > MaxFileBytes {
		return nil, fmt.Sprintf("the file has more than %d bytes; split it into several files", MaxFileBytes), nil
	}
	return data, "", nil
}
