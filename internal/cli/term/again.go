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
		for _, at := range suggested.FindAllStringSubmatchIndex(line, -1) {
			cmd, _, err := c.root.Find([]string{line[at[4]:at[5]]})
			if err != nil || cmd == c.root || cmd.GroupID == Running || cmd.Name() == "emergency" {
				continue // a sentence, or a command that asks no control plane
			}
			b.WriteString(line[last:at[3]])
			b.WriteString(QuoteAll(flags))
			b.WriteString(" ")
			last = at[4]
		}
		b.WriteString(line[last:])
	}
	return b.String()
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
		base = c.asked.Base
	}
	bare := &Command{Env: c.Env}
	without, err := bare.Reach()
	there := err == nil && base != "" && without.Base == base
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
