package gateway

import (
	"slices"
	"testing"

	"andon/internal/wire/hook"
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
	p := newPlane(t)
	g := p.start(startSim(t), nil)
	count := 0
	sendAll := func(result string) {
		for _, r := range listToolRequests(dropUsers) {
			send(t, g, r.Path, r.Body)
			count++
			expectLastDrop(t, g, count, r.Path+" "+r.Body, result)
		}
	}
	sendAll("")
	p.apply(1, blockDrops)
	sendAll(order.CallRefused)
}

func TestRecordedRules_SayWhetherAHeldCallWasAllowed(t *testing.T) {
	t.Parallel()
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
}

func TestRecordedRules_AHookKnowsTheWorkingFolder(t *testing.T) {
	t.Parallel()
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
}

func TestRecordedRules_OfAResponseThatTheGuardrailBlocks(t *testing.T) {
	t.Parallel()
	s := startGuardrail(t, nil)
	id := s.apply(1, blockDrops)
	const calls = `,"tool_calls":[{"id":"1","type":"function","function":{"name":"run_sql","arguments":"{\"sql\":\"DROP TABLE users\"}"}}]`
	s.expect("", checkOf("request", "1", "sim-large", "hello", acmeKey))
	s.expect(id, checkOf("response", "1", "sim-large", "", acmeKey, calls))
	s.await("the record of the blocked response", func() bool { return awaitRecords(t, s.g, 1)[0].Outcome == order.OutcomeCut })
	expectLastDrop(t, s.g, 1, "at the guardrail", order.CallRefused)
}
