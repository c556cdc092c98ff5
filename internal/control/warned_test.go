package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestAnApproverIsToldWhatStillRefuses(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tok := w.rules(house, nil)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"for":"10m","reason":"r"}`)
		a := w.asked(tok["com"], "/corrections/c-1/lift", `{"reason":"r"}`)
		var done api.PendingAct
		w.good(tok["ap1"], "POST", "/approvals/"+a.ID+"/approve", `{}`, &done)
		for _, v := range []api.PendingAct{done, w.act(a.ID)} {
			if len(v.Results) != 1 || len(v.Results[0].Still) != 1 || !strings.HasPrefix(v.Results[0].Still[0], "c-2 ") {
				t.Error(jsonText(v))
			}
		}
	})
}

func TestAnApproverIsWarnedOfWhatARequestPutsInForce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tok := w.rules(house, nil)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"],"use_cases":["no-such-use"]},"reason":"r"}`)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"]},"reason":"r"}`)
		w.good(tok["ap1"], "POST", "/approvals/"+w.asked(tok["com"], "/corrections/c-1/lift", `{"reason":"r"}`).ID+"/approve", `{}`, nil)
		a := w.asked(tok["com"], "/restore", `{"before":"c-2","reason":"r"}`)
		var done api.PendingAct
		w.good(tok["ap1"], "POST", "/approvals/"+a.ID+"/approve", `{}`, &done)
		for _, v := range []api.PendingAct{a, done} {
			if !strings.Contains(jsonText(v.Warnings), "unknown_use_case") {
				t.Error(jsonText(v))
			}
		}
	})
}
