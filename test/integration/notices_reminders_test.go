package integration

import (
	"strings"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
)

func TestAReminderReachesTheOwnerAndThenACommander(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.do(201, "POST /operators", `{"name":"bea","role":"commander"}`, nil)
		w.apply("  - {name: press,", `  - {name: bea, channels: [{kind: webhook, address: "HOOKS/bea"}]}`+"\n  - {name: press,")
		w.do(201, "POST /corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"users":["eve"]},"review_in":"1h","reason":"r"}`, nil)
		w.ahead.Add(int64(61 * time.Minute))
		if m := w.hears("ann", "update"); !strings.HasSuffix(m.Subject, "still needed? Its reminder date has passed.") || !strings.Contains(m.Text, "andon corrections extend c-1 --remind-in") {
			t.Errorf("%+v", m)
		}
		w.ahead.Add(int64(61 * time.Minute))
		if m := w.hears("bea", "update"); !strings.HasPrefix(m.Subject, "Escalated to you. Is correction c-1") {
			t.Errorf("%+v", m)
		}
		w.hears("ann", "update")
	})
}
