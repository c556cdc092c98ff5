package scenarios

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/sim"
)

// scenario is everything that a seed chooses.
type scenario struct {
	world          world
	callers        []caller
	events         []event // They are in the order of their times.
	trouble        string
	troubleAt      time.Duration
	needsFlex      bool     // The trouble affects only the flex tier, so someone must use it.
	hasBlockedUser bool     // One end user of an ordinary application sends prompts that the provider fails.
	needsBusy      bool     // Each gateway must see enough failures to skip the main model.
	features       []string // They name the other choices, for the summary of a run.
}

// event is something that happens to the installation or to its providers.
type event struct {
	at    time.Duration
	text  string
	apply func(*apptest.Installation)
}

// trouble is a kind of thing that goes wrong. Its plan adds events from a time on, and may adjust the world.
type trouble struct {
	name string
	plan func(s *scenario, d dice, at time.Duration)
}

// troubles has the kinds from which a seed chooses one. A kind is repeated to make it more likely.
var troubles = []trouble{
	{"none", func(*scenario, dice, time.Duration) {}},
	{"misbehavior", (*scenario).planMisbehavior},
	{"misbehavior", (*scenario).planMisbehavior},
	{"misbehavior", (*scenario).planMisbehavior},
	{"misbehavior", (*scenario).planMisbehavior},
	{"misbehavior", (*scenario).planMisbehavior},
	{"misbehavior", (*scenario).planMisbehavior},
	{"Andon's own fault", (*scenario).planOwnFault},
	{"fallback rejects an option", (*scenario).planStrictFallback},
	{"fallback goes down too", (*scenario).planSecondOutage},
	{"version change", (*scenario).planVersionChange},
}

// chooseSetting returns the kind of world that a seed has, with its troubles. The seed itself decides that and not its
// dice, so that a new kind changes only the seeds that get it.
func chooseSetting(seed uint64) (choose func(dice) world, possible []trouble) {
	if slices.Contains([]uint64{8, 10, 11}, seed%18) {
		return chooseWorld, compoundTroubles
	}
	switch seed % 9 {
	case 0:
		return chooseAccountWorld, accountTroubles
	case 6:
		return chooseSellerWorld, sellerTroubles
	}
	return chooseWorld, troubles
}

// chooseScenario returns the scenario of a seed.
func chooseScenario(seed uint64) *scenario {
	d := newDice(seed)
	choose, possible := chooseSetting(seed)
	chosen := pickOne(d, possible...)
	s := &scenario{world: choose(d), trouble: chosen.name}
	// After two minutes, even the slowest model has worked before.
	s.troubleAt = d.rollDuration(2*time.Minute, 150*time.Second)
	chosen.plan(s, d, s.troubleAt)
	if d.rollPercent(30) {
		s.features = append(s.features, "event: a gateway is replaced")
		s.addEvent(d.rollDuration(time.Minute, 8*time.Minute), "Gateway 1 is replaced.", func(in *apptest.Installation) {
			in.ReplaceGateway("gateway-1")
		})
	}
	s.chooseTraffic(d)
	s.features = append(s.features, s.world.listFeatures()...)
	slices.SortStableFunc(s.events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	return s
}

// addEvent schedules an event.
func (s *scenario) addEvent(at time.Duration, text string, apply func(*apptest.Installation)) {
	s.events = append(s.events, event{at: at, text: text, apply: apply})
}

// planOverload makes the main model answer 503.
func (s *scenario) planOverload(d dice, at time.Duration) {
	s.addEvent(at, "In the east, "+mainModel+" answers 503.", func(in *apptest.Installation) {
		in.Providers[east].Fail(mainModel, sim.Overloaded)
	})
	s.planRecovery(d, at)
}

// planRecovery usually ends the trouble, early enough for Andon to notice that and for the operator to go back.
func (s *scenario) planRecovery(d dice, troubleAt time.Duration) {
	if d.rollPercent(25) {
		return
	}
	s.features = append(s.features, "event: recovery")
	s.addEvent(troubleAt+d.rollDuration(4*time.Minute, 5*time.Minute), "The east recovers.", func(in *apptest.Installation) {
		in.Providers[east].Recover(sim.AllModels)
	})
}

// planStrictFallback makes a model fail whose callers send an option that its fallback rejects.
func (s *scenario) planStrictFallback(d dice, at time.Duration) {
	victim := s.world.findDeployment(mainModel)
	victim.fallback = spareModel
	victim.getsTemperature = true
	s.world.findDeployment(spareModel).kind = strictKind
	s.planOverload(d, at)
}

// planSecondOutage makes a model fail, and later its fallback.
func (s *scenario) planSecondOutage(d dice, at time.Duration) {
	s.world.findDeployment(mainModel).fallback = spareModel
	s.world.findDeployment(spareModel).kind = tolerantKind
	s.planOverload(d, at)
	s.addEvent(at+d.rollDuration(90*time.Second, 2*time.Minute), "In the west, "+spareModel+" answers 503.", func(in *apptest.Installation) {
		in.Providers[west].Fail(spareModel, sim.Overloaded)
	})
}

// planOwnFault lets someone apply a correction with which Andon cannot do its job.
func (s *scenario) planOwnFault(d dice, at time.Duration) {
	faults := []struct{ name, command string }{
		{"a classifier is down", "filter %s --detector " + deadClassifier + " --direction input --reason abuse"},
		{"a price is missing", "limit %s --spend 500/1d --per key --reason budget --yes"},
	}
	chosen := pickOne(d, faults...)
	command := fmt.Sprintf(chosen.command, pickOne(d, "--all", mainModel))
	s.features = append(s.features, "Andon: "+chosen.name)
	s.addEvent(at, "Someone runs andon "+command+", but "+chosen.name+".", func(in *apptest.Installation) {
		if output, exitCode := in.RunCommand(strings.Fields(command)...); exitCode != 0 {
			panic("andon " + command + " has failed: " + output)
		}
	})
}

// planVersionChange moves a model's name to a new version, which works as well as the old one.
func (s *scenario) planVersionChange(_ dice, at time.Duration) {
	setVersion := func(at time.Duration, version string) {
		s.addEvent(at, "In the east, "+mainModel+" is now "+version+".", func(in *apptest.Installation) {
			in.Providers[east].SetVersion(mainModel, version)
		})
	}
	setVersion(0, mainModel+"-2026-06-01")
	setVersion(at, mainModel+"-2026-12-01")
}
