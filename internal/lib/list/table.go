package list

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"andon/internal/lib/slicesx"
)

// table says how to read a text with columns.
type table struct {
	comma  rune
	skip   int    // rows above the entries, including the header
	column int    // from 0; -1: all columns
	width  int    // number of columns by the header; 0: there is none
	name   string // name or number of the column, for messages
	likely string // value in the first row of a column given by number, if that row may be a header
}

// looked is how many rows are read to recognise the layout of a table.
const looked = 20

// headers are the usual names of a dimension's column, in lower case and without blanks and
// dashes; the clearest names first.
var headers = map[string][][]string{
	"users":      {{"userid", "user", "users", "enduser", "enduserid"}, {"username", "uid", "login"}, {"accountid", "account", "customerid"}, {"id"}},
	"orgs":       {{"orgid", "org", "orgs"}, {"organisation", "organization", "organisationid", "organizationid"}, {"tenant", "tenantid", "company"}, {"id"}},
	"keys":       {{"keyid", "key", "keys", "apikeyid"}, {"id"}},
	"ips":        {{"ip", "ips", "ipaddress", "ipaddr"}, {"address", "addr", "cidr", "network", "prefix", "clientip", "sourceip"}},
	"attributes": {{"attribute", "attributes"}},
	"tiers":      {{"tier", "tiers"}, {"plan"}},
}

// subjects are names of columns that may hold the entries, too. They matter if the only column
// from headers is called "id", as that may be a row number.
var subjects = []string{"customer", "customername", "client", "clientid", "clientname", "member", "memberid", "subscriber", "subscriberid",
	"person", "personid", "employee", "employeeid", "subject", "subjectid", "apikey"}

// alone are names that head a list with one column, although a table may have the entries elsewhere.
var alone = slices.Concat(emails, []string{"name", "fullname"}, subjects)

var emails = []string{"email", "emailaddress", "mail"}

func plainName(cell string) string {
	return strings.Map(func(r rune) rune {
		if r == ' ' || r == '_' || r == '-' || r == '.' {
			return -1
		}
		return r
	}, strings.ToLower(strings.TrimSpace(cell)))
}

// heading returns the column of a dimension in a row that may be a header; -1 if no cell has
// one of the usual names, or several have.
func heading(dimension string, row []string) int {
	for _, rank := range headers[dimension] {
		found := -1
		for i, cell := range row {
			for _, name := range rank {
				if plainName(cell) == name {
					if found >= 0 {
						return -1
					}
					found = i
				}
			}
		}
		if found >= 0 {
			return found
		}
	}
	return -1
}

// headerRows returns the indexes of rows that may be the header, the likeliest first. Titles
// and comments above a header have only one value per row.
func headerRows(rows [][]string) []int {
	at := slices.IndexFunc(rows, func(row []string) bool {
		values := slicesx.Count(row, func(cell string) bool { return strings.TrimSpace(cell) != "" })
		return values > 1 && !strings.HasPrefix(row[0], "# ")
	})
	if at > 0 {
		return []int{at, 0}
	}
	return []int{0}
}

// competes reports whether the column other may hold the entries instead of the chosen one; both
// are plain names. blanks says that values of the chosen one have blanks, as display names do.
func competes(dimension, chosen, other string, blanks bool) bool {
	usual := heading(dimension, []string{other}) == 0
	switch {
	case chosen == "id":
		return slices.Contains(subjects, other)
	case strings.HasSuffix(chosen, "id"):
		return false
	case chosen == "username" || blanks:
		return usual || dimension == "users" && (slices.Contains(emails, other) || slices.Contains(subjects, other))
	}
	return usual && other != "id" && (strings.HasSuffix(other, "id") || other == "account")
}

// unclear returns why a column may be the wrong one although its name fits; "" if there is no
// doubt.
func unclear(dimension string, header []string, column int, below [][]string) string {
	blanks := slices.ContainsFunc(below, func(row []string) bool {
		value := strings.TrimSpace(cellAt(row, column))
		return strings.Contains(value, " ") && !isTotal(dimension, value) && cellAt(header, column) != cellAt(row, column)
	})
	for i, cell := range header {
		if i != column && competes(dimension, plainName(header[column]), plainName(cell), blanks) {
			return fmt.Sprintf("the list entries could be in either column %.40q or %.40q", header[column], cell)
		}
	}
	if len(header) < 2 || len(below) < 2 {
		return ""
	}
	first := 0
	for i, row := range below {
		n, err := strconv.Atoi(strings.TrimSpace(cellAt(row, column)))
		if i == 0 {
			first = n
		}
		if err != nil || first > 2 || n != first+i {
			return ""
		}
	}
	return fmt.Sprintf("the column %.40q seems to contain row numbers instead of caller IDs", header[column])
}

// cellAt returns a value of a row, or "" if the row is too short.
func cellAt(row []string, column int) string {
	if column >= 0 && column < len(row) {
		return row[column]
	}
	return ""
}

// tabular reports whether a line of a plain list may be a row of a table.
func (s *Set) tabular(line string) bool {
	if dimensions[s.dimension] == "attributes" { // their values are free text
		return strings.HasPrefix(line, `"`) || strings.Contains(line, "\t")
	}
	return strings.ContainsAny(line, ",;\t") || len(line) > 1 && line[0] == '"' && line[len(line)-1] == '"'
}

// layout recognises the layout from the beginning of a text. It returns nil for a plain list.
func (x *reading) layout(sample []byte) (*table, error) {
	dimension := x.set.Dimension()
	if len(sample) == bufferBytes { // the last line may be incomplete
		sample = sample[:bytes.LastIndexByte(sample, '\n')+1]
	}
	lines := x.set.firstLines(sample)
	if len(lines) == 0 {
		return nil, nil
	}
	t := &table{comma: delimiter(lines)}
	sep, declared := strings.CutPrefix(lines[0], "sep=") // a line that spreadsheets write for other spreadsheets
	if declared = declared && len(sep) == 1; declared {
		t.comma = rune(sep[0])
	}
	rows, err := t.sample(sample)
	if err != nil {
		return nil, err
	}
	base := 0
	if declared && len(rows) > 1 {
		base, rows, t.skip = 1, rows[1:], 1
	}
	if column := x.Format.Column; column != "" {
		return t, t.choose(dimension, column, rows, base)
	}
	if i, c, found := x.findHeader(rows); found {
		row := rows[i]
		t.skip, t.column, t.width, t.name = base+i+1, c, len(row), strings.TrimSpace(row[c])
		if x.Unclear = unclear(dimension, row, c, rows[i+1:]); x.Unclear != "" && x.Strict {
			return nil, &LineError{Line: t.skip, Detail: x.Unclear + "; choose the column by name or number", Table: true}
		}
		return t, nil
	}
	tabular := len(lines) == 1 && t.comma == ' ' || slices.ContainsFunc(lines, x.set.tabular)
	if !tabular || !x.Strict {
		return nil, nil
	}
	// Without a header, the column is clear if all others are empty.
	c, other := onlyColumn(rows)
	if other >= 0 {
		row := rows[other]
		return nil, &LineError{Line: base + other + 1, Detail: fmt.Sprintf("the row %.60q has %d values, and no header shows which column contains the %s; choose a column by name or number, use %q for every column, or load each line as one entry",
			strings.Join(row, string(t.comma)), len(row), dimension, AllColumns), Table: true}
	}
	t.column, t.name = c, strconv.Itoa(c+1)
	return t, nil
}

// firstLines returns the first lines of a text that are neither empty nor comments, without comments at their ends.
func (s *Set) firstLines(sample []byte) (lines []string) {
	for line := range strings.Lines(string(sample)) {
		if line = strings.TrimSpace(line); line != "" && !s.isComment(line) && (line[0] != '#' || strings.ContainsAny(line, ",;\t")) {
			lines = append(lines, s.cutComment(line))
		}
		if len(lines) == looked {
			break
		}
	}
	return lines
}

// findHeader returns the row and the column of the heading above the list's entries.
func (x *reading) findHeader(rows [][]string) (row, column int, found bool) {
	dimension := x.set.Dimension()
	for _, i := range headerRows(rows) {
		c := heading(dimension, rows[i])
		if len(rows[i]) == 1 {
			if !x.Strict || len(rows) == 1 {
				continue // it may be an entry
			}
			if c < 0 && (dimension == "users" || dimension == "orgs") && slices.Contains(alone, plainName(rows[i][0])) {
				c = 0
			}
		}
		if c >= 0 {
			return i, c, true
		}
	}
	return 0, 0, false
}

// onlyColumn returns the column of the first value, and the first row that has a value in another
// column, or -1.
func onlyColumn(rows [][]string) (column, other int) {
	column = -1
	for i, row := range rows {
		for c, cell := range row {
			switch {
			case strings.TrimSpace(cell) == "":
			case column < 0:
				column = c
			case column != c:
				return column, i
			}
		}
	}
	return max(column, 0), -1
}

// delimiter returns the character that separates the columns of most lines.
func delimiter(lines []string) rune {
	best, most := ',', 0
	for _, d := range []rune{'\t', ';', ','} {
		n := slicesx.Count(lines, func(line string) bool { return strings.ContainsRune(line, d) })
		if n > most {
			best, most = d, n
		}
	}
	if most == 0 && len(lines) == 1 && len(strings.Fields(lines[0])) > 2 {
		return ' ' // all entries are on one line
	}
	return best
}

func (t *table) reader(r io.Reader) *csv.Reader {
	in := csv.NewReader(r)
	in.Comma, in.FieldsPerRecord, in.LazyQuotes = t.comma, -1, true
	return in
}

// sample reads the first rows.
func (t *table) sample(text []byte) (rows [][]string, err error) {
	in := t.reader(bytes.NewReader(text))
	for len(rows) < looked {
		row, err := in.Read()
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil, csvError(err)
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// choose selects the column that was requested by its name in the header or by its number.
func (t *table) choose(dimension, column string, rows [][]string, base int) error {
	t.name = column
	if column == AllColumns {
		t.column = -1
		return nil
	}
	number, notNumber := strconv.Atoi(column)
	heads, widest := headerRows(rows), 0
	for _, i := range heads {
		c, err := named(rows[i], column)
		if err != nil {
			return &LineError{Line: base + i + 1, Detail: err.Error()}
		}
		if c >= 0 && (notNumber != nil || isName(rows[i+1:], c)) {
			t.skip, t.column, t.width, t.name = base+i+1, c, len(rows[i]), strings.TrimSpace(rows[i][c])
			return nil
		}
	}
	for _, row := range rows {
		widest = max(widest, len(row))
	}
	if notNumber != nil || number < 1 || number > widest {
		return &LineError{Line: 1, Detail: fmt.Sprintf("there is no column %.40q in the row %.100q; use a name from the header, or a number from 1 to %d", column, rows[heads[0]], widest)}
	}
	t.column = number - 1
	first := rows[heads[0]]
	switch cell := strings.TrimSpace(cellAt(first, t.column)); {
	case heading(dimension, []string{cell}) == 0:
		t.skip = base + heads[0] + 1
	case len(rows) > 1 && !strings.ContainsAny(strings.Join(first, ""), "0123456789@"):
		t.likely = cell
	}
	return nil
}

// named returns the column with this name in a header: the exact match, or else the only
// column whose name differs just in case, blanks or dashes; -1 if there is none.
func named(header []string, name string) (int, error) {
	found := -1
	for i, cell := range header {
		switch {
		case strings.TrimSpace(cell) == name:
			return i, nil
		case plainName(cell) != plainName(name) || plainName(name) == "":
		case found >= 0:
			return -1, fmt.Errorf("several columns are named %.40q; choose the column by its number instead", name)
		default:
			found = i
		}
	}
	return found, nil
}

// isName reports whether a number in the first row is the column's name. It is not if the rows
// below have numbers in that column, too.
func isName(below [][]string, column int) bool {
	return len(below) > 0 && !slices.ContainsFunc(below, func(row []string) bool {
		_, err := strconv.ParseFloat(strings.TrimSpace(cellAt(row, column)), 64)
		return err == nil
	})
}

func csvError(err error) error {
	if bad, ok := errors.AsType[*csv.ParseError](err); ok {
		return &LineError{Line: bad.Line, Detail: bad.Err.Error()}
	}
	return readError(err, 1)
}

// table reads the entries of a table.
func (x *reading) table(r *bufio.Reader, t *table) error {
	x.Column, x.Heading = t.name, t.likely
	if t.width != 1 { // The other columns say nothing about the words in this one.
		x.spacing = spacing{}
	}
	text := &source{r: r}
	in := t.reader(text)
	in.ReuseRecord = true
	orgColumn := -1
	width := t.width // without a header: of the first row that has several values
	for n := 0; ; n++ {
		from := in.InputOffset()
		row, err := in.Read()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return csvError(err)
		}
		written := text.cut(from, in.InputOffset())
		if x.Strict {
			if err := t.sound(row, in, written); err != nil {
				return err
			}
		}
		if x.line, _ = in.FieldPos(0); width < 2 {
			width = len(row)
		}
		for _, below := range t.joined(row, written, width) {
			x.Joined.add(x.line + below)
		}
		if n == t.skip-1 && x.set.Dimension() == "users" { // the header
			orgColumn = findOrgColumn(row, t.column)
			x.OrgColumn = strings.Clone(strings.TrimSpace(cellAt(row, orgColumn)))
		}
		if n < t.skip {
			x.Above++
			continue
		}
		if len(row) == 1 && !bytes.Contains(written, []byte(`"`)) && !x.set.isComment(row[0]) {
			if err := x.refuseIDWithText(x.set.cutComment(strings.TrimSpace(row[0]))); err != nil {
				return err
			}
		}
		if t.noCaller(x.set.Dimension(), row) {
			x.Totals.add(x.line)
		}
		x.org = strings.TrimSpace(cellAt(row, orgColumn))
		if err := x.takeRow(row, t.column); err != nil {
			return err
		}
	}
}

// takeRow adds the entry in one column of a row, or in each column if column is negative.
func (x *reading) takeRow(row []string, column int) error {
	comment := x.set.isComment(row[0])
	if comment && (len(row) == 1 || x.set.dimension == ips && column == 0) {
		x.Comments++
		return nil
	}
	if column < 0 {
		for _, cell := range row {
			if err := x.cell(cell); err != nil {
				return err
			}
		}
		return nil
	}
	cell := cellAt(row, column)
	if len(row) == 1 {
		cell = x.withoutComment(cell)
	}
	if strings.TrimSpace(cell) == "" && strings.TrimSpace(strings.Join(row, "")) != "" && !comment {
		x.Empty.add(x.line)
	}
	return x.cell(cell)
}

// findOrgColumn returns the column with the organizations in the header of a table of users, or -1. entries is the
// column that is read. A company is usually a name for people to read, which would match no caller.
func findOrgColumn(header []string, entries int) int {
	at := heading("orgs", header)
	if at < 0 || at == entries || entries < 0 || slices.Contains([]string{"id", "company"}, plainName(header[at])) {
		return -1
	}
	return at
}

func (x *reading) cell(cell string) error {
	if cell = strings.TrimSpace(cell); cell == "" {
		return nil
	}
	if err := x.checkCell(cell); err != nil {
		return err
	}
	if err := x.take(strings.Clone(cell)); err != nil {
		return lineError(x.line, err)
	}
	return nil
}
