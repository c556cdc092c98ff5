package usage

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/internal/lib/textfile"
	"andon/internal/lib/words"
)

// Header names the columns of a usage file.
const Header = "time,org,key,requests,tokens,spend"

const maxTitleLines = 20 // lines above the header

// Replayed is the result of replaying a usage file.
type Replayed struct {
	Signals     []Finding `json:"signals"`
	Rows        int64     `json:"-"`
	Established bool      `json:"-"` // some caller had enough history for the rules to apply
}

// Replay checks a usage file in CSV, including its last interval. It holds one line in memory at a time.
func Replay(file io.Reader) (*Replayed, error) {
	var (
		d      Detector
		format *layout
		last   time.Time
		out    Replayed
	)
	check := func(until time.Time) {
		out.Signals = append(out.Signals, d.Check(until)...)
		out.Established = out.Established || len(d.peers) > 0
	}
	lines, n := bufio.NewScanner(textfile.NewReader(file)), 1
	lines.Split(scanLine)
	for ; lines.Scan() && lines.Err() == nil && (format != nil || n <= maxTitleLines); n++ {
		line := lines.Text()
		if format == nil {
			format = parseHeader(line)
			continue
		}
		if strings.Trim(line, " \t,;|\"\x1a") == "" || line == format.header {
			continue
		}
		r, err := format.parseRow(line)
		switch {
		case err != nil:
			return nil, fmt.Errorf("line %d: %w", n, err)
		case r.at.Before(last):
			return nil, fmt.Errorf("line %d: the time %s is before that of the previous row; sort the file by time, oldest first", n, r.at.Format(time.RFC3339))
		case r.at.Truncate(Interval).After(last):
			check(r.at)
		}
		d.Add(r.at, r.org, r.key, r.used)
		last, out.Rows = r.at, out.Rows+1
	}
	check(last.Add(Interval))
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return nil, fmt.Errorf("line %d: the line exceeds the limit of 64 KiB; check that the file is CSV", n)
	case err != nil:
		return nil, err
	case format == nil:
		return nil, errors.New("line 1: the header is missing, or does not name each column once; start the file with " + Header)
	case d.Skipped > 0:
		return nil, fmt.Errorf("the file has more than %s active API keys and organizations; split it by organization", words.Number(MaxCallers))
	}
	return &out, nil
}

// scanLine is bufio.ScanLines, but also ends a line at a lone carriage return, as spreadsheets on a Mac do.
func scanLine(data []byte, atEOF bool) (int, []byte, error) {
	if i := bytes.IndexAny(data, "\r\n"); i >= 0 && i+1 < len(data) && data[i] == '\r' && data[i+1] != '\n' {
		return i + 1, data[:i], nil
	}
	return bufio.ScanLines(data, atEOF)
}

// layout is what the header says about the rows.
type layout struct {
	header    string
	separator rune
	columns   []int // the position of each column of Header
	width     int
}

// parseHeader returns nil if a line is not the header. Columns may come in any order, and others are ignored.
func parseHeader(line string) *layout {
	for _, separator := range ",;\t|" {
		l := &layout{header: line, separator: separator}
		cells, _ := l.splitCells(strings.ToLower(line)) // a title need not be valid CSV
		for name := range strings.SplitSeq(Header, ",") {
			i := slices.Index(cells, name)
			if slices.Contains(cells[i+1:], name) {
				return nil
			}
			l.columns = append(l.columns, i)
		}
		if l.width = len(cells); !slices.Contains(l.columns, -1) {
			return l
		}
	}
	return nil
}

func (l *layout) splitCells(line string) (cells []string, err error) {
	if cells = strings.Split(line, string(l.separator)); strings.Contains(line, `"`) {
		r := csv.NewReader(strings.NewReader(strings.TrimRight(line, " ")))
		r.Comma, r.TrimLeadingSpace = l.separator, l.separator != '\t'
		if cells, err = r.Read(); err != nil {
			return nil, errors.New("a quotation mark is misplaced or not closed; put each row on one line, and quote only whole values")
		}
	}
	for i := range cells {
		cells[i] = strings.TrimSpace(cells[i])
	}
	return cells, nil
}

type row struct {
	at       time.Time
	org, key string
	used     Amounts
}

func (l *layout) parseRow(line string) (r row, err error) {
	cells, err := l.splitCells(line)
	if err != nil {
		return r, err
	}
	if len(cells) <= slices.Max(l.columns) || strings.Join(cells[min(l.width, len(cells)):], "") != "" {
		return r, fmt.Errorf("the row has %s, but the header has %d; give one for each column, and quote any that contains %q", words.Plural(int64(len(cells)), "value"), l.width, l.separator)
	}
	at := cells[l.columns[0]]
	for _, zone := range []string{"Z07:00", "Z0700", "Z07", " UTC"} { // Databases export the last three.
		if r.at, err = time.Parse("2006-01-02 15:04:05"+zone, dateEnd.ReplaceAllString(strings.ToUpper(at), "$1 ")); err == nil {
			break
		}
	}
	if err != nil || r.at.Unix() < 0 {
		return r, fmt.Errorf("%q is not a valid time; use RFC 3339 with a time zone, such as 2030-01-31T14:00:00Z", words.Shorten(at, 40))
	}
	if r.org, r.key = cells[l.columns[1]], cells[l.columns[2]]; r.org == "" && r.key == "" {
		return r, errors.New("the row has neither an org nor a key; give at least one of them")
	}
	for m, name := range metrics {
		text := cells[l.columns[3+m]]
		if r.used[m], err = l.parseAmount(text, units[m]); err != nil {
			return r, fmt.Errorf("%q in the column %s %w", words.Shorten(text, 40), name, err)
		}
	}
	return r, nil
}

var (
	numberMarks  = strings.NewReplacer("$", "", "\u00a0", " ", "\u202f", " ", "'", " ", "’", " ")
	dateEnd      = regexp.MustCompile(`^(.{10})T`)
	oneGroup     = regexp.MustCompile(`^[1-9]\d{0,2}[.,]\d{3}$`)
	decimalPoint = regexp.MustCompile(`^(\d*|[1-9]\d{0,2}([, ]\d{3})+)(\.\d*)?([eE][-+]?\d+)?$`)
	decimalComma = regexp.MustCompile(`^(\d*|[1-9]\d{0,2}([. ]\d{3})+)(,\d+)?([eE][-+]?\d+)?$`)
	fromPoint    = strings.NewReplacer(",", "", " ", "")
	fromComma    = strings.NewReplacer(".", "", " ", "", ",", ".")
)

// parseAmount reads a number as a spreadsheet writes it. An empty cell is zero.
func (l *layout) parseAmount(text string, unit float64) (int64, error) {
	switch text = strings.TrimSpace(numberMarks.Replace(text)); {
	case text == "":
		return 0, nil
	case l.separator != ',' && oneGroup.MatchString(text) && (l.separator == ';' || unit == 1 || strings.Contains(text, ",")):
		return 0, errors.New("could have either decimals or a thousands separator; remove the separator, or add a fourth decimal")
	case decimalPoint.MatchString(text):
		text = fromPoint.Replace(text)
	case decimalComma.MatchString(text):
		text = fromComma.Replace(text)
	default:
		text = ""
	}
	x, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil || x > 1e12:
		return 0, errors.New("is not valid; use a number from 0 to 1e12")
	case unit == 1 && x != math.Trunc(x):
		return 0, errors.New("is not a whole number; round it, or remove its thousands separator")
	}
	return int64(math.Round(x * unit)), nil
}
