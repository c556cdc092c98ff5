package cli

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestAVerdictIsShownWithItsWarningAndItsTime(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const verdict = `{"state":"effective","at":"2026-11-20T12:00:00Z","gateways":1,"effective":1,"warning":"there is no key k-99"}`
		const block = `{"id":"c-1","state":"active","kind":"access","params":{"mode":"block"},"scope":{"keys":["k-99"]},"verified":` + verdict +
			`,"assessment":{"verdict":"doubtful","doubts":[{"code":"never_matched","text":"There is no key k-99."}]}}`
		f := newFake(t).on("GET /corrections/c-1", 200, block).on("GET /corrections", 200, `{"corrections":[`+block+`]}`).
			on("POST /corrections/c-1/probe", 200, verdict).on("GET /probes", 200, `{}`).on("GET /corrections/c-2", 200, strings.Replace(block, "active", "lifted", 1))
		f.run(t, "corrections", "c-1").wantGolden(t, 0)
		f.run(t, "corrections", "probe", "c-1").wantGolden(t, 0)
		f.run(t, "corrections").wantGolden(t, 0)
		r := f.run(t, "corrections", "c-2")
		if r.wantGolden(t, 0); strings.Contains(r.out, "probed now") {
			t.Error(r.out)
		}
	})
}

func TestAnIncidentShowsItsRunsAndWarnings(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /runs", 200, `{"runs":[`+aRun+`]}`).
			on("GET /incidents/i-1", 200, `{"id":"i-1","corrections":[{"id":"c-1","state":"active","verified":"effective","warning":"there is no key k-99"}]}`)
		f.run(t, "incidents", "show", "i-1").wantGolden(t, 0, "andon playbooks runs abort r-1")
		if q := f.sent("GET /runs")[0].query; q.Get("incident") != "i-1" || q.Get("state") != "live" {
			t.Error(q)
		}
	})
}

func TestARunSaysWhatNeedsRatification(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const run = `{"id":"r-1","state":"running","corrections":[{"id":"c-1","state":"active","ratification":{"state":"pending","approvals":1,"approvers":["approver"],"until":"2026-11-20T13:00:00Z"}}]}`
		f := newFake(t).on("POST /runs/r-1/confirm", 200, run).on("POST /playbooks/leak/stop-gap", 201, run).on("GET /corrections/c-1", 200, enforcedOnOneGateway)
		f.run(t, "playbooks", "runs", "confirm", "r-1", "block").want(t, 0, "andon corrections confirm c-1")
		f.run(t, "playbooks", "contain", "leak", "--reason", "r").want(t, 0, "\nCorrection c-1 needs confirmation", "andon corrections confirm c-1")
	})
}

func TestAnIncidentOffersABlockForEachOfItsScopes(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /runs", 200, `{"runs":[]}`).
			on("GET /incidents/i-1", 200, `{"id":"i-1","status":"open","subject":{"keys":["k-4"],"users":["bob"],"orgs":["acme"]},
			"scopes":[{"keys":["k-4"]},{"users":["bob"],"orgs":["acme"]}],"corrections":[{"id":"c-1","state":"active","kind":"rate"}]}`)
		f.run(t, "incidents", "show", "i-1").want(t, 0, "andon block key=k-4 --incident", "andon block user=bob org=acme --incident")
	})
}

func TestATableSaysThatAKeyIsOfAnotherOrg(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /probes", 200, `{}`).on("GET /corrections", 200, `{"corrections":[{"id":"c-1","state":"active","kind":"access","params":{"mode":"block"},
		"scope":{"keys":["k-4"],"orgs":["acme"]},"verified":{"state":"effective","warning":"key k-4 belongs to org globex"},
		"assessment":{"verdict":"doubtful","doubts":[{"code":"never_matched","text":"Key k-4 belongs to org globex."}]}}]}`)
		f.run(t, "corrections").wantGolden(t, 0)
	})
}

func TestAContainmentThatStaysShowsItsDeadline(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const block = `{"id":"c-1","state":"active","kind":"access","params":{"mode":"block"},"scope":{"keys":["k-1"]},"decide_by":"2036-11-20T14:00:00Z","expires_at":"2036-11-21T14:00:00Z"}`
		f := newFake(t).on("GET /corrections/c-1", 200, block).on("GET /corrections", 200, `{"corrections":[`+block+`]}`).on("GET /probes", 200, `{}`)
		f.run(t, "corrections").wantGolden(t, 0)
		f.run(t, "corrections", "c-1").wantGolden(t, 0, "2036-11-20T14:00:00Z")
	})
}
