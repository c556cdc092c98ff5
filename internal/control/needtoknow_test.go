package control

import (
	"net/url"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

// TestASearchTellsNoMerge checks that readers without access to an incident neither see nor
// find that another one was merged into it.
func TestASearchTellsNoMerge(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.ok(201, "POST", "/incidents", `{"title":"odd answers"}`, nil)
		w.ok(201, "POST", "/incidents", `{"title":"for the few","marking":{"tlp":"RED","need_to_know":{"roles":["auditor"]}}}`, nil)
		_, few := w.outsider("cora", "commander")
		w.ok(200, "POST", "/incidents/i-1/merge", `{"into":"i-2","reason":"the zebra case","confirm":true}`, nil)
		w.token = few
		var page api.TimelinePage
		w.ok(200, "GET", "/incidents/i-1/timeline", "", &page)
		if told := jsonText(page); strings.Contains(told, "zebra") || strings.Contains(told, "i-2") {
			t.Errorf("the timeline: %s", told)
		}
		for _, words := range []string{"zebra", "i-2"} {
			var l api.IncidentList
			w.ok(200, "GET", "/incidents?in=texts&kind=all&q="+url.QueryEscape(words), "", &l)
			if len(l.Incidents) != 0 || len(l.Found) != 0 {
				t.Errorf("%q: %s", words, jsonText(l))
			}
		}
	})
}
