package order

import "testing"

func TestModelTraffic_Sum(t *testing.T) {
	t.Parallel()
	var m ModelTraffic
	m.Add(OutcomeServed, 2, 0, 1)
	m.Add(OutcomeServed, 2, 1, 2)
	m.Add(OutcomeCut, 2, 1, 4)
	expectEqual(t, "all", m.Sum(), 7)
	expectEqual(t, "served", m.Sum(OutcomeServed, "unknown"), 3)
}

func TestRequestPlace_Compare(t *testing.T) {
	t.Parallel()
	place := RequestPlace{t0, "b"}
	expectEqual(t, "by time", place.Compare(RequestPlace{t0.Add(1), "a"}), -1)
	expectEqual(t, "then by ID", place.Compare(RequestPlace{t0, "a"}), 1)
}
