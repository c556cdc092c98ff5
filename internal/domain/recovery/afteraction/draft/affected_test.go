package draft

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/measure"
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

func TestFirstPage_SaysWhichModelsHaveReturned(t *testing.T) {
	t.Parallel()
	f := late(t, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["large"]},"reason":"r"}`)
	other := f.Corrections[0]
	other.Scope.Models = []string{"preview"}
	f.Models = []string{"large", "preview"}
	f.Corrections = append(f.Corrections, other)
	f.Measured.Restrictions = append(f.Measured.Restrictions, &measure.Restriction{From: minute(140)})
	same(t, "access", f.describeRestrictedPeriod(),
		"The restrictions on the model large ended on 2026-11-20 16:50 UTC. Access to the model preview is still restricted.")
}

func TestFirstPage_NamesWhatIsStillActive(t *testing.T) {
	t.Parallel()
	const failover = `{"kind":"stop","params":{"level":"L2","cause":"outage"},"scope":{"models":["large"]},"fallback":"small","reason":"r"}`
	for body, want := range map[string]string{
		blockAcme: "A block for some callers is still active.",
		failover:  "A failover on the model large is still active.",
	} {
		f := late(t, body)
		f.Models = []string{"large"}
		f.Measured.Restrictions[0].Until = time.Time{}
		same(t, body, f.describeRestrictedPeriod(), want)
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

func TestFirstPage_MentionsEachRemainingRestrictionOnce(t *testing.T) {
	t.Parallel()
	f := late(t, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["large"]},"reason":"r"}`)
	version := f.Corrections[0]
	version.Scope.Versions = []string{"large-1"}
	allowlist := late(t, `{"kind":"access","params":{"mode":"allow_only"},"scope":{"models":["preview"],"tiers":["vetted"]},"reason":"r"}`).Corrections[0]
	f.Models = []string{"large", "preview"}
	f.Corrections = append(f.Corrections, version, allowlist)
	ongoing := &measure.Restriction{From: minute(140)}
	f.Measured.Restrictions = append(f.Measured.Restrictions, ongoing, ongoing)
	same(t, "access", f.describeRestrictedPeriod(), "The restrictions on the model large ended on 2026-11-20 16:50 UTC. "+
		"Access to the model preview is still restricted. A restriction still applies to the version large-1.")
	same(t, "the name", NameCorrection(&version.Correction), "a stop on the version large-1")
}
