package thread

import (
	"testing"

	"andon/internal/domain/execution/notice"
)

func TestSaysTheSame_KeepsPartlyApprovedNoticeOfEarlierRelease(t *testing.T) {
	t.Parallel()
	pending := &notice.Notice{ReleasedBy: []string{"op-1"}, Kind: notice.Last, Audience: notice.Authorities, Needs: 2,
		Text: "Hello {you},\n\nThe restrictions that we wrote to you about no longer apply, since 10:00.\nAny other restriction stays in force."}
	for until, want := range map[string]bool{"10:00": true, "11:00": false} {
		draft := pending.Written
		_, draft.Text = Write(nil, draft.Audience, draft.Kind, &notice.Fields{You: notice.YouMark, Since: "09:00", Until: until})
		if got := SaysTheSame(&pending.Written, &draft, nil); got != want {
			t.Errorf("same = %v for %q, want %v", got, draft.Text, want)
		}
	}
}
