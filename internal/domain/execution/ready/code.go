package ready

import (
	"regexp"
	"strings"

	"andon/internal/lib/shell"
)

const (
	quotedString   = `"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'`
	slashedPattern = `(?:[^/\\]|\\.)*/`
)

var (
	// literals has the strings and comments of each language whose code Andon can recognize as an edit of text.
	literals = map[string]*regexp.Regexp{
		"python": regexp.MustCompile(`(?s)(?:\b[fF][rR]?|\b[rR][fF])?(?:"""(?:[^\\]|\\.)*?"""|'''(?:[^\\]|\\.)*?'''|` + quotedString + `)|#[^\n]*`),
		"node":   regexp.MustCompile(quotedString),
	}
	callInString = regexp.MustCompile(`(?s)^[fFrR].*\{.*\(`)
	calledName   = regexp.MustCompile(`(\bdef |\bfunction )?(\.?\w+|[)\]])[ \t]*\(`)

	// textFunctions read, change or write text, and run nothing. Keywords that a parenthesis may follow count too.
	textFunctions = shell.NewNames(`open read readlines write writelines close Path read_text write_text print len range enumerate str int repr
		replace sub subn compile escape search match findall group count index find rfind split splitlines join strip lstrip rstrip
		startswith endswith format dedent append insert items load loads dump dumps exit
		upper lower sorted sort list set dict any all glob rglob iterdir listdir exists finditer
		require readFileSync writeFileSync replaceAll includes indexOf slice trim toString parse stringify log
		if elif for while in not and or assert return`)

	onlyPrints = regexp.MustCompile(`^\s*(?:print|console\.log|puts|echo)[ (]*(?:"[^"#$@]*"|'[^']*')[ );]*$`)
	// onlySubstitutes leaves out Perl's flag e, which runs the replacement.
	onlySubstitutes = regexp.MustCompile(`^(?:\s*s(?:/` + slashedPattern + slashedPattern + `|\|[^|]*\|[^|]*\||#[^#]*#[^#]*#)[gimsx]*\s*;?)+$`)
)

// checkCode applies the patterns to an interpreter's code, without the strings that it only prints or writes.
func (c *checker) checkCode(program, code string, at shell.Place) {
	if code == "" || !c.spend(4*len(code)) || onlyPrints.MatchString(code) || program == "perl" && onlySubstitutes.MatchString(code) {
		return
	}
	c.checkText(removeEditedText(program, code), at)
}

// removeEditedText removes the strings and comments of code that calls only textFunctions and its own functions.
// It returns any other code as it is, because an unknown function may run a string.
func removeEditedText(program, code string) string {
	literal := literals[program]
	if literal == nil || len(code) > shell.MaxBytes {
		return code
	}
	bare := literal.ReplaceAllStringFunc(code, func(text string) string {
		if callInString.MatchString(text) {
			return text
		}
		return " "
	})
	// In JavaScript, a slash may start a regular expression, whose quotation marks start no string.
	if strings.ContainsAny(bare, "\"'`") || program == "node" && strings.Contains(bare, "/") {
		return code
	}
	calls := calledName.FindAllStringSubmatch(bare, -1)
	if calls == nil {
		return code
	}
	defined := shell.Names{}
	for _, call := range calls {
		name := call[2]
		defined[name] = defined[name] || call[1] != ""
		if !textFunctions[strings.TrimPrefix(name, ".")] && !defined[name] {
			return code
		}
	}
	return bare
}
