package term

import (
	"strconv"
	"strings"

	"andon/internal/lib/words"
)

// Tidy replaces control characters in a text and puts it on one line.
func Tidy(text string) string { return replaceControls(oneLine.Replace(text)) }

var oneLine = strings.NewReplacer("\n", " ", "\t", " ")

// Percent is words.Percent.
func Percent(share float64) string { return words.Percent(share) }

func Because(reason string) string {
	if reason == "" {
		return ""
	}
	return " (" + reason + ")"
}

func Dash[S ~string](s S) string {
	if s == "" {
		return "-"
	}
	return string(s)
}

func Entries(n uint64) string {
	if n == 1 {
		return "1 entry"
	}
	return strconv.FormatUint(n, 10) + " entries"
}
