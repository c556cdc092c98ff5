package shell

import (
	"cmp"
	"errors"
	"maps"
	"regexp"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// reader follows a text as a shell would, and collects its commands.
type reader struct {
	found Script
	state

	script    string            // the text that is being read
	files     map[string]string // what the text has written, by path
	functions map[string]string // the source of each function's body, by name

	depth, steps, workBytes int
	maxSteps, maxWorkBytes  int
	isExhausted             bool // a limit was reached

	treeBytes  int             // see maxTreeBytes
	longOutput strings.Builder // see join
}

// state is what a subshell cannot change for its parent.
type state struct {
	folder, previousFolder string
	pushedFolders          []string // where popd returns to
	isRemote, isOtherHost  bool
	rejectsUnset           bool   // after set -u
	guarded                string // a variable that a condition has found not to be empty
	variables              map[string]string
}

// stream is what flows through a pipe.
type stream struct {
	text   string
	source string // of the commands that write it, if the text is not fully known
}

// newReader returns a reader for a text of this many bytes.
func newReader(at Place, size int) *reader {
	folder := cmp.Or(at.Folder, ".")
	return &reader{
		folder: folder, previousFolder: folder, isRemote: at.IsRemote, isOtherHost: at.IsOtherHost,
		maxSteps:     baseSteps + size/bytesPerStep,
		maxWorkBytes: baseWorkBytes + size*workPerByte,
	}
}

func (r *reader) finish(text string) Script {
	if r.isExhausted {
		r.found.Unparsed = []string{text}
		r.found.IsPartial = true
	}
	r.found.Work = r.workBytes + 64*r.steps
	return r.found
}

// admitText counts a text that is about to be parsed, and reports whether the reader may go on.
func (r *reader) admitText(text string) bool {
	r.isExhausted = r.isExhausted || len(text) > MaxBytes
	return r.spend(len(text))
}

// spend counts bytes toward the limit, and reports whether the reader may go on.
func (r *reader) spend(bytes int) bool {
	r.workBytes += bytes
	if r.workBytes > r.maxWorkBytes {
		r.isExhausted = true
	}
	return !r.isExhausted
}

// enter counts a step, and reports whether the reader may go on. The caller must call leave in either case.
func (r *reader) enter() bool {
	r.depth++
	r.steps++
	if r.depth > maxDepth || r.steps > r.maxSteps {
		r.isExhausted = true
	}
	return !r.isExhausted
}

func (r *reader) leave() { r.depth-- }

// fork starts a subshell, and returns the state to restore after it.
func (r *reader) fork() state {
	parent := r.state
	if r.spend(16 * len(r.variables)) {
		r.variables = maps.Clone(r.variables)
	}
	return parent
}

func (r *reader) readScript(text string) stream {
	if text == "" || !r.admitText(text) {
		return stream{}
	}
	r.treeBytes += min(len(text), 2*maxMarks)
	if r.treeBytes > maxTreeBytes {
		r.isExhausted = true
		return stream{}
	}
	file, err := parseFile(text)
	if errors.Is(err, errTooComplex) {
		r.isExhausted = true
		return stream{}
	}
	if r.tryPowerShell(text, file) {
		return stream{}
	}
	if file == nil {
		r.found.Unparsed = append(r.found.Unparsed, text)
		return stream{}
	}
	outer := r.script
	r.script = text
	output := r.readStatements(file.Stmts, stream{})
	r.script = outer
	return output
}

func (r *reader) readStatements(statements []*syntax.Stmt, input stream) (output stream) {
	for _, statement := range statements {
		output = r.join(output, r.readStatement(statement, input))
	}
	return output
}

// join returns the output of two commands that run one after the other. A long output grows in place, so that it is not
// copied again for every statement of a script.
func (r *reader) join(first, second stream) stream {
	source := cmp.Or(second.source, first.source)
	if len(first.text) <= 4096 || second.text == "" {
		return stream{first.text + second.text, source}
	}
	if first.text != r.longOutput.String() {
		if !r.spend(len(first.text)) {
			return first
		}
		r.longOutput.Reset()
		r.longOutput.WriteString(first.text)
	}
	r.longOutput.WriteString(second.text)
	return stream{r.longOutput.String(), source}
}

func (r *reader) getSource(node syntax.Node) string {
	end := min(int(node.End().Offset()), len(r.script))
	start := min(int(node.Pos().Offset()), end)
	return r.script[start:end]
}

func (r *reader) readStatement(statement *syntax.Stmt, input stream) (output stream) {
	defer r.leave()
	if !r.enter() {
		return stream{}
	}
	source := strings.TrimRight(r.getSource(statement), "; \t\n")
	for _, redirect := range statement.Redirs {
		input = r.readInput(redirect, input)
	}
	output = r.readCommand(statement.Cmd, input, source)
	for _, redirect := range statement.Redirs {
		output = r.writeOutput(redirect, output, source)
	}
	return output
}

func (r *reader) readInput(redirect *syntax.Redirect, input stream) stream {
	switch redirect.Op {
	case syntax.Hdoc, syntax.DashHdoc:
		return stream{text: r.expandDocument(redirect)}
	case syntax.WordHdoc:
		return stream{text: r.expandText(redirect.Word)}
	case syntax.RdrIn:
		return stream{text: r.readFile(r.expandText(redirect.Word))}
	}
	return input
}

// writeOutput returns what is left of the output after a redirection.
func (r *reader) writeOutput(redirect *syntax.Redirect, output stream, source string) stream {
	appends := redirect.Op == syntax.AppOut || redirect.Op == syntax.AppAll
	if !appends && redirect.Op != syntax.RdrOut && redirect.Op != syntax.RdrAll && redirect.Op != syntax.RdrClob {
		return output
	}
	name := r.expandText(redirect.Word)
	if redirect.N != nil && redirect.N.Value != "1" {
		return output
	}
	if appends {
		output.text = r.readFile(name) + output.text
	}
	r.writeFile(name, output.text, source)
	return stream{}
}

func (r *reader) readFile(name string) string {
	if len(r.files) == 0 || !r.spend(len(r.folder)) {
		return ""
	}
	return r.files[Resolve(r.folder, name)]
}

func (r *reader) writeFile(name, text, source string) {
	if name == "/dev/null" || !r.spend(len(text)+len(r.folder)) {
		return
	}
	name = Resolve(r.folder, name)
	r.found.Writes = append(r.found.Writes, Write{Path: name, Source: source})
	if r.files == nil {
		r.files = map[string]string{}
	}
	r.files[name] = text
}

func (r *reader) readCommand(command syntax.Command, input stream, source string) stream {
	switch c := command.(type) {
	case nil:
		return stream{}
	case *syntax.CallExpr:
		return r.readCall(c, input, source)
	case *syntax.BinaryCmd:
		return r.readPair(c, input)
	case *syntax.Block:
		return r.readStatements(c.Stmts, input)
	case *syntax.Subshell:
		return r.readSubshell(c.Stmts, input)
	case *syntax.ForClause:
		return r.readLoop(c, input)
	case *syntax.FuncDecl:
		r.defineFunction(c)
	case *syntax.DeclClause:
		for _, assignment := range c.Args {
			r.assign(assignment)
		}
		return stream{}
	}
	// The body of a condition or a function may never run, so its cd does not count afterwards.
	folder := r.folder
	defer func() { r.folder = folder }()
	if clause, isCondition := command.(*syntax.IfClause); isCondition && len(clause.Cond) == 1 {
		return r.readCondition(clause, input)
	}
	if loop, isLoop := command.(*syntax.WhileClause); isLoop {
		return r.readWhileLoop(loop, input)
	}
	return r.readNested(command, input)
}

func (r *reader) readCondition(clause *syntax.IfClause, input stream) stream {
	output := r.readStatement(clause.Cond[0], input)
	output = r.join(output, r.readGuarded(clause.Cond[0], clause.Then, input))
	if clause.Else != nil {
		output = r.join(output, r.readNested(clause.Else, input))
	}
	return output
}

// guard is a test that fails for an empty variable. With single brackets, that needs the quotation marks.
var guard = regexp.MustCompile(`^(?:(?:\[|test) -[nd] "|\[\[ -[nd] "?)\$\{?(\w+)\}?"?(?: \]\]?)? ?;?$`)

// readGuarded reads statements that run only if a condition has succeeded.
func (r *reader) readGuarded(condition *syntax.Stmt, statements []*syntax.Stmt, input stream) stream {
	outer := r.guarded
	defer func() { r.guarded = outer }()
	if source := r.getSource(condition); len(source) <= maxGuard && !condition.Negated {
		if test := guard.FindStringSubmatch(source); test != nil {
			r.guarded = test[1]
		}
	}
	return r.readStatements(statements, input)
}

// readNested reads all statements within a node.
func (r *reader) readNested(node syntax.Node, input stream) (output stream) {
	if !r.spend(len(r.getSource(node))) {
		return stream{}
	}
	depth := 0
	syntax.Walk(node, func(child syntax.Node) bool {
		switch child := child.(type) {
		case nil: // The walk leaves a node.
			depth--
		case *syntax.Stmt:
			output = r.join(output, r.readStatement(child, input))
			return false
		default:
			depth++
			r.isExhausted = r.isExhausted || depth > maxDepth
		}
		return !r.isExhausted
	})
	return output
}

func (r *reader) readSubshell(statements []*syntax.Stmt, input stream) stream {
	parent := r.fork()
	output := r.readStatements(statements, input)
	r.state = parent
	return output
}

func (r *reader) readPair(pair *syntax.BinaryCmd, input stream) stream {
	folder := r.folder
	first := r.readStatement(pair.X, input)
	switch pair.Op {
	case syntax.Pipe, syntax.PipeAll:
		if first.source != "" {
			first.source = r.getSource(pair.X)
		}
		r.folder = folder
		output := r.readStatement(pair.Y, first)
		r.folder = folder
		return output
	case syntax.OrStmt: // The second statement runs only if the first one has failed.
		folderAfterFirst := r.folder
		r.folder = folder
		second := r.readStatement(pair.Y, input)
		r.folder = folderAfterFirst
		return r.join(first, second)
	}
	return r.join(first, r.readGuarded(pair.X, []*syntax.Stmt{pair.Y}, input))
}

func (r *reader) readCall(call *syntax.CallExpr, input stream, source string) stream {
	if hasWindowsPaths(source) {
		r.readPowerShell(source)
		return stream{}
	}
	words := r.expandWords(call.Args)
	if len(call.Args) > 0 && len(call.Assigns) > 0 { // The assignments apply only to this command.
		parent := r.fork()
		defer func() { r.variables = parent.variables }()
	}
	for _, assignment := range call.Assigns {
		r.assign(assignment)
	}
	return r.run(words, input, source)
}

func (r *reader) assign(assignment *syntax.Assign) {
	value := r.expandText(assignment.Value)
	if assignment.Array != nil {
		var elements []string
		for _, element := range assignment.Array.Elems {
			elements = append(elements, r.expandText(element.Value))
		}
		value = strings.Join(elements, separator)
	}
	if assignment.Name == nil || assignment.Naked || r.isExhausted {
		return
	}
	if assignment.Append {
		if assignment.Array != nil {
			value = separator + value
		}
		value = r.variables[assignment.Name.Value] + value
		r.spend(len(value))
	}
	r.setVariable(assignment.Name.Value, value)
}

func (r *reader) setVariable(name, value string) {
	if r.variables == nil {
		r.variables = map[string]string{}
	}
	r.variables[name] = value
}
