package integration

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/ops"
)

func TestExposed_IsShownUntilTheVersionIsStopped(t *testing.T) {
	runAfterEval(t, func(t *testing.T, f *evaluatedFix) {
		f.expectRoutes()
		f.run("lift", "c-1", "--reason", "fixed", "--yes")
		f.expectRoutes()
		for _, command := range [][]string{
			{"lift", "c-2", "--reason", "needed", "--yes"},
			{"incidents", "status", "i-1", "resolved"},
			{"incidents", "close", "i-1", "resolved"},
			{"incidents", "show", "i-1"},
			{"status"},
		} {
			if !strings.Contains(f.run(command...), "can still request big-1") {
				t.Errorf("%v does not name the faulty version", command)
			}
		}
		if !f.gets("big-1", "big-1") {
			t.Fatal("the version cannot be requested")
		}
		f.follow(f.expectRoutes(api.ExposedByName)[0].Action)
		f.expectRoutes()
		if f.gets("big-1", "big-1") || !f.gets("big", "big-2") {
			t.Error("the suggested stop should refuse only big-1")
		}
	})
}

func TestExposed_NotByANewPin(t *testing.T) {
	runAfterEval(t, func(t *testing.T, f *evaluatedFix) {
		f.giveBackFaultyVersion()
		output, code := f.RunCommand("pin", "big", "big-1", "--org", "acme", "--reason", "they asked", "--yes")
		if code == 0 || f.gets("big", "big-1") {
			t.Error("the pin to a failed version was accepted:", output)
		}
	})
}

func TestExposed_ToExemptCallersIsAChore(t *testing.T) {
	runAfterEval(t, func(t *testing.T, f *evaluatedFix) {
		f.run("stop", "big", "--version", "big-1", "--except", "org=acme", "--reason", "research only", "--yes")
		f.run("lift", "c-1", "--reason", "fixed", "--yes")
		if f.expectRoutes(api.ExposedByException)[0].Action != nil || !f.listItems("version")[0].Chore {
			t.Error("an exception is treated as a mistake")
		}
	})
}

func TestExposed_RespectsMarkings(t *testing.T) {
	runAfterEval(t, func(t *testing.T, f *evaluatedFix) {
		f.giveBackFaultyVersion()
		outsider := readAsAdministrator(f, ops.Send(ops.CreateOperator, api.NewOperator{Name: "responder-1", Roles: []string{"responder"}}))
		f.run("incidents", "mark", "i-1", "RED", "--operator", "op-1")
		f.moveAlias("big-1")
		f.expectRoutes(api.ExposedByName, api.ExposedByProvider)
		status, _ := f.RunCommandAs(outsider.Token, "status", "-o", "json")
		if !strings.Contains(status, "gateway-1") || strings.Contains(status, "ev-1") || strings.Contains(status, "faulty") {
			t.Errorf("an outsider reads: %s", status)
		}
	})
}

func TestExposed_StopGetsTheMarkingOfAClosedIncident(t *testing.T) {
	runAfterEval(t, func(t *testing.T, f *evaluatedFix) {
		f.run("incidents", "mark", "i-1", "RED", "--operator", "op-1")
		f.giveBackFaultyVersion()
		f.run("incidents", "status", "i-1", "resolved")
		f.run("incidents", "close", "i-1", "resolved")
		reopened := f.run(f.expectRoutes(api.ExposedByName)[0].Action.ListWords()...)
		stop := f.expectRoutes(api.ExposedByName)[0].Action
		if !strings.Contains(reopened, stop.Command()) {
			t.Error("the reopened incident does not lead to the stop")
		}
		f.follow(stop)
		if readAsAdministrator(f, ops.Call(ops.GetCorrection, "c-3")).Incident != "i-1" || f.gets("big-1", "big-1") {
			t.Error("big-1 should be stopped as a part of i-1")
		}
	})
}
