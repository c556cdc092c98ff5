package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// tests returns the number of recipients of each test message, the oldest first.
func (w *noticeWorld) tests() (recipients []int) {
	var l api.NoticeList
	w.do(200, "GET /notices", "", &l)
	for _, n := range slices.Backward(l.Notices) {
		if n.Kind == "test" {
			recipients = append(recipients, n.Recipients)
		}
	}
	return recipients
}

func TestPeriodicTests_OncePerPeriodAcrossRestarts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		var contacts strings.Builder
		for i := range 21 {
			fmt.Fprintf(&contacts, "  - {name: c%d, verify_every: 30d, channels: [{kind: webhook, address: \"HOOKS/c%d\"}]}\n", i, i)
		}
		w.apply("contacts:\n", "contacts:\n"+contacts.String())
		w.hears("c0", "test")
		if got := w.tests(); !slices.Equal(got, []int{20}) {
			t.Fatalf("in the first minute: %v", got)
		}
		w.stop()
		w.ahead.Store(int64(29 * 24 * time.Hour))
		w.start()
		w.hears("c20", "test")
		if got := w.tests(); !slices.Equal(got, []int{20, 1}) {
			t.Fatalf("after a restart: %v", got)
		}
		w.ahead.Store(int64(31 * 24 * time.Hour))
		w.until("the next period", func() bool { return slices.Equal(w.tests(), []int{20, 1, 20}) })
	})
}

func TestReceiver_OnlyAFollowedLinkCounts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		check := func(verified, received bool) {
			t.Helper()
			var r plan.Report
			var l api.DependantList
			w.do(200, "GET /readiness", "", &r)
			w.do(200, "GET /dependants", "", &l)
			found := func(rule, subject string) bool {
				return slices.ContainsFunc(r.Findings, func(f plan.Finding) bool { return f.Rule == rule && f.Subject == subject })
			}
			if found("ANDON-PLAN-801", "contact/globex-desk") == verified || found("ANDON-PLAN-805", "dependant/support") == received ||
				l.Dependants[0].ReceiverVerifiedAt.IsZero() == received {
				t.Fatalf("want verified %v, received %v: %+v\n%+v", verified, received, r.Findings, l)
			}
		}
		var n api.Notice
		w.do(201, "POST /contact-tests", `{"contacts":["globex-desk"]}`, &n)
		link := w.hears("globex-desk", "test").AckURL
		check(false, false)
		w.do(200, "POST /notices/"+n.ID+"/answers", `{"contact":"globex-desk"}`, nil)
		check(true, false)
		w.do(200, "POST "+link, "", nil)
		check(true, true)
	})
}
