package gateway

import (
	"strings"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
	"andon/signaltype"
)

const (
	spendCapSentence = "You have reached your specified API usage limits"
	spendCapError    = `{"type":"error","error":{"type":"invalid_request_error","message":"` + spendCapSentence + `."}}`
	fallbacksBody    = `{"text":"from the fallback"}`
)

// countFaults stops the gateway, and counts its signals of failures by their fault.
func (m *scriptedModel) countFaults(signals func(stop func()) []order.GatewaySignal) map[string]int64 {
	all := signals(m.stop)
	m.stop = func() {}
	counts := map[string]int64{}
	for _, s := range all {
		if s.Type == signaltype.UpstreamFailing {
			counts[s.Data["fault"]] += s.Count
		}
	}
	return counts
}

func TestNoCredit_FailsOverWithAnyStatus(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		signals := p.signals()
		m := startScriptedModel(t, p, nil)
		replies := []cannedReply{
			{status: 400, body: spendCapError},
			{status: 402},
			{status: 403, body: `{"error":{"message":"Key limit exceeded (total limit).","code":403}}`},
			{status: 429, body: `{"error":{"code":"insufficient_quota"}}`},
			{status: 200, body: spendCapError},
			{status: 200, kind: eventsType, body: roleChunk + "data: " + spendCapError + "\n\n"},
		}
		for _, reply := range replies {
			if a := m.ask(reply, chatPath, chat("sim-large", "a", withStream)); a.body != fallbacksBody {
				t.Errorf("after %d %s, the caller got %d %s", reply.status, reply.body, a.status, a.body)
			}
		}
		if faults := m.countFaults(signals); faults[signaltype.FaultNoCredit] != int64(len(replies)) || len(faults) != 1 {
			t.Errorf("the signals have the faults %v", faults)
		}
	})
}

func TestNoCredit_ACallerCannotCauseIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		signals := p.signals()
		m := startScriptedModel(t, p, nil)
		quoted := cannedReply{status: 400, body: spendCapError}
		for name, a := range map[string]answer{
			"a field":           m.ask(quoted, chatPath, chat("sim-large", "a", `,"`+spendCapSentence+`":1`)),
			"a header":          m.ask(quoted, chatPath, chat("sim-large", "a"), "X-Note", spendCapSentence),
			"a query":           m.ask(quoted, chatPath+"?note="+strings.ReplaceAll(spendCapSentence, " ", "%20"), chat("sim-large", "a")),
			"a key in the body": m.ask(quoted, chatPath, chat("sim-large", "a", `,"providerOptions":{"gateway":{"byok":{}}}`)),
		} {
			if a.status != 400 || a.body != spendCapError {
				t.Errorf("with %s, the caller got %d %s", name, a.status, a.body)
			}
		}
		if faults := m.countFaults(signals); len(faults) != 0 {
			t.Errorf("the signals have the faults %v", faults)
		}
	})
}

func TestNoCredit_OfTheCallersOwnKey(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		signals := p.signals()
		m := startScriptedModel(t, p, func(c *Config) {
			c.Identity = settings.Identity{Mode: "open"}
			c.Upstreams[0].Key = ""
		})
		for _, status := range []int{400, 402} {
			if a := m.ask(cannedReply{status: status, body: spendCapError}, chatPath, chat("sim-large", "a"), "Authorization", "Bearer own"); a.status != status {
				t.Errorf("after status %d, the caller got %d %s", status, a.status, a.body)
			}
		}
		if faults := m.countFaults(signals); faults[signaltype.FaultRequest] != 1 || len(faults) != 1 {
			t.Errorf("the signals have the faults %v", faults)
		}
	})
}
