package setup

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/yamlfile"
)

const (
	maxImportBytes  = 1 << 20 // of a file and all that it includes
	maxImportModels = 2000
)

// variableReference matches LiteLLM's os.environ/NAME, and the ${NAME} of files that are filled in before LiteLLM starts.
var variableReference = regexp.MustCompile(`^(?:os\.environ/([A-Za-z_]\w*)|\$\{([A-Za-z_]\w*)\})$`)

// source is a LiteLLM configuration with its includes and its environment.
type source struct {
	root   *yamlfile.Node
	lookup func(string) (string, bool)
	dotEnv string                  // the .env file beside the configuration, in which only names are looked for
	read   map[*yamlfile.Node]bool // what the import has converted or reported
}

// value is a text of the configuration after variables are resolved.
type value struct {
	text     string // empty if the variable is not set
	variable string // the variable of the process from which the text comes, if any
}

func (v value) isGiven() bool { return v != value{} }

// textOrVariable returns the text, or the name of the variable if that is not set.
func (v value) textOrVariable() string { return cmp.Or(v.text, v.variable) }

// readSource reads a configuration. As in LiteLLM, an included file extends lists and replaces other sections.
func readSource(file string, lookup func(string) (string, bool)) (*source, error) {
	s := &source{root: &yamlfile.Node{}, lookup: lookup, read: map[*yamlfile.Node]bool{}}
	files, remaining := []string{filepath.Clean(file)}, maxImportBytes
	for i := 0; i < len(files); i++ {
		data, err := readAtMost(files[i], remaining+1)
		if err != nil {
			return nil, err
		}
		if remaining -= len(data); remaining < 0 {
			return nil, fmt.Errorf("%s is too large: a configuration and its includes can have at most 1 MiB", files[i])
		}
		tree, err := yamlfile.ReadTree(files[i], data, maxImportBytes)
		if err != nil {
			return nil, err
		}
		for _, section := range tree.Children() {
			switch earlier := s.root.Get(section.Key); {
			case section.Key == "include" && section.Items == nil && !isEmpty(section):
				return nil, fmt.Errorf("%s: include must be a list of files", section.Position)
			case section.Key == "include":
				files = appendIncludes(files, files[i], section)
			case earlier == nil:
				s.root.Fields = append(s.root.Fields, section)
			case section.Items != nil:
				earlier.Items = append(earlier.Items, section.Items...)
			case earlier.Items == nil:
				*earlier = *section
			}
		}
	}
	dotEnv, _ := readAtMost(filepath.Join(filepath.Dir(file), ".env"), maxImportBytes) // Most folders have none.
	s.dotEnv = string(dotEnv)
	return s, nil
}

// appendIncludes adds the files that are not listed yet. LiteLLM looks beside the including file, then beside the first.
func appendIncludes(files []string, including string, include *yamlfile.Node) []string {
	for _, item := range include.Items {
		name := filepath.Clean(item.Scalar)
		if !filepath.IsAbs(name) {
			name = filepath.Join(filepath.Dir(including), item.Scalar)
			if _, err := os.Stat(name); err != nil {
				name = filepath.Join(filepath.Dir(files[0]), item.Scalar)
			}
		}
		files = slicesx.AppendUnique(files, name)
	}
	return files
}

func readAtMost(file string, limit int) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, int64(limit)))
}

func isEmpty(n *yamlfile.Node) bool { return n == nil || n.Scalar == "" && len(n.Children()) == 0 }

// resolve returns the value of a node, and marks the node as read.
func (s *source) resolve(n *yamlfile.Node) value {
	if n == nil {
		return value{}
	}
	s.read[n] = true
	text := strings.TrimSpace(n.Scalar)
	match := variableReference.FindStringSubmatch(text)
	if match == nil {
		return value{text: text}
	}
	name := match[1] + match[2]
	if defined := s.root.Get("environment_variables", name); defined != nil { // It overrides the process's variable.
		s.read[defined] = true
		if match = variableReference.FindStringSubmatch(defined.Scalar); match == nil {
			return value{text: strings.TrimSpace(defined.Scalar)}
		}
		name = match[1] + match[2]
	}
	text, _ = s.lookup(name)
	return value{text: strings.TrimSpace(text), variable: name}
}

// firstVariable returns the first of the variables that is set or that the configuration defines.
func (s *source) firstVariable(names ...string) value {
	for _, name := range names {
		v := s.resolve(&yamlfile.Node{Scalar: "os.environ/" + name})
		if v.text != "" || s.root.Get("environment_variables", name) != nil {
			return v
		}
	}
	return value{}
}

// isInDotEnv reports whether the .env file sets a variable.
func (s *source) isInDotEnv(name string) bool {
	return s.dotEnv != "" && regexp.MustCompile(`(?m)^\s*(export\s+)?`+name+`[ \t]*=[ \t]*["']?[^\s"'#]`).MatchString(s.dotEnv)
}
