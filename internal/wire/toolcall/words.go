package toolcall

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// Some tools take a program and its arguments in separate members, as in {"command": "rm", "args": ["-r", "a"]}.
var (
	programMembers  = []string{"command", "cmd", "program", "executable"}
	argumentMembers = []string{"args", "arguments", "argv"}
)

// word is a member of an object that may be part of a command.
type word struct {
	name    string // without an index
	index   int    // Gemini streams a list as members such as command[0]
	text    string
	isNamed bool // the member is checked anyway
}

// appendWord appends a member if it is an element of a list, a program, or a program's arguments.
func appendWord(words []word, name, text string, isList, isNamed bool) []word {
	w := word{name: name, text: text, isNamed: isNamed}
	if at := strings.LastIndexByte(name, '['); at > 0 {
		index, err := strconv.Atoi(strings.TrimSuffix(name[at+1:], "]"))
		if err == nil {
			w.name = name[:at]
			w.index = index
			return append(words, w)
		}
	}
	if slices.Contains(programMembers, name) || isList && slices.Contains(argumentMembers, name) {
		return append(words, w)
	}
	return words
}

// joinCommands adds the commands that are spread over several members of one object.
func (t *collector) joinCommands(words []word) {
	slices.SortStableFunc(words, func(a, b word) int { return cmp.Or(strings.Compare(a.name, b.name), cmp.Compare(a.index, b.index)) })
	var program, arguments, list []string
	for i, w := range words {
		if slices.Contains(programMembers, w.name) {
			program = append(program, w.text)
		} else if slices.Contains(argumentMembers, w.name) {
			arguments = append(arguments, w.text)
		}
		list = append(list, w.text)
		if i+1 < len(words) && words[i+1].name == w.name {
			continue
		}
		if w.isNamed && len(list) > 1 {
			t.texts = append(t.texts, strings.Join(list, " "))
		}
		list = list[:0]
	}
	if arguments != nil && (t.names == nil || t.isNamed("command")) {
		t.texts = append(t.texts, strings.Join(append(program, arguments...), " "))
	}
}
