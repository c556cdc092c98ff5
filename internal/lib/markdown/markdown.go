// Package markdown keeps users' text from becoming markup in CommonMark or in GitHub's dialect.
package markdown

import (
	"regexp"
	"strings"

	"andon/internal/lib/words"
)

// Flatten returns a text as one line, without control characters and without those that change its direction.
func Flatten(text string) string {
	return strings.Join(strings.Fields(blankMisleading(text)), " ")
}

// blankMisleading replaces each character that must not reach a screen by a space.
func blankMisleading(text string) string {
	return strings.Map(func(r rune) rune {
		if words.Misleads(r) {
			return ' '
		}
		return r
	}, text)
}

var (
	inlineMarkup = regexp.MustCompile("[\\\\`*_\\[\\]<>&|~#$@]|://|!$") // A final "!" would turn a link after it into an image.
	bareAddress  = regexp.MustCompile(`(?i)(www)(\.\S)`)
	lineMarker   = regexp.MustCompile(`^([0-9]+)([.)](?: |$))|^([-+=])`) // It starts a list, or underlines a heading.
)

// Escape returns a text as one line that is shown literally, wherever it stands. Addresses do not become links, and
// names do not become mentions.
func Escape(text string) string {
	text = inlineMarkup.ReplaceAllString(Flatten(text), `\$0`)
	text = bareAddress.ReplaceAllString(text, `$1\$2`)
	return lineMarker.ReplaceAllString(text, `$1\$2$3`)
}

var (
	pastedInlineMarkup = strings.NewReplacer(`\`, `\\`, "<", `\<`, "`", "\\`", "*", `\*`, "](", `]\(`, "]:", `]\:`, "\n", "  \n")
	pastedBlockMarkup  = regexp.MustCompile(`^[ \t>+0-9.)-]*?(#|=|~|-+\s*$)`)
)

// EscapeForPasting keeps a text from becoming a heading, an image, HTML or a link that hides its address. It keeps line
// breaks and escapes little else, because people paste the result into forms.
func EscapeForPasting(text string) string {
	var escaped strings.Builder
	for line := range strings.Lines(pastedInlineMarkup.Replace(blankMisleading(text))) {
		at := pastedBlockMarkup.FindStringSubmatchIndex(line)
		if at != nil {
			line = line[:at[2]] + `\` + line[at[2]:]
		}
		escaped.WriteString(line)
	}
	return escaped.String()
}
