package observe

import (
	"time"

	"andon/internal/domain/monitoring/outcomes"
)

// A failover is judged by its latest requests, and totals would lose their order. So those are reported one by one.

// maxMoves limits the kinds of moves that a worker follows.
const maxMoves = 1 << 10

// timedCall is a request with the time at which it ended.
type timedCall struct {
	Call
	at time.Time
}

// movedCalls has the latest moved requests of a period. The zero value is empty.
type movedCalls struct {
	reported map[outcomes.Move]int // how many of its first requests were reported at once
	latest   map[outcomes.Move][]timedCall
}

// isFailedOver reports whether a request counts for or against a failover.
func isFailedOver(call *Call) bool {
	by := call.Facts.Move.By
	return by != "" && by != outcomes.ByCorrection && call.Facts.Result != outcomes.Abandoned && call.Facts.Lane == ""
}

// takeFirst reports whether a request is among the first of its failover, whose results an operator is waiting for.
func (m *movedCalls) takeFirst(move outcomes.Move) bool {
	if m.reported == nil || len(m.reported) > maxMoves {
		m.reported = map[outcomes.Move]int{}
	}
	if m.reported[move] == outcomes.LatestMoved {
		return false
	}
	m.reported[move]++
	return true
}

// keep adds a request. If that pushes an older one out of the latest, it returns that one.
func (m *movedCalls) keep(call timedCall) (older timedCall, exists bool) {
	if m.latest == nil {
		m.latest = map[outcomes.Move][]timedCall{}
	}
	move := call.Facts.Move
	list := append(m.latest[move], call)
	if len(list) > outcomes.LatestMoved {
		m.latest[move] = list[1:]
		return list[0], true
	}
	m.latest[move] = list
	return timedCall{}, false
}

// takeSignals ends the period, and returns a signal for each of its latest requests.
func (m *movedCalls) takeSignals() (out []observation) {
	for _, list := range m.latest {
		for i := range list {
			out = append(out, describeAlone(&list[i].Call, list[i].at))
		}
	}
	m.latest = nil
	return out
}
