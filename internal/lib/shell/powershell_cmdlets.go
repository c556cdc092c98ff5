package shell

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// invocation is one command of a PowerShell pipeline.
type invocation struct {
	path     string     // the command as it was written
	name     string     // the result of nameCmdlet
	args     [][]string // each argument can be a list
	input    []string
	upstream string // the source of the pipeline before the command
	source   string // the source of the pipeline up to the command's end
}

// cmdletAliases has the cmdlets that short names stand for.
var cmdletAliases = map[string]string{
	"rm": "remove-item", "ri": "remove-item", "rd": "remove-item", "rmdir": "remove-item", "del": "remove-item", "erase": "remove-item",
	"ls": "get-childitem", "dir": "get-childitem", "gci": "get-childitem", "gi": "get-item", "rvpa": "resolve-path", "ni": "new-item",
	"cd": "set-location", "chdir": "set-location", "sl": "set-location", "pushd": "push-location", "popd": "pop-location", "gl": "get-location",
	"%": "foreach-object", "foreach": "foreach-object", "?": "where-object", "where": "where-object", "select": "select-object", "sort": "sort-object",
	"echo": "write-output", "write": "write-output", "cat": "get-content", "gc": "get-content", "type": "get-content", "ac": "add-content",
	"sls": "select-string", "iex": "invoke-expression", "icm": "invoke-command", "start": "start-process", "saps": "start-process",
}

// nameCmdlet is NameProgram for PowerShell. It replaces an alias with its cmdlet.
func nameCmdlet(word string) string {
	return cmp.Or(cmdletAliases[strings.ToLower(word)], NameProgram(word))
}

// The parameters that matter here. An abbreviation stands for the first one that starts with it.
var (
	switchParameters = strings.Fields("recurse force file directory whatif verbose append")
	valueParameters  = strings.Fields(`path literalpath lp filepath childpath filter include exclude value inputobject command argumentlist args
		workingdirectory erroraction ea errorvariable ev warningaction credential depth attributes encoding itemtype type name
		first last skip windowstyle redirectstandardoutput redirectstandarderror computername session hostname`)
	knownParameters = slices.Concat(switchParameters, valueParameters)
)

// parameters are the arguments of a cmdlet.
type parameters struct {
	named      map[string][]string // by the full name in lower case; a switch has no values
	positional [][]string
}

// bind assigns the arguments to parameters. An unknown parameter counts as a switch.
func (call *invocation) bind() *parameters {
	bound := &parameters{named: map[string][]string{}}
	for i := 0; i < len(call.args); i++ {
		arg := call.args[i]
		if len(arg) != 1 || len(arg[0]) < 2 || arg[0][0] != '-' || strings.Contains(arg[0], " ") {
			bound.positional = append(bound.positional, arg)
			continue
		}
		name, attached, _ := strings.Cut(arg[0][1:], ":")
		name = completeParameter(strings.ToLower(name))
		switch {
		case attached == "$false":
		case attached != "":
			bound.named[name] = []string{attached}
		case slices.Contains(valueParameters, name) && i+1 < len(call.args):
			i++
			bound.named[name] = append(bound.named[name], call.args[i]...)
		default:
			bound.named[name] = nil
		}
	}
	return bound
}

// completeParameter returns the full name of a parameter. It also knows the options of rm, which is no alias on Linux and macOS.
func completeParameter(name string) string {
	if name == "-recursive" || name != "dir" && strings.Contains(name, "r") && strings.Trim(name, "dfirvx") == "" {
		return "recurse"
	}
	for _, known := range knownParameters {
		if name != "" && name != "i" && strings.HasPrefix(known, name) {
			return known
		}
	}
	return name
}

// has reports whether one of the parameters is given.
func (bound *parameters) has(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		_, isGiven := bound.named[name]
		return isGiven
	})
}

// takeValues returns the value of the first given parameter of these, or else consumes the next positional argument.
func (bound *parameters) takeValues(names ...string) []string {
	for _, name := range names {
		if bound.has(name) {
			return bound.named[name]
		}
	}
	if len(bound.positional) == 0 {
		return nil
	}
	value := bound.positional[0]
	bound.positional = bound.positional[1:]
	return value
}

// takePaths returns the paths that a cmdlet works on, with forward slashes. Without such an argument, it uses fallback.
func (bound *parameters) takePaths(fallback ...string) (paths []string) {
	given := bound.takeValues("path", "literalpath", "lp", "filepath")
	if given == nil {
		given = fallback
	}
	for _, name := range given {
		paths = append(paths, useSlashes(name))
	}
	return paths
}

// isDryRun reports whether -WhatIf is certainly on.
func (bound *parameters) isDryRun() bool {
	value := bound.named["whatif"]
	return bound.has("whatif") && (value == nil || value[0] == "$true")
}

// invoke follows a command, and returns its output.
func (r *reader) invoke(call *invocation) []string {
	bound := call.bind()
	if !r.spend(64+16*len(call.args)) || isCmdlet(call.name) && bound.isDryRun() {
		return nil
	}
	switch call.name {
	case "remove-item":
		r.removeItems(call, bound)
	case "set-location", "push-location":
		if len(call.args) > 1 && slices.Equal(call.args[0], []string{"/d"}) { // This is the form of cmd.exe.
			bound.takeValues()
		}
		r.changeFolder(bound.takePaths("."))
	case "pop-location":
		r.changeFolder([]string{"-"})
	case "set-strictmode":
		r.rejectsUnset = !bound.has("off")
	case "set-content", "add-content", "out-file":
		to := redirection{path: strings.Join(bound.takePaths(), " "), appends: call.name == "add-content" || bound.has("append")}
		r.writeValues(to, slices.Concat(call.input, bound.takeValues("value", "inputobject")), call.source)
	case "invoke-expression":
		return r.readPowerShell(strings.Join(slices.Concat(call.input, bound.takeValues("command")), "\n"))
	case "start-process":
		program := strings.Join(bound.takePaths(), " ")
		args := splitWindowsWords(strings.Join(bound.takeValues("argumentlist", "args"), " "))
		folder := r.folder
		r.changeFolder([]string{useSlashes(strings.Join(bound.named["workingdirectory"], " "))})
		r.runFromWindows(append([]string{program}, args...), stream{}, call.source)
		r.folder = folder
	default:
		return r.predictValues(call, bound)
	}
	return nil
}

// passiveVerbs start the names of cmdlets that treat their arguments as data.
var passiveVerbs = NewNames("get select write out test read measure compare group convertfrom import export copy move rename")

// predictValues returns the output of a cmdlet that changes nothing of interest. It runs any other command as a program.
func (r *reader) predictValues(call *invocation, bound *parameters) []string {
	switch call.name {
	case "get-childitem":
		return r.listChildren(call, bound)
	case "get-item", "resolve-path", "convert-path":
		return bound.takePaths(call.input...)
	case "get-location":
		return []string{r.nameFolder()}
	case "join-path":
		parents := bound.takePaths(call.input...)
		child := bound.takeValues("childpath")
		child = slices.Concat(child, slices.Concat(bound.positional...))
		return r.joinPaths(parents, []string{strings.Join(child, "/")})
	case "split-path":
		paths := bound.takePaths(call.input...)
		if len(bound.named) == 0 || bound.has("parent") {
			return listParents(paths)
		}
		return []string{Unknown}
	case "get-content":
		text := r.readFile(strings.Join(bound.takePaths(), " "))
		return strings.Split(cmp.Or(strings.TrimSpace(text), Unknown), "\n")
	case "write-output", "foreach-object":
		return slices.Concat(call.args...)
	case "sort-object", "out-string", "convertto-json":
		return call.input
	case "where-object", "select-object":
		if call.name == "where-object" || bound.has("first", "last", "skip") {
			return narrowListing(call.input)
		}
		return call.input
	}
	verb, _, _ := strings.Cut(call.name, "-")
	if isCmdlet(call.path) && passiveVerbs[verb] || call.name == "select-string" || call.name == "new-item" || call.name == "set-clipboard" {
		return []string{Unknown}
	}
	input := stream{text: strings.Join(call.input, "\n")}
	if input.text == Unknown {
		input = stream{source: call.upstream}
	}
	output := r.runFromWindows(append([]string{call.path}, slices.Concat(call.args...)...), input, call.source)
	return strings.Split(cmp.Or(strings.TrimSpace(output.text), Unknown), "\n")
}

// allLevels ends the path that stands for all files below a folder, however deep.
const allLevels = "**"

// listChildren returns patterns for what Get-ChildItem lists.
func (r *reader) listChildren(call *invocation, bound *parameters) (children []string) {
	folders := bound.takePaths(call.input...)
	if folders == nil {
		folders = []string{"."}
	}
	names := bound.takeValues("filter", "include")
	switch {
	case isNarrowFilter(names):
	case bound.has("exclude"):
		names = []string{someEntries}
	case bound.has("recurse"):
		names = []string{allLevels}
	default:
		names = []string{"*"}
	}
	for _, folder := range folders {
		if last := path.Base(folder); last != "*" && strings.Contains(last, "*") {
			children = append(children, folder)
		} else {
			children = append(children, r.joinPaths([]string{folder}, names)...)
		}
	}
	return children
}

// isNarrowFilter reports whether the patterns of -Filter or -Include leave some files out.
func isNarrowFilter(patterns []string) bool {
	return patterns != nil && !slices.Contains(patterns, "*") && !slices.Contains(patterns, "*.*")
}

// narrowListing returns what is left of a folder's listing after a condition has selected some of its files.
func narrowListing(paths []string) (selected []string) {
	for _, name := range paths {
		if folder, last := path.Split(name); last == "*" || last == allLevels {
			name = folder + someEntries
		}
		selected = append(selected, name)
	}
	return selected
}

// listParents returns the folder that contains each path.
func listParents(paths []string) (parents []string) {
	for _, name := range paths {
		if strings.HasPrefix(name, "$") && !strings.Contains(name, "/") {
			parents = append(parents, Unknown)
		} else {
			parents = append(parents, name+"/..")
		}
	}
	return parents
}

// joinPaths returns the path of each name in each folder.
func (r *reader) joinPaths(folders, names []string) (paths []string) {
	for _, folder := range folders {
		for _, name := range names {
			if !r.spend(len(folder) + len(name) + 8) {
				return nil
			}
			paths = append(paths, folder+"/"+name)
		}
	}
	return paths
}

// removeItems follows Remove-Item.
func (r *reader) removeItems(call *invocation, bound *parameters) {
	args := slices.Concat(call.args...)
	if cmdRemovers[strings.ToLower(call.path)] && slices.ContainsFunc(args, isRemoverSwitch) {
		r.removeWithCmd(args, call.source)
		return
	}
	if isNarrowFilter(bound.named["filter"]) || isNarrowFilter(bound.named["include"]) {
		return
	}
	paths := bound.takePaths(call.input...)
	paths = append(paths, slices.Concat(bound.positional...)...)
	if !bound.has("recurse") {
		paths = slices.DeleteFunc(paths, func(name string) bool { return path.Base(name) != allLevels })
	}
	r.removeFolders(paths, call.source)
}
