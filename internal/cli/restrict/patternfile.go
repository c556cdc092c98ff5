package restrict

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/bounded"
	"andon/internal/lib/textfile"
	"andon/internal/lib/words"
)

// maxPatternFile bounds a file of patterns, in bytes: what a filter may hold in
// UTF-16, and line ends.
const maxPatternFile = correction.MaxPatterns * 2 * (correction.MaxPatternBytes + 2)

// readPatterns reads texts from a JSON array or a file with one on each line. Lines end with \n, \r\n or
// \r. White space around a text is no part of it: nobody sees it in an editor. Empty
// lines say nothing. A text in quotes is taken as spreadsheets write a cell, and a file
// with several columns is refused: its lines would be found nowhere.
func readPatterns(name string) ([]string, error) {
	data, err := bounded.ReadFile(name, maxPatternFile)
	if bounded.IsTooLarge(err) {
		return nil, term.Usagef(fmt.Sprintf("Use at most %d patterns of up to %d bytes each, one per line.", correction.MaxPatterns, correction.MaxPatternBytes), "The pattern file %s is too large.", name)
	}
	if err != nil {
		return nil, term.Usagef("Give a text file with one pattern per line.", "Cannot open the pattern file: %v.", err)
	}
	data, err = textfile.Decode(data)
	if bad, ok := errors.AsType[*textfile.Error](err); ok {
		return nil, term.Usagef(bad.Fix, "Cannot read pattern file %s, line %d: %s", name, bad.Line, bad.Cause)
	} else if err != nil {
		return nil, fmt.Errorf("cannot read the pattern file: %w", err)
	}
	if array := findJSONArray(data); array != nil {
		return readPatternArray(name, array)
	}
	var out []string
	var unquoted []patternLine
	columns := map[string]bool{} // that lines have, by their separators; "": one alone
	text := strings.ReplaceAll(strings.ReplaceAll(string(data), "\r\n", "\n"), "\r", "\n")
	number := 0
	for line := range strings.SplitSeq(text, "\n") {
		number++
		line = strings.TrimFunc(line, unseen)
		if len(line) > correction.MaxPatternBytes {
			return nil, term.Usagef("Shorten the pattern, or split it into several lines.", "In pattern file %s, line %d has %d bytes, but the maximum is %d.", name, number, len(line), correction.MaxPatternBytes)
		}
		if line != "" {
			if len(out) == correction.MaxPatterns {
				return nil, refuseTooManyPatterns(name)
			}
			pattern, separators := cell(line)
			columns[separators] = true
			if out = append(out, pattern); pattern == line {
				unquoted = append(unquoted, patternLine{number, line})
			}
		}
	}
	if len(columns) == 1 && !columns[""] {
		return nil, term.Usagef(`Put one pattern on each line. If a pattern contains a column separator, put it in quotation marks or use --pattern.`,
			"The pattern file %s looks like a table with several columns. Its first line is %q.", name, words.Shorten(out[0], 80))
	}
	if len(out) > 1 && slices.Contains(columnNames, strings.ToLower(out[0])) {
		return nil, term.Usagef("Remove the first line. If you do want to match this word, add --pattern "+out[0], "The pattern file %s starts with %q, which looks like a column header. The filter would match every text with that word.", name, out[0])
	}
	if len(out) == 0 {
		return nil, term.Usagef("Put one pattern on each line of the file.", "The pattern file %s contains no patterns.", name)
	}
	return out, checkPatternLines(name, unquoted, len(out))
}

// columnNames are names under which spreadsheets have texts to look for.
var columnNames = []string{"text", "texts", "pattern", "patterns", "phrase", "phrases", "keyword", "keywords", "term", "terms", "word", "words", "string", "strings"}

// unseen says whether r shows nothing at an end of a line: white space, or a
// byte-order mark or a zero-width space that a copied text brought along.
func unseen(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' || r == '\u200b' }

// cell is what a line holds: the text between quotes, with each quote in it written
// twice, or the line as it stands. separators are those that may part it into cells: a
// tab, or a semicolon or a comma before anything but white space.
func cell(line string) (text, separators string) {
	quoted, end := false, 0
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c == '"' && (quoted || i == 0 || strings.IndexByte(",;\t", line[i-1]) >= 0):
			if quoted && i+1 < len(line) && line[i+1] == '"' {
				i++
				continue
			}
			if quoted = !quoted; !quoted && end == 0 {
				end = i
			}
		case quoted:
		case c == '\t', (c == ';' || c == ',') && (i+1 == len(line) || !unseen(rune(line[i+1]))):
			separators += string(c)
		}
	}
	if end == len(line)-1 && end > 0 {
		return strings.ReplaceAll(line[1:end], `""`, `"`), ""
	}
	return line, separators
}
