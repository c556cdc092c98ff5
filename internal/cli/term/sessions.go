package term

import (
	"fmt"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/words"
)

// Sessions names the sessions that a correction reaches, and says if there are more that it does
// not reach; "" if there are none.
func Sessions(reached []correction.Session, more bool) string {
	const shown = 10
	var ids []string
	several := slices.ContainsFunc(reached, func(s correction.Session) bool { return s.Org != reached[0].Org })
	for _, s := range reached[:min(len(reached), shown)] {
		id := words.Shorten(s.ID, 80)
		if several {
			id += " (" + words.Shorten(Dash(s.Org), 40) + ")"
		}
		ids = append(ids, Tidy(id))
	}
	text := strings.Join(ids, ", ")
	if n := len(reached) - shown; n > 0 {
		text += fmt.Sprintf(" and %s more (-o json lists all)", words.Number(int64(n)))
	}
	if more {
		text += ". These sessions started too many others to include them all, so block their API key or user to be sure"
	}
	return text
}
