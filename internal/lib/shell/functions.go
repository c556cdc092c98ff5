package shell

import (
	"strconv"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// defineFunction keeps a function's body for its calls.
func (r *reader) defineFunction(function *syntax.FuncDecl) {
	if function.Name == nil || function.Body == nil {
		return
	}
	if r.functions == nil {
		r.functions = map[string]string{}
	}
	r.functions[function.Name.Value] = r.getSource(function.Body)
}

// callFunction reads a function's body again with the arguments of a call. It ignores other names, and recursive calls.
func (r *reader) callFunction(name string, args []string) {
	body := r.functions[name]
	if body == "" || len(args) == 0 {
		return
	}
	delete(r.functions, name)
	r.runScript(body, args)
	r.functions[name] = body
}

// setParameters sets $@, and $1 to $9.
func (r *reader) setParameters(parameters []string) {
	r.setVariable("@", strings.Join(parameters, separator))
	for i := range 9 {
		name := strconv.Itoa(i + 1)
		if i < len(parameters) {
			r.setVariable(name, parameters[i])
		} else {
			delete(r.variables, name)
		}
	}
}

// shiftParameters drops the first parameters, as shift does.
func (r *reader) shiftParameters(args []string) {
	all, isKnown := r.variables["@"]
	if !isKnown || !r.spend(len(all)) {
		return
	}
	count, err := strconv.Atoi(strings.Join(args, ""))
	if err != nil || count < 0 {
		count = 1
	}
	parameters := strings.Split(all, separator)
	r.setParameters(parameters[min(count, len(parameters)):])
}
