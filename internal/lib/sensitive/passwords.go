package sensitive

import (
	"regexp"
	"strings"
	"sync"
)

// A password that a person has chosen looks like any other word, so only its place shows what it is. That is too
// little for a detector, which blocks requests and raises signals, but enough to leave it out of a stored text.

// RedactedPassword replaces a password. It is one word, so that a command with it still parses as the same command.
const RedactedPassword = "[redacted]"

// The expressions for a password. It has no white space and nothing that a shell would run, so that a false password
// cannot hide a command. It does not begin like a variable, a placeholder, an option or a path.
const (
	firstOfPassword = `[^\s\x60"'\\;&|<>()$\[{=*/~,-]`
	barePassword    = `(` + firstOfPassword + `[^\s\x60"'\\;&|<>()]*)(?:[\s\x60"'\\;&|]|$)`
	quotedPassword  = `(?:'(` + firstOfPassword + `[^\s\x60';&|(]*)'|\\?"(` + firstOfPassword + `[^\s\x60"\\;&|(]*)(?:\\?"|$))`
	anyPassword     = `(?:` + quotedPassword + `|` + barePassword + `)`

	equalsOrColon = `\\?["']? ?[:=] ?`
	laterOptions  = `(?: [^\s;&|]+){0,12}? `
)

// passwordPlace finds passwords behind a literal text. The group that has matched is the password.
type passwordPlace struct {
	literal string
	pattern *regexp.Regexp
}

func newPasswordPlace(literal, rest string) passwordPlace {
	return passwordPlace{literal: literal, pattern: regexp.MustCompile(regexp.QuoteMeta(literal) + rest)}
}

// listPasswordPlaces compiles the expressions when they are first needed.
var listPasswordPlaces = sync.OnceValue(func() []passwordPlace {
	return []passwordPlace{
		newPasswordPlace("://", `[\w.%+@-]*:(`+firstOfPassword+`[^\s\x60"'\\;&|<>()/]*)@`),
		newPasswordPlace("PASS", `(?:WORD|WD|PHRASE)(?:(?:=|: )`+barePassword+`|(?:`+equalsOrColon+`| )`+quotedPassword+`)`),
		newPasswordPlace("_P", `(?:ASS|WD)=`+anyPassword),
		newPasswordPlace("SSHPASS=", anyPassword),
		newPasswordPlace("assw", `(?:or)?d(?:=`+barePassword+`|(?:`+equalsOrColon+`| )`+quotedPassword+`)`),
		newPasswordPlace("--password ", barePassword),
		newPasswordPlace("IDENTIFIED BY ", quotedPassword),
		newPasswordPlace("mysql", `(?:dump|admin)?`+laterOptions+`-p`+anyPassword),
		newPasswordPlace("sshpass -p", ` ?`+anyPassword),
		newPasswordPlace("redis-cli", laterOptions+`-a `+anyPassword),
		newPasswordPlace("curl", laterOptions+`(?:-u|--user) \\?["']?[\w.%+@-]*:`+barePassword),
	}
})

// ReplacePasswords returns a text without the passwords in its URLs, variables, options and quoted settings. label is
// read as if it preceded the text, and is not part of the result.
func ReplacePasswords(label, text string) string {
	whole := label + text
	for _, place := range listPasswordPlaces() {
		if strings.Contains(whole, place.literal) {
			whole = place.replaceFrom(whole, len(label))
		}
	}
	return whole[len(label):]
}

// replaceFrom replaces the passwords that begin at an offset or later.
func (p passwordPlace) replaceFrom(text string, offset int) string {
	var out strings.Builder
	copied := 0
	for _, match := range p.pattern.FindAllStringSubmatchIndex(text, -1) {
		for group := 2; group < len(match); group += 2 {
			start := match[group]
			end := match[group+1]
			if start < offset || text[end-1] == ',' { // With a comma, it is an argument in source code.
				continue
			}
			out.WriteString(text[copied:start])
			out.WriteString(RedactedPassword)
			copied = end
		}
	}
	return out.String() + text[copied:]
}
