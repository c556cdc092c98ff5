// Package reportfile writes a usage report as a CSV file for a spreadsheet.
package reportfile

import (
	"bytes"
	"encoding/csv"
	"strconv"
	"strings"

	"andon/api"
)

// byteOrderMark makes Excel read the file as UTF-8.
const byteOrderMark = "\ufeff"

var header = []string{"org", "key", "model", "requests", "served", "input_tokens", "output_tokens", "cost", "estimated", "unpriced"}

// Encode returns a header and a line for each row. An unknown cost is an empty cell.
func Encode(rows []api.CustomerTotal) []byte {
	file := bytes.NewBufferString(byteOrderMark)
	lines := [][]string{header}
	for i := range rows {
		row := &rows[i]
		cost := ""
		if row.Cost != nil {
			cost = strconv.FormatFloat(*row.Cost, 'f', -1, 64)
		}
		lines = append(lines, []string{
			keepAsText(row.Org), keepAsText(row.Key), keepAsText(row.Model),
			formatCount(row.Requests), formatCount(row.Served), formatCount(row.InputTokens), formatCount(row.OutputTokens),
			cost, formatCount(row.Estimated), formatCount(row.Unpriced),
		})
	}
	_ = csv.NewWriter(file).WriteAll(lines) // A buffer cannot fail.
	return file.Bytes()
}

func formatCount(n int64) string { return strconv.FormatInt(n, 10) }

// keepAsText puts an apostrophe before a name that a spreadsheet would run as a formula. Spreadsheets can also split a
// line at semicolons and tabs, and ignore leading spaces.
func keepAsText(name string) string {
	var out strings.Builder
	mayBeginCell := true
	for _, r := range name {
		if mayBeginCell && strings.ContainsRune("=+-@", r) {
			out.WriteByte('\'')
		}
		mayBeginCell = strings.ContainsRune(";\t\r\n", r) || mayBeginCell && r == ' '
		out.WriteRune(r)
	}
	return out.String()
}
