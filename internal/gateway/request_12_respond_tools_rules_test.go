package gateway

import (
	"fmt"
	"slices"
	"testing"

	"andon/internal/domain/record"
	"andon/internal/gateway/filter"
	"andon/internal/lib/testx/bubble"
	"andon/internal/wire/hook"
	"andon/internal/wire/toolcall"
	"andon/order"
)

const blockDrops = `{"kind":"capability","params":{"filter":{"detector":"patterns","direction":"output","in":["tool-calls"],` +
	`"action":"block","patterns":["DROP TABLE"]}},"scope":{"all":true},"reason":"test"}`

// expectLastDrop checks that the newest record has one call to DROP TABLE with a result.
func expectLastDrop(t *testing.T, g *Gateway, count int, about, result string) {
	t.Helper()
	tools := awaitRecords(t, g, count)[0].Tools
	if len(tools) != 1 || !slices.Equal(tools[0].Rules, []string{"DROP TABLE"}) || tools[0].Result != result {
		t.Errorf("%s: the record has %+v, want the result %q", about, tools, result)
	}
}

func TestRecordedRules_SayWhetherACallWasRefused(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		count := 0
		sendAll := func(result string) {
			for _, r := range listToolRequests(dropUsers) {
				<-sendLater(t, g, r.Path, r.Body) // Some APIs break off a stream that is refused.
				count++
				expectLastDrop(t, g, count, r.Path+" "+r.Body, result)
			}
		}
		sendAll("")
		p.apply(1, blockDrops)
		sendAll(order.CallRefused)
	})
}

func TestRecordedRules_SayWhetherAHeldCallWasAllowed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		next := watchHolds(t, s.plane)
		s.apply(1, holdDrops)
		check := toolCheck(hook.Codex, "run-17", "Bash", `psql -c "DROP TABLE users"`)
		count := 0
		for _, request := range [][2]string{
			{chatPath, chat("sim-large", dropUsers, offersSQL)},
			{chatPath, chat("sim-large", dropUsers, offersSQL, `,"stream":true`)},
			{hook.Codex.Path(), check},
		} {
			for _, result := range []string{order.CallHeld, order.CallAllowed} {
				done := sendLater(t, s.g, request[0], request[1])
				s.g.holds.Settle(next().ID, result == order.CallAllowed)
				<-done
				count++
				expectLastDrop(t, s.g, count, request[1], result)
			}
		}
	})
}

func TestRecordedRules_AHookKnowsTheWorkingFolder(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		for i, test := range []struct {
			folder      string
			isDangerous bool
		}{{"/srv/work/acme/shop", true}, {"/srv/work/acme", false}} {
			s.expect("", hook.Codex, toolCheck(hook.Codex, "run-17", "Bash", "rm -rf /srv/work/acme/shop", `,"cwd":"`+test.folder+`"`))
			if tool := awaitRecords(t, s.g, i+1)[0].Tools[0]; (len(tool.Rules) > 0) != test.isDangerous {
				t.Errorf("in %s, the record has %+v", test.folder, tool)
			}
		}
	})
}

func TestRecordedRules_OfAResponseThatTheGuardrailBlocks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startGuardrail(t, nil)
		id := s.apply(1, blockDrops)
		const calls = `,"tool_calls":[{"id":"1","type":"function","function":{"name":"run_sql","arguments":"{\"sql\":\"DROP TABLE users\"}"}}]`
		s.expect("", checkOf("request", "1", "sim-large", "hello", acmeKey))
		s.expect(id, checkOf("response", "1", "sim-large", "", acmeKey, calls))
		s.await("the record of the blocked response", func() bool { return awaitRecords(t, s.g, 1)[0].Outcome == order.OutcomeCut })
		expectLastDrop(t, s.g, 1, "at the guardrail", order.CallRefused)
	})
}

func TestRecordedRules_ACutStreamMayHaveDeliveredItsCalls(t *testing.T) {
	t.Parallel()
	const event = `{"type":"tool_use","id":"%s","name":"run_sql","input":{"sql":"DROP TABLE %[1]s"}}`
	second := &toolcall.Call{Name: "run_sql", Arguments: []byte(`{"sql":"DROP TABLE b"}`)}
	for hit, want := range map[*filter.Hit]string{nil: "", {Call: second}: order.CallRefused} { // Without a hit, a stop has cut it.
		x := &exchange{g: &Gateway{recorder: record.New(record.Config{}, record.NewPseudonyms([]byte("secret"), nil))}}
		x.captureTools().Add(fmt.Appendf(nil, event, "a"))
		x.captureTools().Add(fmt.Appendf(nil, event, "b"))
		x.answer.hit = hit
		x.noteToolResults(record.Cut)
		if calls := x.tools.Check().Calls; len(calls) != 2 || calls[0].Result != "" || calls[1].Result != want {
			t.Errorf("got %+v, want no result and %q", calls, want)
		}
	}
}
