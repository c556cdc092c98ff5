package draft

import (
	"fmt"
	"testing"

	"andon/internal/domain/execution/notice"
)

func TestUnansweredNoticesAreFoldedByAudience(t *testing.T) {
	f := late(t, stopLarge)
	f.Notices, f.Silent = nil, map[string][]string{}
	for i := range 9 {
		n := notice.Notice{ID: fmt.Sprint("n-", i+1), Kind: notice.Update, Audience: notice.Staff, Count: 2, ReleasedAt: minute(140 + i), Totals: &notice.Totals{Sent: 2}}
		switch f.Silent[n.ID] = []string{"ann"}; i {
		case 3:
			f.Silent[n.ID], n.Totals = []string{"bea"}, &notice.Totals{Sent: 1, Failed: 1}
		case 8:
			n.Audience = notice.Dependants
		}
		f.Notices = append(f.Notices, n)
	}
	got := Make(f).Unanswered
	if len(got) != 2 {
		t.Fatal(formatFlowYAML(got))
	}
	has(t, got[0].Text, "8 notices", "staff", "n-1, n-2", "n-8", "ann, bea", "confirmed for every recipient: n-4.")
	has(t, got[1].Text, "n-9")
}
