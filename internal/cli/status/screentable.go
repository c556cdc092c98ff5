package status

import (
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"andon/internal/cli/term"
)

const columnGap = "  "

// addTable adds a table whose first row is the heading. nounOf says what each of the other rows counts as.
func (s *screen) addTable(rows [][]string, weight int, nounOf func(row int) string) {
	widths := chooseWidths(rows[:min(len(rows), screenRows)])
	part := s.addSection(section{heading: formatRow(rows[0], rows[0], widths, 1), weight: weight, isApart: true})
	for i, row := range rows[1:] {
		if i >= screenRows {
			s.countOmitted(nounOf(i), 1)
			continue
		}
		s.addBlock(part, block{noun: nounOf(i), lines: formatRow(rows[0], row, widths, screenRows), brief: formatRow(rows[0], row, widths, briefLines)})
	}
}

// dropColumns removes the columns with these headings from a table.
func dropColumns(rows [][]string, headings ...string) {
	for _, heading := range headings {
		column := slices.Index(rows[0], heading)
		for i := range rows {
			rows[i] = slices.Delete(rows[i], column, column+1)
		}
	}
}

// chooseWidths narrows the widest columns until a table fits the screen.
func chooseWidths(rows [][]string) []int {
	widths := make([]int, len(rows[0]))
	total := len(columnGap) * (len(widths) - 1)
	for column := range widths {
		for _, row := range rows {
			widths[column] = max(widths[column], ansi.StringWidth(term.Tidy(row[column])))
		}
		total += widths[column]
	}
	for range total - screenColumns {
		widths[slices.Index(widths, slices.Max(widths))]--
	}
	return widths
}

// formatRow wraps each cell within its column.
func formatRow(headings, row []string, widths []int, maxLines int) (lines []term.Text) {
	start := 0
	for column, cell := range row {
		for i, text := range term.WrapText(term.Tidy(cell), widths[column], maxLines) {
			if i == len(lines) {
				lines = append(lines, term.Text{})
			}
			if text == "" {
				continue
			}
			value := term.TextOf(text)
			if headings[column] == "STATE" || headings[column] == "VERDICT" {
				value = term.TextOf(term.Status(text))
			}
			padding := strings.Repeat(" ", max(0, start-ansi.StringWidth(lines[i].Plain())))
			lines[i] = term.Textf("%s%s%s", lines[i], padding, value)
		}
		start += widths[column] + len(columnGap)
	}
	return lines
}
