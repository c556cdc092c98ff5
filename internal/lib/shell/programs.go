package shell

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

var (
	shells = NewNames("sh bash zsh dash ksh ash fish csh tcsh")
	// textFilters write a text that is similar to the one that they read.
	textFilters = NewNames("sed awk tr grep head tail sort tac uniq envsubst gunzip gzip zcat pv")
)

// run reads one simple command, and returns its output.
func (r *reader) run(words []string, input stream, source string) stream {
	defer r.leave()
	if !r.enter() || len(words) == 0 || !r.spend(len(words)+len(r.folder)) {
		return stream{}
	}
	program := NameProgram(words[0])
	args := words[1:]
	r.callFunction(words[0], args)
	if r.runBuiltin(program, args, input) {
		return stream{}
	}
	if strings.Contains(words[0], "/") && r.readFile(words[0]) != "" {
		return r.runFile(r.readFile(words[0]), args)
	}
	if r.runWindowsProgram(program, args, input, source) {
		return stream{}
	}
	if output, isWrapper := r.unwrap(program, args, input, source); isWrapper {
		return output
	}
	if input.text == "" {
		input.text = r.readNamedFiles(args)
	}
	r.spend(len(input.text) + len(input.source))
	r.found.Commands = append(r.found.Commands, Command{
		Program: program, Path: words[0], Args: args, Folder: r.folder, IsRemote: r.isRemote, IsOtherHost: r.isOtherHost,
		Input: input.text, Upstream: input.source, Source: source, Script: r.script,
	})
	switch {
	case shells[program]:
		return r.runShell(args, input)
	case program == "source" || program == ".":
		return r.readScript(input.text)
	case program == "find":
		return r.runFind(args, source)
	case program == "git":
		r.runGitActions(args)
	}
	return r.predictOutput(program, args, input, source)
}

// runBuiltin reports whether the program only changes the shell's state, or runs text in the same shell.
func (r *reader) runBuiltin(program string, args []string, input stream) bool {
	switch program {
	case "cd":
		r.changeFolder(args)
	case "pushd":
		r.spend(16 * len(r.pushedFolders))
		r.pushedFolders = append(slices.Clip(r.pushedFolders), r.folder)
		r.changeFolder(args)
	case "popd":
		if last := len(r.pushedFolders) - 1; last >= 0 {
			r.folder = r.pushedFolders[last]
			r.pushedFolders = r.pushedFolders[:last]
		}
	case "shift":
		r.shiftParameters(args)
	case "mapfile", "readarray":
		if len(args) > 0 && r.spend(len(input.text)) {
			r.setVariable(args[len(args)-1], cmp.Or(strings.Join(splitLines(input.text), separator), Unknown))
		}
	case "read":
		for _, name := range args {
			r.setVariable(name, Unknown)
		}
	case "unset":
		for _, name := range args {
			delete(r.variables, name)
		}
	case "set":
		r.rejectsUnset = r.rejectsUnset || slices.Contains(args, "nounset") || hasLetter(args, 'u')
	case "trap":
		if len(args) > 0 {
			r.runScript(args[0], nil)
		}
	default:
		return false
	}
	return true
}

func (r *reader) changeFolder(args []string) {
	if !r.spend(len(r.folder)) {
		return
	}
	target := "~"
	if len(args) > 0 {
		target = args[len(args)-1]
	}
	folder := r.previousFolder
	if target != "-" {
		folder = Resolve(r.folder, target)
	}
	r.previousFolder = r.folder
	r.folder = folder
}

// hasLetter reports whether a short option is among the arguments, alone or with others as in -euo.
func hasLetter(args []string, letter byte) bool {
	return slices.ContainsFunc(args, func(arg string) bool {
		return len(arg) > 1 && arg[0] == '-' && arg[1] != '-' && strings.IndexByte(arg, letter) > 0
	})
}

// readNamedFiles returns the files that the arguments name, as far as the text itself has written them.
func (r *reader) readNamedFiles(args []string) string {
	if len(r.files) == 0 {
		return ""
	}
	var text strings.Builder
	for _, arg := range args {
		file := r.readFile(arg[strings.LastIndexAny(arg, "=@")+1:])
		if !r.spend(len(file)) {
			break
		}
		text.WriteString(file)
	}
	return text.String()
}

// runScript reads a text that a new shell runs with these values of $1, $2 and so on.
func (r *reader) runScript(text string, parameters []string) stream {
	parent := r.fork()
	if len(parameters) > 0 {
		r.setParameters(parameters)
	}
	output := r.readScript(text)
	r.state = parent
	return output
}

func (r *reader) runFile(text string, args []string) stream {
	firstLine, _, _ := strings.Cut(text, "\n")
	isShell := func(word string) bool { return shells[NameProgram(word)] }
	if strings.HasPrefix(firstLine, "#!") && !slices.ContainsFunc(strings.Fields(firstLine), isShell) {
		r.spend(len(text))
		r.found.Unparsed = append(r.found.Unparsed, text)
		return stream{}
	}
	return r.runScript(text, args)
}

func (r *reader) runShell(args []string, input stream) stream {
	options := args
	args = skipOptions(args, shellValueOptions)
	options = options[:len(options)-len(args)]
	switch {
	case hasLetter(options, 'n'): // It only checks the syntax.
		return stream{}
	case hasLetter(options, 'c') && len(args) > 0:
		if input.text != "" { // The script's commands get the input, as in echo … | sh -c psql.
			return r.runScript("{ "+args[0]+"\n} <<'END OF INPUT'\n"+input.text+"\nEND OF INPUT\n", args[min(2, len(args)):])
		}
		return r.runScript(args[0], args[min(2, len(args)):])
	case len(args) > 0 && !hasLetter(options, 's'):
		if file := r.readFile(args[0]); file != "" {
			return r.runScript(file, args[1:])
		}
		if args[0] != "/dev/stdin" { // A script is a program like any other.
			return r.run(args, input, strings.Join(args, " "))
		}
	}
	if input.source != "" {
		r.found.Unparsed = append(r.found.Unparsed, input.source)
	}
	return r.runScript(input.text, args)
}

var shellValueOptions = NewNames("-o +o -O -eo -euo -euxo -exo -uo --rcfile --init-file")

func (r *reader) replaceInWords(words []string, placeholder, value string) []string {
	replaced := make([]string, len(words))
	for i, word := range words {
		if !r.spend(len(word) + strings.Count(word, placeholder)*len(value)) {
			return nil
		}
		replaced[i] = strings.ReplaceAll(word, placeholder, value)
	}
	return replaced
}

// runGitActions reads the commands that git runs for each submodule or commit.
func (r *reader) runGitActions(args []string) {
	args = skipOptions(args, gitValueOptions)
	if len(args) == 0 {
		return
	}
	for i, arg := range args[:len(args)-1] {
		switch {
		case args[0] == "submodule" && arg == "foreach", args[0] == "bisect" && arg == "run":
			r.runScript(strings.Join(skipOptions(args[i+1:], nil), " "), nil)
			return
		case args[0] == "rebase" && (arg == "-x" || arg == "--exec"):
			r.runScript(args[i+1], nil)
		}
	}
}

var gitValueOptions = NewNames("-C -c --git-dir --work-tree")

// predictOutput returns what a program writes, as far as its arguments and its input tell.
func (r *reader) predictOutput(program string, args []string, input stream, source string) stream {
	switch {
	case program == "echo":
		words := skipOptions(args, nil)
		text := strings.Join(words, " ") + "\n"
		if hasLetter(args[:len(args)-len(words)], 'e') {
			text = decodeEscapes.Replace(text)
		}
		return stream{text: text}
	case program == "printf":
		return stream{text: formatText(skipOptions(args, nil))}
	case program == "cat" && input != stream{}:
		return input
	case program == "tee":
		for _, name := range skipOptions(args, nil) {
			r.writeFile(name, input.text, source)
		}
		return input
	case program == "pwd", program == "git" && slices.Contains(args, "--show-toplevel"):
		return stream{text: r.nameFolder()}
	case program == "ls":
		return stream{text: predictListing(args), source: source}
	case program == "realpath", program == "dirname", program == "readlink" && hasLetter(args, 'f'):
		return stream{text: r.predictPaths(program, args), source: source}
	case program == "mktemp":
		return stream{text: "/tmp/tmp." + strconv.Itoa(r.steps)}
	case program == "which" && len(args) == 1:
		return stream{text: args[0]}
	case isDecoder(program, args):
		return stream{text: Decoded}
	case textFilters[program]:
		return stream{text: r.filterListing(program, args, input.text), source: source}
	}
	return stream{source: source}
}

func isDecoder(program string, args []string) bool {
	switch program {
	case "base64", "base32", "openssl":
		return slices.Contains(args, "--decode") || slices.Contains(args, "-d") || slices.Contains(args, "-D") || slices.Contains(args, "-di")
	case "xxd":
		return hasLetter(args, 'r')
	}
	return false
}

// formatText does what printf does with %s. Each value that is left over gets a line of its own.
func formatText(args []string) string {
	if len(args) == 0 {
		return ""
	}
	var text strings.Builder
	format := decodeEscapes.Replace(args[0])
	values := args[1:]
	for len(values) > 0 {
		before, after, hasVerb := strings.Cut(format, "%s")
		if !hasVerb {
			break
		}
		text.WriteString(before + values[0])
		format = after
		values = values[1:]
	}
	text.WriteString(format)
	for _, value := range values {
		text.WriteString("\n" + value)
	}
	return text.String()
}
