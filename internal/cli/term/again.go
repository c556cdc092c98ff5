package term

import (
	"regexp"
	"slices"
	"strings"
)

// A command that is printed has to reach the control plane that it was printed for, also if that was
// named by a flag. So the flags are repeated in it, as far as the same command without them would
// reach another one. Tokens are never printed: a command at a terminal asks for one.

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
		if end = at[0] + len(plain); plain != word {
			break
		}
	}
	return end, min(flagsEnd, end)
}

// Again repeats the flags by which the control plane was named in each command of a text.
func (c *Command) Again(text string) string { return c.CommandsFor(You, text) }

// CommandsFor is Again for a text whose commands may be run by another person.
func (c *Command) CommandsFor(who Runner, text string) string {
	if c.server == "" && c.dev == "" && c.ca == "" || c.root == nil || c.Output == "json" || !suggested.MatchString(text) {
		return text
	}
	flags, others := c.repeated()
	if who == Others {
		flags = others
	}
	if len(flags) == 0 {
		return text
	}
	var b strings.Builder
	for line := range strings.Lines(text) {
		last := 0
		for _, at := range findCommands(line) {
			cmd, _ := Descend(c.root, line[at.verb:max(at.verbEnd, at.flagsEnd)])
			isSentence := cmd == c.root && findKinds(line[at.verb:at.verbEnd]+"1") == nil
			missing := omitGivenFlags(flags, line[at.verb:max(at.verbEnd, at.flagsEnd)])
			if isSentence || len(missing) == 0 || hasFact(cmd, offlineFact) {
				continue
			}
			b.WriteString(line[last:at.start])
			b.WriteString(QuoteAll(missing))
			b.WriteString(" ")
			last = at.verb
		}
		b.WriteString(line[last:])
	}
	return b.String()
}

// omitGivenFlags returns the pairs of flag and value that a command does not have yet.
func omitGivenFlags(flags []string, command string) (missing []string) {
	given := shellWord.FindAllString(command, -1)
	for pair := range slices.Chunk(flags, 2) {
		if !slices.Contains(given, pair[0]) {
			missing = append(missing, pair...)
		}
	}
	return missing
}

// repeated returns the flags that a printed command needs: for the person who ran this one, and for
// others, who have no use for a data folder with another operator's token.
func (c *Command) repeated() (own, others []string) {
	if c.again != nil {
		return c.again[0], c.again[1]
	}
	c.again = &[2][]string{} // also while it is found out
	base := c.server
	if c.asked != nil {
		base = c.asked.Addresses()
	}
	bare := &Command{Env: c.Env}
	without, err := bare.Reach()
	there := err == nil && base != "" && without.Addresses() == base
	if c.ca != "" && !(there && c.asked != nil && without.Authority == c.asked.Authority) {
		own = append(own, "--ca", c.ca)
	}
	others = slices.Clone(own)
	if !there && base != "" {
		others = append(others, "--server", base)
	}
	if c.dev != "" {
		own = append(own, "--dev", c.dev)
	} else if !there && base != "" {
		own = append(own, "--server", base)
	}
	c.again = &[2][]string{own, others}
	return own, others
}
