package status

import (
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

const (
	screenColumns = 100
	screenRows    = 29 // A terminal of 30 rows needs one for the shell's prompt.
	briefLines    = 2  // of a shortened text
	maxBlocks     = 60 // of a section; more could never be shown

	textIndent    = "    "
	commandIndent = "      " // No wrapped text is indented this far, so a user's words cannot pose as a command.
)

// screen fits sections into one terminal. If they are too long, it shortens their blocks, then omits some, and counts
// those in a line of its own.
type screen struct {
	*command
	showsAll bool // nothing is wrapped, shortened or omitted
	sections []*section
	ending   *section // follows the count

	nouns       []string // of all blocks, in their order
	omitted     map[string]int64
	isShortened bool
}

// section is a list of blocks, the most important first.
type section struct {
	heading []term.Text
	blocks  []block
	weight  int  // its share of a full screen, relative to the other sections
	isApart bool // an empty line comes before it
}

// block is one thing on the screen, such as an item with its command or the row of a table.
type block struct {
	lines    []term.Text
	brief    []term.Text // a shorter form; nil if there is none
	noun     string      // what it counts as if it is omitted; without a noun, it is always shown
	isRepeat bool        // it resembles an earlier block, so it is omitted before the others
}

func (c *command) newScreen(showsAll bool) *screen {
	return &screen{command: c, showsAll: showsAll, ending: &section{weight: 4}, omitted: map[string]int64{}}
}

func (s *screen) addSection(part section) *section {
	s.sections = append(s.sections, &part)
	return &part
}

func (s *screen) addBlock(part *section, b block) {
	s.registerNoun(b.noun)
	if len(part.blocks) >= maxBlocks && b.noun != "" && !s.showsAll {
		s.omitted[b.noun]++
		return
	}
	part.blocks = append(part.blocks, b)
}

// addTexts adds a block for each text.
func (s *screen) addTexts(part *section, noun string, texts ...string) {
	for _, text := range texts {
		s.addBlock(part, s.newTextBlock(noun, "", text))
	}
}

func (s *screen) countOmitted(noun string, count int) {
	if count > 0 {
		s.registerNoun(noun)
		s.omitted[noun] += int64(count)
	}
}

func (s *screen) registerNoun(noun string) {
	if !slices.Contains(s.nouns, noun) {
		s.nouns = append(s.nouns, noun)
	}
}

// newTextBlock returns a wrapped text. prefix is at most as wide as textIndent.
func (s *screen) newTextBlock(noun, prefix, text string) block {
	return block{noun: noun, lines: s.wrapLines(prefix, text, screenRows), brief: s.wrapLines(prefix, text, briefLines)}
}

func (s *screen) wrapLines(prefix, text string, maxLines int) []term.Text {
	text = term.Tidy(text)
	if s.showsAll || ansi.StringWidth(prefix+text) <= screenColumns {
		return []term.Text{term.TextOf(prefix + text)}
	}
	var lines []term.Text
	for _, line := range term.WrapText(text, screenColumns-len(textIndent), maxLines) {
		lines = append(lines, term.TextOf(prefix+line))
		prefix = textIndent
	}
	return lines
}

// appendCommand puts a command on a line of its own, which the brief form lacks.
func (b *block) appendCommand(command string) {
	if command != "" {
		b.lines = append(b.lines, term.TextOf(commandIndent+term.Tidy(command)))
	}
}

// paintWord gives a word in the first line of a block the color of its type.
func paintWord[Word ~string](b *block, word Word) {
	for _, lines := range [][]term.Text{b.lines, b.brief} {
		before, after, found := strings.Cut(lines[0].Plain(), string(word))
		if found {
			lines[0] = term.Textf("%s%s%s", before, word, after)
		}
	}
}

func (s *screen) print() {
	if !s.showsAll {
		s.fit()
	}
	for _, line := range s.listLines() {
		s.Printf("%s\n", line)
	}
}

func (s *screen) fit() {
	if len(s.omitted) == 0 && s.fits() {
		return // A long command stays on one line, where it is easiest to copy.
	}
	s.isShortened = true
	parts := append(slices.Clone(s.sections), s.ending)
	for _, part := range parts {
		for i := range part.blocks {
			b := &part.blocks[i]
			if countRows(b.lines) > len(b.lines) {
				b.shorten()
			}
		}
	}
	for len(parts) > 0 && !s.fits() {
		greediest := slices.MaxFunc(parts, func(a, b *section) int {
			return a.countLines()*b.weight - b.countLines()*a.weight
		})
		if !s.shrinkSection(greediest) {
			parts = slices.DeleteFunc(parts, func(part *section) bool { return part == greediest })
		}
	}
}

func (s *screen) fits() bool {
	isTooLong := func(part *section) bool { return part.countLines() > screenRows } // This is quicker than counting rows.
	return !slices.ContainsFunc(s.sections, isTooLong) && countRows(s.listLines()) <= screenRows
}

func (part *section) countLines() int {
	count := len(part.heading)
	for _, b := range part.blocks {
		count += len(b.lines)
	}
	return count
}

func (b *block) shorten() {
	if b.brief != nil {
		b.lines = b.brief
	}
}

// shrinkSection shortens or omits one block. It returns false if the section cannot get any smaller.
func (s *screen) shrinkSection(part *section) bool {
	if s.omitLast(part, func(b block) bool { return b.isRepeat }) {
		return true
	}
	for i, b := range slices.Backward(part.blocks) {
		if b.brief != nil && len(b.brief) < len(b.lines) {
			part.blocks[i].shorten()
			return true
		}
	}
	return s.omitLast(part, func(block) bool { return true })
}

func (s *screen) omitLast(part *section, matches func(block) bool) bool {
	for i, b := range slices.Backward(part.blocks) {
		if b.noun != "" && matches(b) {
			s.omitted[b.noun]++
			part.blocks = slices.Delete(part.blocks, i, i+1)
			return true
		}
	}
	return false
}

func (part *section) listLines() []term.Text {
	if len(part.blocks) == 0 {
		return nil
	}
	lines := slices.Clone(part.heading)
	for _, b := range part.blocks {
		lines = append(lines, b.lines...)
	}
	return lines
}

func (s *screen) listLines() (lines []term.Text) {
	for _, part := range s.sections {
		if part.isApart && len(lines) > 0 && len(part.blocks) > 0 {
			lines = append(lines, term.Text{})
		}
		lines = append(lines, part.listLines()...)
	}
	if s.isShortened {
		lines = append(lines, s.wrapLines("", s.describeOmitted(), screenRows)...)
	}
	return append(lines, s.ending.listLines()...)
}

func (s *screen) describeOmitted() string {
	var counts []string
	for _, noun := range s.nouns {
		if s.omitted[noun] > 0 {
			counts = append(counts, words.Plural(s.omitted[noun], noun))
		}
	}
	if len(counts) == 0 {
		return "Add --all to see the full texts and commands."
	}
	return "Add --all to also see " + words.And(counts) + "."
}

// countRows returns how many rows some lines take, including those that the terminal wraps.
func countRows(lines []term.Text) (rows int) {
	for _, line := range lines {
		rows += max(1, (ansi.StringWidth(line.Plain())+screenColumns-1)/screenColumns)
	}
	return rows
}
