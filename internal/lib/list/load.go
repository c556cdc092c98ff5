package list

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/textfile"
)

// Format says how to read the text of a list.
type Format struct {
	// Column selects one column of a table: the name in its header, or its number from 1.
	// AllColumns selects every value. "" selects a column automatically if the choice is
	// clear.
	Column string
	// Lines reads every non-empty line as one entry, whatever it contains.
	Lines bool
	// Strict returns an error if the text may be a table and Column and Lines do not say how
	// to read it. Otherwise such lines are read as entries, unchanged.
	Strict bool
}

// AllColumns is the value of Column that selects every value of a table.
const AllColumns = "all"

// Options control how Load reads a text.
type Options struct {
	Format
	// Like gives the new set the same key as another one, so that the two can be compared;
	// nil: a new key.
	Like *Set
	// Cleared has the hashes of entries that were removed by hand (see Set.Hashes). Load
	// reports those that are in the text again and not in Like. It leaves out those whose
	// value is true, and all of them if Keep is set.
	Cleared map[uint64]bool
	Keep    bool
	// Entry is called for each entry before it is added, and returns the text to add; nil:
	// entries are added unchanged. An error stops the load and is returned with the line.
	Entry func(entry string) (string, error)
}

// Report says what Load has read.
type Report struct {
	Entries      int      // distinct entries; spellings of the same user count once, though the set contains each of them
	Added        int      // entries that Like does not have
	Column       string   // the column that was read, by name or number; "" if lines were read
	First, Last  string   // entries
	Comments     int      // lines that were skipped because they begin with "#"
	Bullet       string   // what was removed before each item of a YAML or Markdown list
	Inline       Rows     // lines whose comment after the entry was skipped
	InlineFirst  string   // the first of them
	Markup       Rows     // entries that seem to have a bullet, quotes, brackets or a comment, and were read with them
	MarkupFirst  string   // the first of them
	Spaced       Rows     // entries that look like an ID with other text, and were read whole
	SpacedFirst  string   // the first of them
	Unsplit      bool     // column 1 was requested, and all lines were read whole as names with spaces
	Above        int      // lines that were skipped up to the header of a table
	Heading      string   // entry from the first row that may be a column name
	Unclear      string   // why the column that was selected by its name may be the wrong one
	Repeated     int      // of a table: how many rows have the same entry, if these are most of them
	OrgColumn    string   // of a table of users: the name of the column with their organizations
	WithoutOrg   Rows     // rows in which that column is empty, so that they match the user of every organization
	Empty        Rows     // rows that have values, but none in the column
	Joined       Rows     // lines that look like rows of the table, and were read as a part of a quoted value
	Quoted       Rows     // lines in quotation marks that were read whole, because of Format.Lines
	Several      Rows     // cells that seem to have several entries, and were read as one
	SeveralFirst string   // the first of them
	Grouped      Rows     // cells that seem to be numbers with thousands separators, and were read as they are
	Totals       Rows     // rows that seem to have totals, or the header again, and were read as entries
	Tabular      int      // first line that looks like a row of a table and was read as an entry; 0: none
	Back         []string // entries that were removed by hand and are in the text again, at most maxBack
	BackCount    int
	StayOff      Rows // entries that were left out because they must stay off the list
}

// Rows counts rows of one kind, and has the line numbers of the first maxLines.
type Rows struct {
	Count int
	Lines []int
}

func (r *Rows) add(line int) {
	if r.Count++; len(r.Lines) < maxLines {
		r.Lines = append(r.Lines, line)
	}
}

const (
	maxBack  = 20
	maxLines = 10
)

// reading is the state of one call of Load.
type reading struct {
	Options
	Report
	set        *Set
	spacing    spacing
	wordColumn *wordColumn // nil unless spaces or bars separate the columns
	org        string      // of the row that is being read
	line       int         // where the row that is being read begins
	leading    []string    // the first entries, at most looked
	spelled    []uint64    // hashes of users as they were written, if that differs from the canonical form, which is in set
}

// Load reads a list from text as people and spreadsheets save it: one entry per line, a JSON
// array, a YAML list, or a table with the entries in one column. An invalid line gives a [LineError].
func Load(dimension string, r io.Reader, o Options) (*Set, *Report, error) {
	s, err := newSet(dimension)
	if err != nil {
		return nil, nil, err
	}
	if o.Like != nil {
		s.key = o.Like.key
	}
	in := bufio.NewReaderSize(&lineEndChecker{from: textfile.NewReader(r), line: 1}, bufferBytes)
	sample, err := in.Peek(bufferBytes)
	if err != nil && err != io.EOF {
		return nil, nil, readError(err, 1)
	}
	x := &reading{Options: o, set: s}
	x.spacing = findSpacing(dimension, s.firstLines(sample))
	if o.Lines {
		err = x.lines(in, nil)
	} else {
		err = x.readAnyFormat(in, sample)
	}
	if err != nil {
		return nil, nil, err
	}
	if len(s.hashes) == 0 && x.Comments > 0 {
		return nil, nil, fmt.Errorf("%w (all %d lines start with #, which makes them comments)", ErrEmpty, x.Comments)
	}
	if x.Heading == "" && x.Above == 0 && !o.Lines && o.Column != AllColumns {
		x.Heading = unknownHeading(dimension, x.leading)
	}
	x.count()
	s.hashes = append(s.hashes, x.spelled...)
	set, err := s.seal()
	return set, &x.Report, err
}

// readAnyFormat reads a text in the format that its beginning shows.
func (x *reading) readAnyFormat(in *bufio.Reader, sample []byte) error {
	if array := jsonArray.FindSubmatch(sample); array != nil {
		return x.readJSON(in, array[1])
	}
	if err := foreign(sample, x.Strict); err != nil {
		return err
	}
	if x.Format.Column == "" {
		if x.Bullet = x.set.bulletOf(sample); x.Bullet != "" {
			return x.lines(in, nil)
		}
	}
	var err error
	x.wordColumn, err = x.findWordColumn(x.set.firstLines(sample))
	if err != nil {
		return err
	}
	if x.wordColumn != nil {
		return x.lines(in, nil)
	}
	in, emptied := x.skipCommentHeader(in, sample)
	sample, err = in.Peek(bufferBytes)
	if err != nil && err != io.EOF {
		return readError(err, 1)
	}
	t, err := x.layout(sample)
	if at, ok := errors.AsType[*LineError](err); ok {
		at.Line += emptied // layout counts rows
	}
	switch {
	case err != nil:
		return err
	case t != nil:
		return x.table(in, t)
	}
	return x.lines(in, x.set.tabular)
}

// count counts the entries. It must be called before the hashes of other spellings are added,
// so that a user in two spellings counts once.
func (x *reading) count() {
	sortHashes(x.set.hashes)
	if x.Column != "" {
		x.Repeated = majority(x.set.hashes)
	}
	x.set.hashes = slices.Compact(x.set.hashes)
	x.Entries, x.Added = len(x.set.hashes), len(x.set.hashes)
	if x.Like != nil {
		x.set.walk(x.Like, func(_ uint64, in, was bool) {
			if in && was {
				x.Added--
			}
		})
	}
}

// majority returns how often the hash occurs that makes up more than half of sorted; 0 if there is
// none, or it occurs less than three times.
func majority(sorted []uint64) int {
	if len(sorted) == 0 {
		return 0
	}
	h := sorted[len(sorted)/2]
	from, _ := slices.BinarySearch(sorted, h)
	n := 0
	for from+n < len(sorted) && sorted[from+n] == h {
		n++
	}
	if n < 3 || 2*n <= len(sorted) {
		return 0
	}
	return n
}

func readError(err error, line int) error {
	if bad, ok := errors.AsType[*textfile.Error](err); ok {
		return &LineError{Line: bad.Line, Detail: bad.Cause + "; " + bad.Fix}
	}
	return fmt.Errorf("cannot read line %d of the list: %w", line, err)
}

// foreign returns an error for other kinds of files, such as the error page of a server, which
// is easily saved instead of a list.
func foreign(sample []byte, strict bool) error {
	head := strings.ToLower(string(bytes.TrimSpace(sample[:min(len(sample), 512)])))
	for _, f := range []struct {
		begins, name string
		always       bool
	}{{"<!doctype html", "a web page", true}, {"<html", "a web page", true}, {"<?xml", "an XML document", true}, {"<", "a web page or another document", false},
		{"{", "a JSON object", false}} {
		if strings.HasPrefix(head, f.begins) && (f.always || strict) {
			return &LineError{Line: 1, Detail: "the file looks like " + f.name + ", so nothing was changed; use a file with one list entry per line"}
		}
	}
	return nil
}

// lines reads each line as an entry. Lines that begin with "#" are comments, unless Lines is
// set. tabular reports whether a line may be a row of a table; nil skips this check.
func (x *reading) lines(in *bufio.Reader, tabular func(string) bool) error {
	for n := 0; ; {
		text, err := wholeLines(in)
		if errors.Is(err, bufio.ErrBufferFull) {
			return &LineError{Line: n + 1, Detail: fmt.Sprintf("the line is longer than the limit of %d bytes; put each list entry on its own line", bufferBytes)}
		}
		if err != nil && err != io.EOF {
			return readError(err, n+1)
		}
		for line := range strings.Lines(text) {
			n++
			if err := x.takeLine(n, strings.TrimSpace(line), tabular); err != nil {
				return err
			}
		}
		if err == io.EOF {
			x.Last = strings.Clone(x.Last) // a copy, so that the text can be freed
			return nil
		}
	}
}

// takeLine adds the entry in line n, unless the line is empty or a comment.
func (x *reading) takeLine(n int, entry string, tabular func(string) bool) error {
	if entry == "" {
		return nil
	}
	if !x.Lines && (entry[0] == '#' || x.set.isComment(entry)) {
		x.Comments++
		return nil
	}
	if x.line = n; x.Bullet != "" {
		return lineError(n, x.takeBullet(entry))
	}
	if !x.Lines && entry[0] != '"' {
		entry = x.withoutComment(entry)
	}
	if x.wordColumn != nil {
		return x.takeWords(entry)
	}
	if isTotal(x.set.Dimension(), entry) {
		x.Totals.add(n)
	}
	if x.Lines && quotedValue(entry) {
		x.Quoted.add(n)
	}
	if tabular != nil && tabular(entry) {
		if x.Strict {
			return x.tabularError(entry)
		}
		x.Tabular = cmp.Or(x.Tabular, n)
	}
	if x.Strict && entry[0] == '"' && strings.Count(entry, `"`)%2 == 1 && x.set.Dimension() != "attributes" {
		return &LineError{Line: n, Detail: fmt.Sprintf("the list entry %.60q starts with a quotation mark that is not closed; close or remove it", entry)}
	}
	if err := x.refuseIDWithText(entry); err != nil {
		return err
	}
	if err := x.take(entry); err != nil {
		return lineError(n, err)
	}
	return nil
}

// withoutComment returns an entry without the comment after it, and reports the comment.
func (x *reading) withoutComment(line string) string {
	entry := x.set.cutComment(line)
	if len(entry) < len(line) {
		if x.Inline.add(x.line); x.Inline.Count == 1 {
			x.InlineFirst = strings.Clone(line)
		}
	}
	return entry
}

// tabularError refuses a line that looks like a row of a table, in a text that is read as lines.
func (x *reading) tabularError(entry string) error {
	if quotedValue(entry) {
		return &LineError{Line: x.line, Detail: fmt.Sprintf("%.60q is in quotation marks like a CSV value, but earlier lines are not; choose a column to read the file as CSV", entry[1:len(entry)-1]), Table: true, Quoted: true}
	}
	return &LineError{Line: x.line, Detail: fmt.Sprintf("%.60q looks like a table row, but earlier lines do not; choose the column that contains the %s, or load each line as one entry", entry, x.set.Dimension()), Table: true}
}

// quotedValue reports whether a line is one value of a CSV file in quotation marks.
func quotedValue(line string) bool {
	return len(line) > 1 && line[0] == '"' && line[len(line)-1] == '"' && !strings.Contains(strings.ReplaceAll(line[1:len(line)-1], `""`, ""), `"`)
}

// wholeLines returns all complete lines in the buffer. If there is none, it reads the next
// line. The error is that of bufio.Reader.ReadSlice.
func wholeLines(in *bufio.Reader) (string, error) {
	held, _ := in.Peek(in.Buffered())
	if end := bytes.LastIndexByte(held, '\n') + 1; end > 0 {
		text := string(held[:end])
		_, err := in.Discard(end)
		return text, err
	}
	line, err := in.ReadSlice('\n')
	return string(line), err
}

func lineError(line int, err error) error {
	if _, hasLine := errors.AsType[*LineError](err); hasLine || err == nil || errors.Is(err, ErrLong) {
		return err
	}
	return &LineError{Line: line, Detail: err.Error()}
}

// take adds one entry.
func (x *reading) take(entry string) error {
	if x.Strict && strings.HasPrefix(entry, fence) {
		return nil
	}
	if !x.Lines && x.set.dimension != ips && hasMarkup(entry) {
		if x.Markup.add(x.line); x.Markup.Count == 1 {
			x.MarkupFirst = strings.Clone(entry)
		}
	} else if x.isIDWithText(entry) {
		x.Spaced.add(x.line)
		if x.Spaced.Count == 1 {
			x.SpacedFirst = strings.Clone(entry)
		}
	}
	if x.OrgColumn != "" && x.org == "" {
		x.WithoutOrg.add(x.line)
	}
	entry = correction.JoinPair(x.org, entry)
	if x.Entry != nil {
		var err error
		if entry, err = x.Entry(entry); err != nil {
			return err
		}
	}
	s := x.set
	h, err := s.hash(entry)
	if err != nil {
		return err
	}
	hashes := [2]uint64{h, h}
	if f, ok := s.folded(entry); ok {
		hashes[1] = sum(s.key, f)
	}
	if x.Cleared[hashes[0]] || x.Cleared[hashes[1]] {
		x.StayOff.add(x.line)
		return nil
	}
	_, asWritten := x.Cleared[hashes[0]]
	_, asFolded := x.Cleared[hashes[1]]
	// A removal in another spelling leaves the hash of this one, so an entry is listed only with both.
	if (asWritten || asFolded) && (x.Keep || x.Like == nil || !x.Like.find(hashes[0]) || !x.Like.find(hashes[1])) {
		if x.BackCount++; len(x.Back) < maxBack && !slices.Contains(x.Back, entry) {
			x.Back = append(x.Back, strings.Clone(entry))
		}
		if x.Keep {
			return nil
		}
	}
	if s.hashes = append(s.hashes, hashes[1]); hashes[1] != hashes[0] {
		x.spelled = append(x.spelled, hashes[0])
	}
	if len(s.hashes)+len(x.spelled) > MaxEntries {
		return ErrLong
	}
	if len(x.leading) < looked {
		x.leading = append(x.leading, strings.Clone(entry))
	}
	if x.First == "" {
		x.First = strings.Clone(entry)
	}
	x.Last = entry
	return nil
}
