package integration

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/controlconfig"
	"andon/internal/domain/execution/assessment"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

// stopInIncident opens the incident i-1 with the filing f-1, and stops a model for it.
func (in *probedFleet) stopInIncident() string {
	callControl[api.Incident](in, "POST", "/incidents", jsontext.Value(`{"title":"leak","severity":"SEV-3"}`))
	callControl[api.FilingList](in, "POST", "/incidents/i-1/regimes/eu-gdpr", api.RegimeAnswer{Answer: "yes", Reason: "r"})
	stop := `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"r","incident":"i-1"}`
	return callControl[api.Correction](in, "POST", "/corrections", jsontext.Value(stop)).ID
}

// expectDocument checks that a response has some texts, and lacks those that begin with "!".
func (in *probedFleet) expectDocument(path string, texts ...string) {
	in.t.Helper()
	document := string(callControl[jsontext.Value](in, "GET", path, nil))
	for _, text := range texts {
		text, isUnwanted := strings.CutPrefix(text, "!")
		if strings.Contains(document, text) == isUnwanted {
			in.t.Errorf("%s has %q: %t\n%s", path, text, isUnwanted, document)
		}
	}
}

// awaitEntries waits until the ledger has at least so many entries of a type, and returns them.
func (in *probedFleet) awaitEntries(kind string, count int) (found []ledger.Entry) {
	in.t.Helper()
	in.await("entries of the type "+kind, func() bool {
		found = nil
		require(0, in.log.Read(context.Background(), 0, in.log.Size(), func(e ledger.Entry) error {
			if e.Type == kind {
				found = append(found, e)
			}
			return nil
		}))
		return len(found) >= count
	})
	return found
}

func TestDocuments_UnenforcedStopOutlivesARestart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := startProbedFleet(t, controlconfig.Probes{Every: time.Second})
		in.mode = settings.Observe
		in.gateways("gw-1")
		id := in.stopInIncident()
		in.expectDoubts(id, api.DoubtObserving)
		const reason = "because a gateway only observes requests"
		in.expectDocument("/filings/f-1", "this measure was not enforced, "+reason, "Correction c-1 is not verified, "+reason, "!still in place")

		in.awaitEntries("effect.measured", 1)
		in.lift(id)
		in.awaitEntries(assessment.TypeChanged, 1)
		in.restartControl()
		in.expectDoubts(id, api.DoubtObserving)
		in.expectDocument("/filings/f-1", "this measure was not enforced, "+reason)
		in.expectDocument("/after-actions/i-1", "The correction is not verified, "+reason)
		in.expectDocument("/plan/report?format=json", `"Doubtful"`, `!"Verified"`)
	})
}

func TestDocuments_StopThatNoGatewayHasConfirmed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := startProbedFleet(t, controlconfig.Probes{Every: time.Second})
		in.gateways("gw-1")
		in.connections["gw-1"].Close()
		id := in.stopInIncident()
		in.expectDocument("/filings/f-1", "Correction c-1 is not verified", "!still in place")
		in.expectDoubts(id, api.DoubtGatewayUnconfirmed)
		in.expectDocument("/filings/f-1", "this measure was not enforced, because not every gateway has confirmed it", "!still in place")
	})
}

func TestDocuments_SayWhenAStopWasNotVerified(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := startProbedFleet(t, controlconfig.Probes{Every: time.Second})
		id := in.stopInIncident()
		other := in.block("acme", "")
		in.await("both doubts in the ledger", func() bool {
			entries := string(require(json.Marshal(in.awaitEntries(assessment.TypeChanged, 1))))
			return strings.Contains(entries, `"`+id+`"`) && strings.Contains(entries, `"`+other+`"`)
		})
		in.gateways("gw-1")
		in.awaitEntries("effect.verified", 2)
		in.awaitVerdict(id, api.VerdictVerified)
		const reason = "reported that not every gateway has confirmed it"
		in.expectDocument("/filings/f-1", "We could not verify its full effect ", reason, "still in place", "!Check what the filing says")
		in.expectDocument("/after-actions/i-1", "The correction is verified. It was not verified ", reason)
	})
}

func TestDocuments_HealthyStopHasNoCaveat(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := startProbedFleet(t, controlconfig.Probes{Every: time.Second})
		in.gateways("gw-1")
		id := in.stopInIncident()
		in.awaitEntries("effect.verified", 1)
		in.restartControl() // With this long lease, the stop is doubtful for a while.
		in.awaitVerdict(id, api.VerdictVerified)
		in.expectDocument("/filings/f-1", "We stopped the model sim-large. This measure is still in place.", "!Check what the filing says")
		in.lift(id)
		in.restartControl()
		in.expectDocument("/after-actions/i-1", "The correction was verified when it ended.", "!not verified")
		if entries := in.awaitEntries(assessment.TypeChanged, 0); len(entries) > 0 {
			t.Errorf("a healthy correction has the entry %s", entries[0].Body)
		}
	})
}
