package config

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/yamlfile"
)

// Options are the sources from which Load reads.
type Options struct {
	File    string                      // "": andon.yaml in the working directory, if it exists
	Lookup  func(string) (string, bool) // the environment; nil: empty
	Environ []string                    // the environment as name=value, to find misspelt names; optional
	Flags   map[string]string           // path → value
	Names   map[string]string           // path → flag name, for sources and errors: "data" → "--data"

	// KeepUnset leaves ${NAME} in a value if that variable is not set, for commands that need only a few settings.
	KeepUnset bool
}

// lookupReference returns the value of ${name} in the file.
func (o *Options) lookupReference(name string) (string, bool) {
	if value, ok := o.Lookup(name); ok || !o.KeepUnset {
		return value, ok
	}
	return "${" + name + "}", true
}

// Load reads the file, then the environment, then the flags. Its error lists everything that is
// wrong. Use CheckServe, CheckControl or CheckGateway to check what the parts to run need.
func Load(o Options) (*Config, error) {
	if o.Lookup == nil {
		o.Lookup = func(string) (string, bool) { return "", false }
	}
	look, read := o.Lookup, map[string]bool{}
	o.Lookup = func(name string) (string, bool) {
		read[name] = true
		return look(name)
	}
	c := Default()
	c.from = o
	name := o.File
	if name == "" {
		if v, ok := o.Lookup("ANDON_CONFIG"); ok {
			name = v
		}
	}
	optional := name == ""
	if optional {
		name = "andon.yaml"
	}
	var errs []error
	var lost bool
	data, err := readFile(name)
	switch {
	case optional && (errors.Is(err, fs.ErrNotExist) || lockedOut()):
	case err != nil:
		return nil, err
	default:
		errs, lost = c.read(name, data, o.lookupReference)
	}
	errs = append(errs, c.overlay(o)...)
	c.trim()
	c.completeActuators()
	c.completeUsageSources()
	if len(errs) > 0 {
		if !lost {
			errs = append(errs, c.further(errs)...)
		}
		return nil, errors.Join(errs...)
	}
	c.stray(o.Environ, read)
	return c, nil
}

// lockedOut reports whether this user may not enter the working directory, as after sudo -u in
// another user's home.
func lockedOut() bool {
	_, err := os.Stat(".")
	return errors.Is(err, fs.ErrPermission)
}

// Again reads the same sources again. variables take precedence over the environment, which does
// not change while a process runs.
func (c *Config) Again(variables map[string]string) (*Config, error) {
	o := c.from
	o.Lookup = func(name string) (string, bool) {
		if v, ok := variables[name]; ok {
			return v, true
		}
		return c.from.Lookup(name)
	}
	return Load(o)
}

// Variable returns the name of the environment variable that sets the value at a path.
func Variable(path string) string {
	return "ANDON_" + strings.ToUpper(strings.ReplaceAll(path, ".", "_"))
}

// further checks the values that could be read if others could not. It leaves out paths with an
// error in known.
func (c *Config) further(known []error) []error {
	reported := map[string]bool{}
	for _, err := range known {
		if f, ok := err.(*yamlfile.Fault); ok {
			reported[f.Path] = true
			// An invalid value is left empty, so the check of its section would report it again, as missing.
			if i := strings.LastIndexByte(f.Path, '.'); i > 0 && f.Cause != nil {
				reported[f.Path[:i]] = true
			}
		}
	}
	k := &checker{c: c, alone: "control"} // the part that requires the least
	k.common()
	return slices.DeleteFunc(k.errs, func(err error) bool { return reported[err.(*yamlfile.Fault).Path] })
}

// overlay applies variables and flags on top of the file, and returns the errors in them.
func (c *Config) overlay(o Options) (errs []error) {
	known := map[string]reflect.Value{}
	put := func(path, source, where, text string) {
		c.sources[path] = source
		if err := set(known[path], text); err != nil {
			errs = append(errs, &yamlfile.Fault{Position: yamlfile.Position{File: where}, Path: path, Detail: err.Error()})
		}
	}
	each(reflect.ValueOf(c).Elem(), "", func(path string, v reflect.Value) {
		known[path] = v
		if text, ok := o.Lookup(Variable(path)); ok && text != "" {
			put(path, "environment "+Variable(path), Variable(path), text)
		}
	})
	paths := slices.Sorted(maps.Keys(known))
	for _, path := range slices.Sorted(maps.Keys(o.Flags)) {
		flag := cmp.Or(o.Names[path], "--set "+path)
		if _, ok := known[path]; !ok {
			errs = append(errs, &yamlfile.Fault{Position: yamlfile.Position{File: flag}, Path: path, Detail: "there is no such setting", Allowed: paths, Near: correction.Nearest(path, paths)})
			continue
		}
		put(path, "flag "+flag, flag, o.Flags[path])
	}
	return errs
}
