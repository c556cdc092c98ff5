package snapshot

import (
	"time"

	"andon/internal/gateway/catalog"
	"andon/order"
)

// State is the state of a request that has not finished.
type State int

// The states of such a request.
const (
	Running State = iota
	Cut           // the gateway has ended it
	Gone          // its client has disconnected
)

var stateNames = [...]string{Running: "running", Cut: "cut", Gone: "gone"}

// ageCounts counts requests by the first of order.FlightAges that they have not reached.
type ageCounts [len(order.FlightAges) + 1]int32

// Flight counts the requests in flight by catalog.Model.Index, state and age.
type Flight [][len(stateNames)]ageCounts

// NewFlight returns a flight with room for the models of a catalog.
func NewFlight(k *catalog.Catalog) Flight { return make(Flight, len(k.Indexed)+1) }

// Count adds one request. It ignores the models of a later catalog.
func (f Flight) Count(m *catalog.Model, state State, age time.Duration) {
	if m.Index < len(f) {
		f[m.Index][state][classifyAge(age)]++
	}
}

func classifyAge(age time.Duration) int {
	seconds := int64(age / time.Second)
	for i, bound := range order.FlightAges {
		if seconds < bound {
			return i
		}
	}
	return len(order.FlightAges)
}

// Add adds the counts of another flight for the same catalog.
func (f Flight) Add(other Flight) {
	for model := range other {
		for state := range other[model] {
			for age, n := range other[model][state] {
				f[model][state][age] += n
			}
		}
	}
}

// flightRow has the counts of one model in one state.
type flightRow struct {
	model int
	state State
	ages  ageCounts
}

// listRows returns the rows that are not zero.
func (f Flight) listRows() (rows []flightRow) {
	for model := range f {
		for state, ages := range f[model] {
			if ages != (ageCounts{}) {
				rows = append(rows, flightRow{model: model, state: State(state), ages: ages})
			}
		}
	}
	return rows
}

// describeFlight returns the rows of the wanted models. Routes that name no model are always included, because they may
// concern any.
func (d *draft) describeFlight(rows []flightRow) []order.InFlight {
	models := d.Gateway.Catalog().Indexed // The rows may be newer than d.catalog.
	all := []order.InFlight{}
	for _, row := range rows {
		out := order.InFlight{State: stateNames[row.state]}
		if row.model > 0 {
			m := models[row.model-1]
			if !d.wantsModel(m) {
				continue
			}
			out.Model = m.Name
		}
		for age, n := range row.ages {
			out.Ages[age] = int64(n)
		}
		all = append(all, out)
	}
	return all
}
