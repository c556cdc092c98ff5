package words

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
)

// The errors of ReadList.
var (
	ErrQuote = errors.New("a quoted value cannot be read")
	ErrEmpty = errors.New("a value is empty")
)

// quotedItem matches a first item in double quotes, which may follow a name and =, up to its comma.
var quotedItem = regexp.MustCompile(`^(\s*(?:[\w-]+=)?"(?:[^"\\]|\\.)*"\s*)(?:,|$)`)

// SplitList splits a text at the commas that are not inside a quoted value.
func SplitList(text string) (items []string) {
	for {
		item, _, _ := strings.Cut(text, ",")
		if quoted := quotedItem.FindStringSubmatch(text); quoted != nil {
			item = quoted[1]
		}
		if items = append(items, item); len(item) == len(text) {
			return items
		}
		text = text[len(item)+1:]
	}
}

// ReadList splits a text at its commas. A value in double quotes is read as a Go string, as Condition writes it.
func ReadList(text string) ([]string, error) {
	all := SplitList(text)
	for i := range all {
		all[i] = strings.TrimSpace(all[i])
		if strings.HasPrefix(all[i], `"`) {
			value, err := strconv.Unquote(all[i])
			if err == nil {
				all[i] = value
			} else if strings.Contains(text, ",") {
				return nil, ErrQuote
			}
		}
		if all[i] == "" {
			return nil, ErrEmpty
		}
	}
	return all, nil
}
