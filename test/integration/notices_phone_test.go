package integration

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestStaffWithOnlyAPhoneNumberAreListedToBeCalled(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.apply(`{kind: webhook, address: "HOOKS/ann", exercise: true}`, `{kind: phone, address: "+1 555 010 0199"}`)
		w.pull("")
		w.says("/notices/unanswered?call=true", "+1 555 010 0199")
	})
}
