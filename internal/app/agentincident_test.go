//go:build slow

package app

import "testing"

func TestIncident_OffersToLinkTheStopOfItsAgent(t *testing.T) {
	t.Parallel()
	g, _, _ := beginRunaway(t, "run-17", "run-18")
	g.awaitOutput("andon cases list", "t-1")
	g.mustRun("andon stop --session run-17 --org acme --reason 'runaway agent'")
	g.mustRun("andon stop --session run-17 --org globex --reason 'another customer' --yes")
	g.mustRun("andon stop --session run-99 --org acme --reason 'another agent'")
	g.mustRun("andon incidents create --case t-1")
	g.awaitOutput("andon incidents show i-1", "andon incidents update i-1 --correction c-1")
}
