package scenarios

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/sim"
)

// unknownError is in no list of providers' messages.
var unknownError = sim.Failure{Status: 400, Body: `{"error":{"message":"The serving profile is out of date.","type":"invalid_request_error","code":"stale_profile"}}`}

// namedFailure is an error that a provider can return.
type namedFailure struct {
	name    string
	failure sim.Failure
}

var failures = []namedFailure{
	{"503", sim.Overloaded},
	{"401", sim.RejectedKey},
	{"429 for lack of capacity", sim.NoCapacity},
	{"an unknown 400", unknownError},
	{"an unknown 409", sim.Failure{Status: 409, Body: `{"error":{"message":"The shard is being moved."}}`}},
	{"an error with status 200", sim.Failure{Status: 200, Body: `{"error":{"message":"The worker has crashed.","code":500}}`}},
}

// misbehavior is a provider's behavior that is being drawn.
type misbehavior struct {
	sim.Behavior
	parts   []string // They name each choice, for the summary of a run.
	details []string // They have the numbers, for the story.
}

// planMisbehavior makes a model in the east go wrong, or all of them.
func (s *scenario) planMisbehavior(d dice, at time.Duration) {
	var m misbehavior
	for len(m.parts) == 0 {
		m.drawHarm(d)
	}
	m.drawRequests(d)
	model := pickOne(d, sim.AllModels, mainModel, pickOne(d, s.world.listAt(east)...).name)
	s.needsFlex = m.Tier != ""
	for _, part := range m.parts {
		s.features = append(s.features, "provider: "+part)
	}
	text := fmt.Sprintf("In the east, %s goes wrong: %s.", cmp.Or(model, "every model"), strings.Join(append(m.parts, m.details...), ", "))
	s.addEvent(at, text, func(in *apptest.Installation) { in.Providers[east].Misbehave(model, m.Behavior) })
	s.planRecovery(d, at)
}

// drawHarm draws the status, the content and the delays independently. It may draw a healthy model.
func (m *misbehavior) drawHarm(d dice) {
	if d.rollPercent(20) {
		chosen := pickOne(d, failures...)
		m.Failure = chosen.failure
		m.parts = append(m.parts, chosen.name)
	}
	if d.rollPercent(12) {
		m.IsEmpty = true
		m.parts = append(m.parts, "empty responses")
	}
	if d.rollPercent(6) {
		m.Hangs = true
		m.parts = append(m.parts, "no headers")
	}
	if d.rollPercent(10) {
		m.Delay = drawDelay(d)
		m.parts = append(m.parts, "a delay before the first content")
		m.details = append(m.details, "delay "+m.Delay.String())
	}
	if d.rollPercent(14) {
		m.Pause = drawDelay(d)
		m.parts = append(m.parts, "a pause after the first content")
		m.details = append(m.details, "pause "+m.Pause.String())
	}
}

func drawDelay(d dice) time.Duration {
	return pickOne(d, d.rollDuration(5*time.Second, 2*time.Minute).Round(time.Second), time.Hour)
}

// drawRequests draws which requests are affected.
func (m *misbehavior) drawRequests(d dice) {
	if d.rollPercent(40) {
		m.Share = float64(30+d.IntN(70)) / 100
		m.parts = append(m.parts, "only a share")
		m.details = append(m.details, fmt.Sprint("share ", m.Share))
	}
	if d.rollPercent(15) {
		m.Path = pickOne(d, chatRoute, responsesRoute)
		m.parts = append(m.parts, "only one route")
		m.details = append(m.details, m.Path)
	}
	if d.rollPercent(8) {
		m.Tier = "flex"
		m.parts = append(m.parts, "only the flex tier")
	}
	switch d.IntN(10) {
	case 0:
		m.OnlyStreamed = true
		m.parts = append(m.parts, "only streams")
	case 1:
		m.OnlyUnstreamed = true
		m.parts = append(m.parts, "only whole responses")
	}
}
