package integration

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
)

func TestRollOut_WrongUpstreamModelServesNoStoppedVersion(t *testing.T) {
	runAfterEval(t, func(t *testing.T, f *evaluatedFix) {
		f.run("stop", "big", "--version", "big-1", "--reason", "faulty", "--yes")
		f.run("lift", "c-1", "--reason", "fixed", "--yes")
		f.RollOut(strings.Replace(aliasedFixConfig, "big-live", "big-1", 1))
		time.Sleep(3 * time.Second)
		if f.gets("big", "big-1") || f.gets("big-2", "big-1") {
			t.Error("a new gateway serves the stopped version")
		}
		if !strings.Contains(f.run("status"), "has the upstream_model big-1") {
			t.Error("the status does not name the mistake")
		}
		f.RollOut(aliasedFixConfig)
		if !f.gets("big", "big-2") {
			t.Error("the repaired gateways do not serve the fix")
		}
	})
}

func TestRollOut_WrongUpstreamModelIsNotBlamedOnTheProvider(t *testing.T) {
	runAfterEval(t, func(t *testing.T, f *evaluatedFix) {
		f.giveBackFaultyVersion()
		f.RollOut(strings.Replace(aliasedFixConfig, "big-live", "big-1", 1))
		f.sendTraffic(10 * time.Second)
		namesGateway := func(item api.WaitingItem) bool {
			return strings.HasPrefix(item.Says, "On gateway") && strings.Contains(item.Says, "the upstream_model of big-2 is big-1")
		}
		if items := f.listItems("version"); !slices.ContainsFunc(items, namesGateway) {
			t.Errorf("the status has %+v", items)
		}
	})
}

func TestRollOut_RestorationNamesTheGatewaysThatDiffer(t *testing.T) {
	runAfterEval(t, func(t *testing.T, f *evaluatedFix) {
		f.RollOut(strings.Replace(aliasedFixConfig, "version: big-2, upstream_model: big-live, versions: [{version: big-1}]", "version: big-1, versions: [{version: big-2}]", 1))
		f.WriteConfig(aliasedFixConfig)
		added := f.AddGateway()
		time.Sleep(3 * time.Second)
		if shown := f.run("evals", "show", "ev-1"); !strings.Contains(shown, "; big-2 on "+added+")") {
			t.Error("the eval does not name the gateways")
		}
		if preview := f.run("restore", "c-1", "--stages", "100%", "--preview"); strings.Contains(preview, "callers can get big-1") {
			t.Error("the restoration waits for the rollout, but warns that the faulty version returns")
		}
	})
}

func TestRequests_CallersOfAVersionMentionFallbacks(t *testing.T) {
	runAfterEval(t, func(t *testing.T, f *evaluatedFix) {
		f.RollOut(aliasedFixConfig + "    - {name: small, upstream: sim}\n")
		f.giveBackFaultyVersion()
		f.run("stop", "big", "--version", "big-1", "--fallback", "small", "--reason", "faulty", "--yes")
		for range 3 {
			f.gets("big-1", "small")
		}
		time.Sleep(3 * time.Second)
		for _, limit := range []string{"1", "50"} {
			listed := f.run("requests", "list", "--version", "big-1", "--org", "acme", "--callers", "--limit", limit)
			if !strings.Contains(listed, "A fallback model served 3 of 3 requests") || !strings.Contains(listed, "--model big --answered") {
				t.Errorf("with a limit of %s, the list does not mention the fallback", limit)
			}
		}
	})
}
