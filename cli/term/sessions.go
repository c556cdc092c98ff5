package term

import (
	"fmt"
	"strings"

	"andon/correction"
)

// Sessions names the sessions that a correction reaches, and says if there are more that it does
// not reach; "" if there are none.
func Sessions(reached []correction.Session, more bool) string {
	const shown = 10
	var ids []string
	for _, s := range reached[:min(len(reached), shown)] {
		ids = append(ids, Tidy(Shorten(s.ID, 80)))
	}
	text := strings.Join(ids, ", ")
	if n := len(reached) - shown; n > 0 {
		text += fmt.Sprintf(" and %s more (-o json lists all)", Number(int64(n)))
	}
	if more {
		text += "; NOT all that they started, which are too many: to be sure, block their key or user"
	}
	return text
}
