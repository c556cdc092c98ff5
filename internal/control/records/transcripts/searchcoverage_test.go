package transcripts

import (
	"slices"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/order"
)

func TestAssess_NamesThePeriodAndEachLossInIt(t *testing.T) {
	now := time.Date(2030, 1, 10, 0, 0, 0, 0, time.UTC)
	ago := func(hours int) time.Time { return now.Add(-time.Duration(hours) * time.Hour) }
	type history = state.RecordingHistory
	for name, tc := range map[string]struct {
		history               history
		began, evicted, since time.Time
		wantSince             time.Time
		wantGaps              []string
	}{
		"healthy":                 {history: history{First: ago(100)}, began: ago(100), wantSince: ago(72)},
		"new":                     {history: history{First: ago(2)}, began: ago(2), wantSince: ago(2)},
		"not in the ledger yet":   {began: ago(1), wantSince: ago(1)},
		"idle since an upgrade":   {history: history{First: ago(100)}, wantSince: now},
		"asked for less":          {history: history{First: ago(2)}, began: ago(2), since: ago(1), wantSince: ago(1)},
		"asked for more":          {history: history{First: ago(2)}, began: ago(2), since: ago(3), wantSince: ago(3), wantGaps: []string{whyTooEarly}},
		"evicted":                 {history: history{First: ago(100)}, began: ago(100), evicted: ago(1), wantSince: ago(72), wantGaps: []string{whyEvicted}},
		"lost":                    {history: history{First: ago(100), Replaced: ago(5)}, began: ago(5), wantSince: ago(72), wantGaps: []string{whyReplaced}},
		"lost just now":           {history: history{First: ago(1), Store: "earlier"}, began: ago(1), wantSince: ago(1), wantGaps: []string{whyReplaced}},
		"lost in an upgrade":      {history: history{First: ago(100)}, began: ago(5), wantSince: ago(72), wantGaps: []string{whyReplaced}},
		"lost long ago":           {history: history{First: ago(100), Replaced: ago(80)}, began: ago(80), wantSince: ago(72)},
		"lost before the start":   {history: history{First: ago(100), Replaced: ago(5)}, began: ago(5), since: ago(4), wantSince: ago(4)},
		"lost after the start":    {history: history{First: ago(100), Replaced: ago(5)}, began: ago(5), since: ago(6), wantSince: ago(6), wantGaps: []string{whyReplaced}},
		"turned off for a while":  {history: history{First: ago(100), Stopped: ago(9), Resumed: ago(8)}, began: ago(100), wantSince: ago(72), wantGaps: []string{whyInterrupted}},
		"off for the whole keep":  {history: history{First: ago(100), Stopped: ago(90), Resumed: ago(8)}, began: ago(100), wantSince: ago(8)},
		"asked for the time away": {history: history{First: ago(100), Stopped: ago(90), Resumed: ago(8)}, began: ago(100), since: ago(9), wantSince: ago(9), wantGaps: []string{whyInterrupted}},
	} {
		reported := &order.SearchCoverage{Store: "current", Began: tc.began, KeptSince: ago(72), EvictedUntil: tc.evicted}
		account := gatewayAccount{name: "gw-1", history: tc.history, last: &order.SearchProgress{Oldest: tc.began, Coverage: reported}}
		coverage, gaps := account.assess(tc.since, now)
		reasons := slicesx.Map(gaps, func(gap api.MissingRecord) string { return gap.Why })
		if !coverage.Since.Equal(tc.wantSince) || !slices.Equal(reasons, tc.wantGaps) {
			t.Errorf("%s: the period begins at %s, with the gaps %q", name, coverage.Since, reasons)
		}
	}
}
