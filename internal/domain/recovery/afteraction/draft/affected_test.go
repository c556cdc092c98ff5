package draft

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/incident"
)

func TestFirstPage_PrefersTheRecordedEnd(t *testing.T) {
	t.Parallel()
	f := late(t, blockAcme)
	if got := f.describeEnd()[0]; got.Unknown != "ended_at" || !strings.Contains(got.Text, "resolved on 2026-11-20 17:00 UTC") {
		t.Errorf("without an end: %+v", got)
	}
	f.Times = map[string]incident.TimeSet{"ended_at": {Value: minute(62), Precision: "second", Status: known}}
	same(t, "the end", f.describeEnd()[0].Text, "It ended on 2026-11-20 13:02 UTC.")
	f.Times["ended_at"] = incident.TimeSet{Value: noon, Precision: "month", Status: estimated}
	same(t, "an imprecise end", f.describeEnd()[0].Text, "It ended in 2026-11 (estimated).")
}

func TestFirstPage_CountsNobodyWithoutRecords(t *testing.T) {
	t.Parallel()
	for _, served := range []*api.Served{nil, {IsIncomplete: true}} {
		if got := describeServed(served); !strings.Contains(got, "is unknown") {
			t.Error(got)
		}
	}
	if got := describeServed(&api.Served{}); !strings.Contains(got, "answered 0 requests") {
		t.Error(got)
	}
}

func TestFirstPage_CallsOnlyDeliveredNoticesSent(t *testing.T) {
	t.Parallel()
	for want, totals := range map[string]*notice.Totals{
		"Andon sent notices to customers.":                              {Sent: 1},
		"Andon has not finished delivering notices to customers.":       nil,
		"Nobody outside the team has been sent a notice through Andon.": {Failed: 1},
	} {
		f := late(t, blockAcme)
		f.Notices[0].Totals = totals
		same(t, "who was told", f.describeWhoWasTold(), want)
	}
}
