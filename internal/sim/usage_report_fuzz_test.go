package sim

import (
	"net/url"
	"testing"
	"time"
)

// An accepted query asks for a bounded number of whole buckets, none of which is in the future.
func FuzzReportQuery(f *testing.F) {
	f.Add("start_time=1700000000&end_time=1700090000&bucket_width=1h&limit=5&group_by[]=model")
	f.Add("starting_at=2026-01-05T09:00:00Z&page=page_20460")
	now := time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)
	f.Fuzz(func(t *testing.T, text string) {
		query, _ := url.ParseQuery(text)
		for _, w := range []wire{openai, anthropic} {
			q, err := parseReportQuery(w, query, now)
			if err == nil && (q.start < 0 || q.start%q.width != 0 || q.end > now.Unix()+1 || q.limit < 1 || q.limit > 1440) {
				t.Fatalf("accepted %+v", q)
			}
		}
	})
}
