package shell

import (
	"strconv"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// separator marks the places where a shell would split an expanded word. No argument can contain it.
const separator = "\x00"

// The characters that a backslash escapes. Outside quotation marks, it escapes all.
const (
	escapedInQuotes    = "$`\"\\"
	escapedInDocuments = "$`\\"
)

var markSpaces = strings.NewReplacer(" ", separator, "\t", separator, "\n", separator)

// expandWords returns the arguments that words become. It leaves globs and braces as they are.
func (r *reader) expandWords(words []*syntax.Word) []string {
	fields := make([]string, 0, len(words))
	for _, word := range words {
		text := r.expandParts(word.Parts, "", true)
		text = r.expandHome(word, text)
		if text == "" && isQuoted(word) {
			fields = append(fields, "")
		}
		for field := range strings.SplitSeq(text, separator) {
			if field != "" {
				fields = append(fields, field)
			}
		}
	}
	return fields
}

// expandHome replaces the ~ at the start of an expanded word, if the text has set HOME to a known folder.
func (r *reader) expandHome(word *syntax.Word, text string) string {
	home := r.variables["HOME"]
	if !strings.HasPrefix(home, "/") || text != "~" && !strings.HasPrefix(text, "~/") {
		return text
	}
	// A ~ from a variable stands for the home at the time of the assignment.
	literal, isLiteral := word.Parts[0].(*syntax.Lit)
	if !isLiteral || !strings.HasPrefix(literal.Value, "~") || !r.spend(len(home)) {
		return text
	}
	return home + text[1:]
}

func isQuoted(word *syntax.Word) bool {
	for _, part := range word.Parts {
		switch part.(type) {
		case *syntax.SglQuoted, *syntax.DblQuoted:
			return true
		}
	}
	return false
}

// expandText expands a word that is not split, such as the value of an assignment.
func (r *reader) expandText(word *syntax.Word) string {
	if word == nil {
		return ""
	}
	return strings.ReplaceAll(r.expandParts(word.Parts, "", false), separator, " ")
}

func (r *reader) expandDocument(redirect *syntax.Redirect) string {
	if redirect.Hdoc == nil {
		return ""
	}
	if isQuoted(redirect.Word) || strings.Contains(redirect.Word.Lit(), `\`) {
		text := redirect.Hdoc.Lit()
		r.spend(len(text))
		return text
	}
	return strings.ReplaceAll(r.expandParts(redirect.Hdoc.Parts, escapedInDocuments, false), separator, " ")
}

func (r *reader) expandParts(parts []syntax.WordPart, escaped string, splits bool) string {
	if len(parts) == 1 {
		return r.expandPart(parts[0], escaped, splits)
	}
	var text strings.Builder
	for _, part := range parts {
		text.WriteString(r.expandPart(part, escaped, splits))
	}
	return text.String()
}

func (r *reader) expandPart(part syntax.WordPart, escaped string, splits bool) (text string) {
	if r.isExhausted {
		return ""
	}
	isExpansion := false
	switch p := part.(type) {
	case *syntax.Lit:
		text = removeBackslashes(p.Value, escaped)
	case *syntax.SglQuoted:
		text = p.Value
		if p.Dollar {
			text = decodeEscapes.Replace(text)
		}
	case *syntax.DblQuoted:
		text = r.expandParts(p.Parts, escapedInQuotes, false)
	case *syntax.ParamExp:
		text = r.expandVariable(p)
		isExpansion = true
	case *syntax.CmdSubst:
		text = r.substitute(p.Stmts)
		isExpansion = true
	case *syntax.ProcSubst:
		text = "/dev/fd/" + strconv.Itoa(r.steps)
		r.writeFile(text, r.substitute(p.Stmts), r.getSource(p))
	default:
		r.readNested(part, stream{})
		text = Unknown
	}
	r.spend(len(text) + 1)
	if isExpansion && splits {
		return markSpaces.Replace(text)
	}
	return text
}

var decodeEscapes = strings.NewReplacer(`\n`, "\n", `\t`, "\t", `\r`, "\r", `\'`, `'`, `\"`, `"`, `\\`, `\`)

func removeBackslashes(text, escaped string) string {
	if !strings.Contains(text, `\`) {
		return text
	}
	var plain strings.Builder
	for i := 0; i < len(text); i++ {
		if text[i] == '\\' && i+1 < len(text) && (escaped == "" || strings.IndexByte(escaped, text[i+1]) >= 0) {
			i++
		}
		plain.WriteByte(text[i])
	}
	return plain.String()
}

func (r *reader) substitute(statements []*syntax.Stmt) string {
	output := r.readSubshell(statements, stream{})
	if output.text == "" {
		return Unknown
	}
	return strings.TrimRight(output.text, "\n")
}

func (r *reader) expandVariable(p *syntax.ParamExp) string {
	if p.Param == nil || p.Excl || p.Length || p.Slice != nil || p.Repl != nil {
		r.readNested(p, stream{})
		return Unknown
	}
	value, isKnown := r.findVariable(p.Param.Value)
	if p.Exp == nil {
		return value
	}
	operand := r.expandText(p.Exp.Word)
	switch p.Exp.Op {
	case syntax.DefaultUnset, syntax.DefaultUnsetOrNull, syntax.AssignUnset, syntax.AssignUnsetOrNull:
		if operand != "" && (!isKnown || value == "") {
			return operand
		}
		return value
	case syntax.ErrorUnset, syntax.ErrorUnsetOrNull:
		if !isKnown {
			return "${" + p.Param.Value + ":?}"
		}
		return value
	case syntax.RemSmallSuffix:
		if operand == "/" {
			return value
		}
	}
	return Unknown
}

// findVariable returns a variable's value or its placeholder. That is ${NAME:?} if the variable cannot be unset.
func (r *reader) findVariable(name string) (value string, isKnown bool) {
	value, isKnown = r.variables[name]
	switch {
	case isKnown:
		return value, true
	case name == "HOME":
		return "~", true
	case name == "PWD":
		return r.nameFolder(), true
	case r.rejectsUnset || name == r.guarded:
		return "${" + name + ":?}", false
	}
	return "${" + name + "}", false
}

// nameFolder returns a path of the current folder.
func (r *reader) nameFolder() string {
	if IsRooted(r.folder) {
		return r.folder
	}
	return "."
}
