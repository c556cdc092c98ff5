package integration

import (
	"encoding/json/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/recovery/appeal"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
)

// readSession reads the transcript that both gateways of a pair have a part of.
const readSession = `POST /transcripts/read {"session":"run-1","incident":"i-1","reason":"r"}`

// expectGaps checks the gaps in the response to a call, each as "gateway kind".
func (p *pair) expectGaps(call string, want ...string) {
	p.t.Helper()
	var response struct {
		Missing []api.MissingRecord `json:"missing"`
	}
	require(0, json.Unmarshal([]byte(p.run(call)), &response))
	got := slicesx.Map(response.Missing, func(gap api.MissingRecord) string { return gap.Gateway + " " + string(gap.Kind) })
	if !slices.Equal(got, want) {
		p.t.Errorf("%s: the gaps are %+v, want %q", call, response.Missing, want)
	}
}

func TestCoverage_ALostDiskIsAGapOfTranscriptsAndSnapshots(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startPair(t)
		p.second.stop()
		p.startGateway("gw-2", t.TempDir())
		p.expectGaps("GET /requests", "gw-2 lost_disk")
		p.expectGaps(readSession, "gw-2 lost_disk")
		p.expectGaps(`POST /transcripts/search {"pattern":"hello","incident":"i-1","reason":"r"}`, "gw-2 lost_disk")

		p.run(`POST /corrections {"kind":"stop","params":{"level":"L3"},"scope":{"sessions":["run-1"]},"incident":"i-1","reason":"r"}`)
		time.Sleep(time.Minute)
		if snapshot := p.run("GET /evidence/e-1"); !strings.Contains(snapshot, "its earlier transcripts are lost") {
			t.Errorf("the snapshot does not report the loss: %s", snapshot)
		}
	})
}

func TestCoverage_ADepartureIsAGapUntilTheDiskReturns(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startPair(t)
		p.removeSecond()
		require(0, p.control.Stop(t.Context()))
		p.startControl()
		time.Sleep(pairLease)
		p.expectGaps("GET /requests", "gw-2 departed")
		p.expectGaps("GET /requests?since=" + time.Now().Add(-time.Second).UTC().Format(time.RFC3339))

		p.second = p.startGateway("gw-2", p.second.data)
		p.expectGaps("GET /requests")
		p.expectGaps(readSession)

		p.removeSecond()
		p.startGateway("gw-2", t.TempDir())
		p.expectGaps("GET /requests", "gw-2 departed")
	})
}

func TestAppeal_WaitsForTheGatewayOfItsRequest(t *testing.T) {
	t.Parallel()
	for name, interrupt := range map[string]func(*pair){"stale": (*pair).disconnectSecond, "removed": (*pair).removeSecond} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				p := startPair(t)
				interrupt(p)
				submission := appeal.Submission{Request: p.second.request, Text: "Please look again."}
				reference := submission.Reference("")
				require(0, p.control.Appeals().Submit(t.Context(), &submission, reference))
				time.Sleep(time.Minute)
				p.startGateway("gw-2", p.second.data)
				time.Sleep(time.Minute)
				got := require(api.Read[api.Appeal]([]byte(p.run("GET /appeals/" + appeal.ID(reference)))))
				if got.Call == nil || got.Call.Org != "acme" {
					t.Errorf("the appeal's request was not found: %+v", got)
				}
			})
		})
	}
}
