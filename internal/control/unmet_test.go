package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestRestoration_UnmetCriterionHolds(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.ok(201, "POST", "/incidents", `{"title":"it leaks","marking":{"tlp":"RED","need_to_know":{"roles":["auditor"]}}}`, nil)
		w.decision("POST", "/decisions", asking(`,"incident":"i-1"`, limitIt))
		w.decision("POST", "/decisions/d-1/decide", `{"option":2,"rationale":"r","criteria":["no zebra for a day"]}`)
		read := func() (v api.Restoration) {
			w.ok(200, "GET", "/restorations/rs-1", "", &v)
			return v
		}
		w.ok(201, "POST", "/restorations", `{"corrections":["c-1"],"reason":"fixed"}`, nil)
		w.restart()
		if v := read(); v.Step != 0 || len(v.Unmet) != 1 || v.Unmet[0].Overridden || v.Unmet[0].Kind != "criterion" || !strings.Contains(v.Unmet[0].Says, "zebra") {
			t.Fatal(jsonText(v))
		}
		w.bad(409, "restoration_state", "POST", "/restorations/rs-1/advance", `{"reason":"r"}`)

		insider := w.token
		_, w.token = w.outsider("oncall-1", "responder")
		if v := read(); len(v.Unmet) != 1 || v.Unmet[0].Overridden || strings.Contains(jsonText(v), "zebra") {
			t.Errorf("an outsider must see the hold, but not the criterion's text: %s", jsonText(v))
		}
		w.bad(403, "forbidden", "POST", "/restorations/rs-1/override", `{"reason":"r"}`)
		w.token = insider

		w.decision("POST", "/decisions/d-1/criteria", `{"criterion":1,"evidence":"probe 7"}`)
		w.eventually(func() bool { return read().Step == 1 })
		w.decision("POST", "/decisions/d-1/criteria", `{"criterion":1,"evidence":"the probe was wrong","unmet":true}`)
		w.eventually(func() bool { return read().Cause == "unmet" })

		w.ok(200, "POST", "/restorations/rs-1/override", `{"reason":"r"}`, nil)
		w.restart()
		if v := read(); len(v.Unmet) != 1 || !v.Unmet[0].Overridden {
			t.Errorf("the override must survive a restart: %s", jsonText(v))
		}
	})
}
