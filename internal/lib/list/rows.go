package list

import (
	"bytes"
	"io"
	"slices"
	"strings"
)

// Row is a row of a table, with the line on which it begins.
type Row struct {
	Line  int
	Cells []string
}

// ReadTable reads a CSV or TSV text for callers that need all columns. The first row that it returns is the header,
// which isHeader recognizes; there is none if the text has no such header. It skips titles above the header, empty
// rows and repeated headers.
func ReadTable(text []byte, isHeader func(cells []string) bool) ([]Row, error) {
	text = append(slices.Clip(text), '\n') // so that an open quotation mark in the last row is noticed
	for _, comma := range ",;\t|" {
		t := &table{comma: comma}
		first, err := t.sample(text)
		if err != nil || len(first) == 0 {
			return nil, err
		}
		for _, at := range headerRows(first) {
			if isHeader(first[at]) {
				t.skip, t.width = at, len(first[at])
				return t.readRows(text)
			}
		}
	}
	return nil, nil
}

func (t *table) readRows(text []byte) (rows []Row, err error) {
	in := t.reader(bytes.NewReader(text))
	for n := 0; ; n++ {
		from := in.InputOffset()
		cells, err := in.Read()
		if err == io.EOF {
			return rows, nil
		} else if err != nil {
			return nil, csvError(err)
		}
		if err := t.sound(cells, in, text[from:in.InputOffset()]); err != nil {
			return nil, err
		}
		if n >= t.skip && strings.TrimSpace(strings.Join(cells, "")) != "" && (rows == nil || !slices.Equal(cells, rows[0].Cells)) {
			line, _ := in.FieldPos(0)
			rows = append(rows, Row{line, cells})
		}
	}
}
