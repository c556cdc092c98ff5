package scenarios

import (
	"cmp"
	"slices"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/sim"
)

// scenario is everything that a seed chooses.
type scenario struct {
	world    world
	callers  []caller
	events   []event // They are in the order of their times.
	trouble  string
	features []string // They name the other choices, for the summary of a run.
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

// unknownError is in no list of providers' messages.
var unknownError = sim.Failure{Status: 400, Body: `{"error":{"message":"The serving profile is out of date.","type":"invalid_request_error","code":"stale_profile"}}`}

// troubles has the kinds from which a seed chooses one.
var troubles = []trouble{
	{"none", func(*scenario, dice, time.Duration) {}},
	{"503 of a model", func(s *scenario, d dice, at time.Duration) {
		s.planOutage(d, at, s.chooseVictim(d), "503", sim.Overloaded)
	}},
	{"503 of an upstream", func(s *scenario, d dice, at time.Duration) {
		s.planOutage(d, at, sim.AllModels, "503", sim.Overloaded)
	}},
	{"hang", (*scenario).planHang},
	{"unknown 400", func(s *scenario, d dice, at time.Duration) {
		s.planOutage(d, at, pickOne(d, sim.AllModels, s.chooseVictim(d)), "an unknown 400", unknownError)
	}},
	{"rejected key", func(s *scenario, d dice, at time.Duration) {
		s.planOutage(d, at, sim.AllModels, "401", sim.RejectedKey)
	}},
	{"capacity 429", func(s *scenario, d dice, at time.Duration) {
		s.planOutage(d, at, s.chooseVictim(d), "429 for lack of capacity", pickOne(d, sim.NoCapacity, sim.ResourceExhausted))
	}},
	{"fallback rejects an option", (*scenario).planStrictFallback},
	{"fallback goes down too", (*scenario).planSecondOutage},
	{"version change", (*scenario).planVersionChange},
}

// chooseScenario returns the scenario of a seed.
func chooseScenario(seed uint64) *scenario {
	d := newDice(seed)
	chosen := pickOne(d, troubles...)
	s := &scenario{world: chooseWorld(d), trouble: chosen.name}
	// After two minutes, even the slowest model has worked before.
	chosen.plan(s, d, d.rollDuration(2*time.Minute, 150*time.Second))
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

// chooseVictim returns a model in the east.
func (s *scenario) chooseVictim(d dice) string { return pickOne(d, s.world.listAt(east)...).name }

// planOutage makes a model in the east fail, or all of them.
func (s *scenario) planOutage(d dice, at time.Duration, model, label string, failure sim.Failure) {
	s.addEvent(at, "In the east, "+cmp.Or(model, "every model")+" answers "+label+".", func(in *apptest.Installation) {
		in.Providers[east].Fail(model, failure)
	})
	s.planRecovery(d, at)
}

// planHang freezes a model in the east, or all of them.
func (s *scenario) planHang(d dice, at time.Duration) {
	model := pickOne(d, sim.AllModels, s.chooseVictim(d))
	s.addEvent(at, "In the east, "+cmp.Or(model, "every model")+" hangs.", func(in *apptest.Installation) {
		in.Providers[east].Hang(model)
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
	s.planOutage(d, at, mainModel, "503", sim.Overloaded)
}

// planSecondOutage makes a model fail, and later its fallback.
func (s *scenario) planSecondOutage(d dice, at time.Duration) {
	s.world.findDeployment(mainModel).fallback = spareModel
	s.world.findDeployment(spareModel).kind = tolerantKind
	s.planOutage(d, at, mainModel, "503", sim.Overloaded)
	s.addEvent(at+d.rollDuration(90*time.Second, 2*time.Minute), "In the west, "+spareModel+" answers 503.", func(in *apptest.Installation) {
		in.Providers[west].Fail(spareModel, sim.Overloaded)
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
