package shell

import (
	"strings"
	"unicode/utf8"
)

// wordEnds are the characters that end a word outside quotation marks.
const wordEnds = " \t\r\n;|&(){},<>"

// measureName returns the length of the name of a variable, keyword or member at the start of a text.
func measureName(text string) int {
	for i := range len(text) {
		b := text[i]
		isInName := 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z' || '0' <= b && b <= '9' || b == '_' || b >= utf8.RuneSelf
		if !isInName {
			return i
		}
	}
	return len(text)
}

// readArgumentList reads one argument, or several that are separated by commas. Only a cmdlet gets a,b as a list.
func (p *powerShell) readArgumentList(command string) []string {
	start := p.rest
	values := p.readArgument()
	if command != "new-object" && isForeignCall(p.getTextSince(start), p.rest) {
		p.isInvalid = true
	}
	for p.continuesCommand() && p.accept(",") {
		p.skipSpace("\n")
		values = append(values, p.readArgument()...)
	}
	if len(values) > 1 && p.spend(len(command)) && !isCmdlet(command) && strings.Join(values, ",") == p.getTextSince(start) {
		return []string{p.getTextSince(start)}
	}
	return values
}

// readArgument reads a word or a value among a command's arguments.
func (p *powerShell) readArgument() []string {
	isValue := p.isAt("$(") || len(p.rest) > 1 && p.rest[0] == '@' && strings.IndexByte(`({'"`, p.rest[1]) >= 0
	switch {
	case isValue:
		values := p.readOperand()
		if !p.hasMore() || p.isAt(wordEnds) {
			return values
		}
		return []string{strings.Join(values, " ") + p.readWord()}
	case p.isAt(wordEnds), strings.HasPrefix(p.rest, "\\\n"): // Bash continues a line with a backslash, but PowerShell does not.
		p.isInvalid = true
		return nil
	}
	return []string{p.readWord()}
}

// isForeignCall reports whether a word and the text after it are a call in another language, such as db.drop() or drop(id: 1).
func isForeignCall(word, rest string) bool {
	args, isCall := strings.CutPrefix(rest, "(")
	return isCall && (strings.Contains(word, ".") || strings.HasPrefix(args[measureName(args):], ":"))
}

// readWord reads a word, which may have quoted parts and variables.
func (p *powerShell) readWord() string {
	var word strings.Builder
	for p.hasMore() && !p.isAt(wordEnds) {
		switch {
		case p.accept("`\n"), p.accept("`\r\n"):
			return word.String()
		case p.isAt(`'"`):
			word.WriteString(p.readString())
		default:
			word.WriteString(p.expandNext())
		}
	}
	return word.String()
}

// readString reads a quoted string or a here-string.
func (p *powerShell) readString() string {
	isHereString := p.accept("@")
	quote := p.readBytes(1)
	closing := quote
	if isHereString {
		closing = "\n" + quote + "@"
	}
	var text strings.Builder
	for p.hasMore() {
		switch {
		case p.accept(closing):
			if isHereString {
				return strings.Trim(text.String(), "\r\n")
			}
			if !p.accept(quote) { // Two quotation marks stand for one.
				return text.String()
			}
			text.WriteString(quote)
		case quote == "'":
			text.WriteString(p.readBytes(1))
		default:
			text.WriteString(p.expandNext())
		}
	}
	p.isInvalid = true
	return ""
}

// expandNext reads one character, escape, variable or subexpression of a string.
func (p *powerShell) expandNext() string {
	switch {
	case p.accept("`n"):
		return "\n"
	case p.accept("`r"), p.accept("`t"):
		return " "
	case p.accept("`"):
		return p.readBytes(1)
	case p.isAt("$"):
		return strings.Join(p.readExpansion(), " ")
	}
	return p.readBytes(1)
}

// readExpansion reads the variable or subexpression that starts with a dollar sign.
func (p *powerShell) readExpansion() []string {
	if p.accept(Unknown) {
		return []string{Unknown}
	}
	if p.accept("$(") {
		return p.readUntil(")")
	}
	p.readBytes(1)
	name := p.readVariableName()
	if name == "" {
		return []string{"$"}
	}
	return p.findValues(name)
}

// scopes can come before the name of a variable, as in $script:target.
var scopes = NewNames("script global local private using")

// readVariableName reads the name after a dollar sign. The name of an environment variable starts with "env:".
func (p *powerShell) readVariableName() string {
	var name string
	if p.accept("{") {
		name = p.takeUntil("}")
	} else {
		name = p.readBytes(measureName(p.rest))
	}
	prefix := strings.ToLower(name)
	switch {
	case prefix == "env" && p.accept(":"):
		return "env:" + p.readBytes(measureName(p.rest))
	case scopes[prefix] && p.accept(":"):
		return p.readBytes(measureName(p.rest))
	}
	return name
}

// automaticVariables are set by PowerShell itself. An assignment to one of them has no effect here.
var automaticVariables = NewNames("home pwd true false null psscriptroot args input")

// findValues returns a variable's values or its placeholder. As in Bash, that is ${NAME:?} if the variable cannot be empty.
func (p *powerShell) findValues(name string) []string {
	key := strings.ToLower(name)
	if key == "psitem" {
		key = "_"
	}
	value, isKnown := p.variables[key]
	switch {
	case isKnown:
	case key == "home" || key == "pwd":
		value, _ = p.findVariable(strings.ToUpper(key))
	case key == "true" || key == "false":
		value = "$" + key
	case strings.HasPrefix(key, "env:"):
		value = "${" + strings.ToUpper(key[len("env:"):]) + ":?}"
	case automaticVariables[key]:
		value = Unknown
	default:
		value, _ = p.findVariable(name)
	}
	values := strings.Split(value, separator)
	if !p.spendOnValues(values) {
		return nil
	}
	return values
}
