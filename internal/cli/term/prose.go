package term

import (
	"regexp"
	"strings"

	"andon/internal/lib/words"
)

// Prose is a sentence that may have commands inside it, and for which there is no typed action: a hint, a detail or
// a warning from the control plane, or an example from the help. It is the only text that is searched for commands.
// Never use it for what a user or an outsider has written.
type Prose string

// ProseLines is Prose for a text whose line breaks are Andon's own.
func ProseLines(text string) Text {
	var lines []Text
	for line := range strings.Lines(text) {
		content, hasBreak := strings.CutSuffix(line, "\n")
		lines = append(lines, TextOf(Prose(content)))
		if hasBreak {
			lines = append(lines, Textf("\n"))
		}
	}
	return JoinTexts("", lines...)
}

// completeProse adds to each command in a text what formatCommand adds to an action.
func (r renderer) completeProse(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		copied := 0
		for _, at := range findCommands(line) {
			end := max(at.verbEnd, at.flagsEnd)
			connection, placeholders := r.findAdditions(shellWord.FindAllString(line[at.verb:end], -1))
			out.WriteString(line[copied:at.start])
			out.WriteString(words.Join(" ", words.Command(connection...), line[at.verb:end], words.Quote(placeholders...)))
			copied = end
		}
		out.WriteString(line[copied:])
	}
	return out.String()
}

// operatorID matches the ID of an operator that stands alone, and the beginning of a name in parentheses after it.
var operatorID = regexp.MustCompile(` op-[0-9]+\b( \()?`)

// Named returns a sentence of the control plane with the names of operators in the place of their IDs.
func (c *Command) Named(sentence string) Prose {
	end := len(sentence) // The values in a suggested command must stay as they are.
	if commands := findCommands(sentence); commands != nil {
		end = commands[0].start
	}
	named := operatorID.ReplaceAllStringFunc(sentence[:end], func(id string) string { return " " + c.Person(id[1:]) })
	return Prose(named + sentence[end:])
}

// suggested matches the beginning of a command in a text, with its first word. Whether that is a command is looked
// up in the tree of commands, so the sentence around it does not matter.
var suggested = regexp.MustCompile("(^|[\\s(\"'`])andon ([a-z-]+)")

var shellWord = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|\\'|[^\s'"])+`)

// citation matches a text that a sentence of Andon quotes, such as the title of a signal.
var citation = regexp.MustCompile(`(?:: |\()"(?:[^"\\]|\\.)*"`)

// commandSpan has the positions of a suggested command in a line.
type commandSpan struct {
	start         int // of the word andon
	verb, verbEnd int
	flagsEnd      int // where more flags can be inserted
}

// findCommands returns the commands that a line suggests. Text that only looks like a command is left out: inside a
// quoted value of another command, and in a line or a citation that an outsider has written.
func findCommands(line string) (found []commandSpan) {
	if quotedLine.MatchString(line) {
		return nil
	}
	for from := 0; ; {
		at := suggested.FindStringSubmatchIndex(line[from:])
		if at == nil {
			return found
		}
		if cited := citation.FindStringIndex(line[from:]); cited != nil && cited[0] < at[3] {
			from += cited[1]
			continue
		}
		span := commandSpan{start: from + at[3], verb: from + at[4], verbEnd: from + at[5]}
		end, flagsEnd := commandEnd(line[span.verb:])
		span.flagsEnd = span.verb + flagsEnd
		found, from = append(found, span), max(span.verbEnd, span.verb+end)
	}
}

// commandEnd returns where a command ends in the text that begins with it: before a remark in brackets or the next
// command, or with a word that punctuation follows. Its flags end earlier if it has the argument --.
func commandEnd(text string) (end, flagsEnd int) {
	flagsEnd = len(text)
	for _, at := range shellWord.FindAllStringIndex(text, -1) {
		word, between := text[at[0]:at[1]], text[end:at[0]]
		endsQuotation := strings.TrimSpace(between) != "" || at[0] == 0 && strings.Contains(word, `"`)
		if strings.HasPrefix(word, "(") || word == "andon" || endsQuotation {
			break
		}
		if word == "--" {
			flagsEnd = min(flagsEnd, end)
		}
		plain := strings.TrimRight(word, ",;:.)")
		end = at[0] + len(plain)
		if plain != word {
			break
		}
	}
	return end, min(flagsEnd, end)
}
