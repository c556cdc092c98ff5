package shell

import (
	"path"
	"slices"
	"strings"
)

// The reader cannot know which files exist, so the output of find and ls is a glob on each line.
const (
	// WholeTree ends a path that stands for every file below a folder, at any depth.
	WholeTree = "/**"
	// someEntries stands for the entries of a folder that a condition has selected.
	someEntries = "?*"
)

var (
	findActions = NewNames("-exec -execdir -ok -okdir")
	// testPrograms make an action of find a condition for what follows.
	testPrograms = NewNames("grep test [ cmp")
	// findNameTests compare a file's name or path with the next argument.
	findNameTests = NewNames("-name -iname -path -ipath -wholename -regex -iregex")
	// findSettings are the arguments of find that select nothing.
	findSettings = NewNames("-mindepth -depth -xdev -mount -follow -print -print0 -prune -a -and -o -or")
)

// search is what a find command selects.
type search struct {
	roots       []string
	names       []string // the patterns of which a path must match one
	isSelective bool     // it has a condition that does more than exclude some names
	isShallow   bool     // it has -maxdepth
	hasNoTrees  bool     // it finds only files, links or empty folders
}

// ListFindRoots returns the folders that find searches, and whether it selects only some of their files.
// Conditions that only exclude names leave nearly everything selected, so they do not count.
func ListFindRoots(args []string) (roots []string, isSelective bool) {
	s := parseSearch(args)
	action := slices.IndexFunc(args, func(arg string) bool { return findActions[arg] })
	hasTest := action >= 0 && action+1 < len(args) && testPrograms[args[action+1]]
	return s.roots, s.isSelective || hasTest
}

// parseSearch reads the arguments of find up to its first action.
func parseSearch(args []string) (s search) {
	for len(args) > 0 && (args[0] == "-H" || args[0] == "-L" || args[0] == "-P") {
		args = args[1:]
	}
	for len(args) > 0 && !strings.HasPrefix(args[0], "-") && args[0] != "(" && args[0] != "!" {
		s.roots = append(s.roots, args[0])
		args = args[1:]
	}
	if s.roots == nil {
		s.roots = []string{"."}
	}
	isNegated := false
	negatedGroups := 0 // the open parentheses since the negation
	for i, arg := range args {
		next := ""
		if i+1 < len(args) {
			next = args[i+1]
		}
		switch {
		case arg == "-delete" || findActions[arg]:
			return s
		case arg == "!" || arg == "-not":
			isNegated = !isNegated
			continue
		case arg == "(" && isNegated:
			negatedGroups++
		case arg == ")" && negatedGroups > 0:
			negatedGroups--
		case arg == "-prune" && (next == "-o" || next == "-or"): // The conditions so far have named what to skip.
			s = search{roots: s.roots, isShallow: s.isShallow}
		default:
			s.addCondition(arg, next, isNegated)
		}
		isNegated = negatedGroups > 0
	}
	return s
}

// addCondition reads one argument of find, whose value may be the next argument.
func (s *search) addCondition(arg, value string, isNegated bool) {
	switch {
	case !strings.HasPrefix(arg, "-") || findSettings[arg]:
	case arg == "-maxdepth":
		s.isShallow = true
	case findNameTests[arg]:
		if !isNegated && value != "*" {
			s.isSelective = true
			s.names = append(s.names, value)
		}
	case arg == "-type":
		s.isSelective = s.isSelective || !isNegated && value != "f" && value != "d"
		s.hasNoTrees = s.hasNoTrees || !isNegated && value != "d"
	default:
		s.isSelective = true
		s.hasNoTrees = s.hasNoTrees || !isNegated && arg == "-empty"
	}
}

// listFoundPaths returns globs for the paths that a search finds.
func (r *reader) listFoundPaths(s search) (paths []string) {
	var endings []string
	switch {
	case !s.isSelective && s.isShallow:
		endings = []string{"/*"}
	case !s.isSelective:
		endings = []string{WholeTree}
	case s.hasNoTrees:
		return []string{Unknown}
	case s.names == nil:
		endings = []string{"/" + someEntries}
	}
	for _, name := range s.names {
		endings = append(endings, "/"+someEntries+"/"+name)
	}
	for _, root := range s.roots {
		if strings.HasSuffix(root, "}") { // Unlike "$DIR"/*, find "$DIR" does not reach the root if the variable is empty.
			root += "/."
		}
		for _, ending := range endings {
			if !r.spend(len(root) + len(ending)) {
				return nil
			}
			paths = append(paths, root+ending)
		}
	}
	return paths
}

// runFind reads the commands that find runs, and returns its output.
func (r *reader) runFind(args []string, source string) stream {
	s := parseSearch(args)
	output := stream{text: joinLines(r.listFoundPaths(s)), source: source}
	for !r.isExhausted {
		start := slices.IndexFunc(args, func(arg string) bool { return findActions[arg] })
		if start < 0 {
			break
		}
		args = args[start+1:]
		end := slices.IndexFunc(args, func(arg string) bool { return arg == ";" || arg == "+" })
		if end < 0 {
			end = len(args)
		}
		for _, found := range r.listFoundPaths(s) {
			r.run(r.replaceInWords(args[:end], "{}", found), stream{}, source)
		}
		s.isSelective = s.isSelective || end > 0 && testPrograms[args[0]]
		args = args[end:]
		output.text = ""
	}
	return output
}

// listValueOptions are the options of ls that take a value.
var listValueOptions = NewNames("-I --ignore --hide")

// predictListing returns the output of ls.
func predictListing(args []string) string {
	operands := skipOptions(args, listValueOptions)
	if len(operands) == 0 {
		return "*\n"
	}
	printsOperands := hasLetter(args, 'd')
	var lines []string
	for _, operand := range operands {
		switch {
		case printsOperands || strings.Contains(operand, "*"):
			lines = append(lines, operand)
		case path.Clean(operand) == ".":
			lines = append(lines, "*")
		default: // The names come without their folder.
			lines = append(lines, someEntries)
		}
	}
	return joinLines(lines)
}

// predictPaths returns the output of realpath or dirname, or "" if it depends on something unknown.
func (r *reader) predictPaths(program string, args []string) string {
	var lines []string
	for _, name := range skipOptions(args, nil) {
		if strings.Contains(name, "$") || name == "~" && program == "dirname" || !r.spend(len(r.folder)+len(name)) {
			return ""
		}
		if program == "dirname" {
			lines = append(lines, path.Dir(path.Clean(name)))
		} else {
			lines = append(lines, Resolve(r.nameFolder(), name))
		}
	}
	if program == "dirname" && slices.Contains(lines, ".") { // The name may be a placeholder for a longer path.
		return ""
	}
	return joinLines(lines)
}

// selectingFilters are the text filters that may drop most lines.
var selectingFilters = NewNames("grep head tail sed awk")

// filterListing returns what a text filter leaves of a list of paths. It returns any other text as it is.
func (r *reader) filterListing(program string, args []string, text string) string {
	onlyExcludes := program == "grep" && hasLetter(args, 'v')
	if !selectingFilters[program] || onlyExcludes || !strings.Contains(text, "*") {
		return text
	}
	selection := someEntries
	if operands := skipOptions(args, nil); program == "grep" && len(operands) == 1 {
		selection += path.Clean("/" + removeAnchors.Replace(operands[0]))
	}
	lines := splitLines(text)
	for i, line := range lines {
		isPath := IsRooted(line) || line[0] == '.' || !strings.Contains(line, " ")
		if !isPath || !r.spend(len(selection)) {
			return text
		}
		folder, name := path.Split(strings.TrimSuffix(line, "/"))
		if name == "*" || name == "**" || name == ".*" {
			lines[i] = folder + selection
		}
	}
	return joinLines(lines)
}

// removeAnchors turns a simple regular expression into a file's name that is one word.
var removeAnchors = strings.NewReplacer("^", "", "$", "", `\`, "", " ", "?")

// splitLines returns the lines of a text that are not empty. The \0 of printf ends a line too.
func splitLines(text string) (lines []string) {
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(strings.TrimSpace(line), `\0`)
		if line != "" {
			lines = append(lines, line)
		}
	}
	return lines
}

// joinLines returns the text that has these lines.
func joinLines(lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	return strings.Join(lines, "\n") + "\n"
}
