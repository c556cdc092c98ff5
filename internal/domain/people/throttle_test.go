package people

import (
	"maps"
	"slices"
	"testing"
	"time"
)

var noon = time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)

func TestThrottle_DelayDoublesUpToItsLimit(t *testing.T) {
	t.Parallel()
	throttle := &Throttle{Free: 2, First: time.Second, Most: 10 * time.Second}
	for failures, seconds := range map[int]time.Duration{0: 0, 2: 0, 3: 1, 4: 2, 5: 4, 6: 8, 7: 10, 200: 10} {
		if got := throttle.delay(failures); got != seconds*time.Second {
			t.Errorf("after %d failures: got %v, want %v", failures, got, seconds*time.Second)
		}
	}
}

func TestThrottle_ForgetsOldFailures(t *testing.T) {
	t.Parallel()
	const memory = forgottenAfter * time.Minute
	for pause, want := range map[time.Duration]time.Duration{memory: 2 * time.Second, memory + 1: time.Second} {
		throttle := &Throttle{First: time.Second, Most: time.Minute, Room: 10}
		throttle.Try("a", noon)
		throttle.Try("a", noon.Add(pause))
		if got := throttle.Try("a", noon.Add(pause)); got != want {
			t.Errorf("after a pause of %v: got the delay %v, want %v", pause, got, want)
		}
	}
}

func TestThrottle_MakesRoomOnlyForANewKey(t *testing.T) {
	t.Parallel()
	throttle := &Throttle{Free: 9, First: time.Second, Most: time.Minute, Room: 3}
	later := noon.Add(forgottenAfter*time.Minute + 1)
	try := func(key string, now time.Time, want ...string) {
		t.Helper()
		throttle.Try(key, now)
		if got := slices.Sorted(maps.Keys(throttle.keys)); !slices.Equal(got, want) {
			t.Fatalf("after an attempt by %s, it remembers %q, want %q", key, got, want)
		}
	}
	try("a", noon, "a")
	try("b", noon, "a", "b")
	try("c", later, "a", "b", "c")
	try("c", later, "a", "b", "c")
	try("d", later, "c", "d")
}

func TestMeter_MakesRoomOnlyForANewKey(t *testing.T) {
	t.Parallel()
	meter := &Meter{PerSecond: 1, Burst: 5, Room: 2}
	later := noon.Add(time.Minute)
	take := func(key string, now time.Time, want ...string) {
		t.Helper()
		meter.Take(key, now)
		if got := slices.Sorted(maps.Keys(meter.next)); !slices.Equal(got, want) {
			t.Fatalf("after a request by %s, it remembers %q, want %q", key, got, want)
		}
	}
	take("a", noon, "a")
	take("b", later, "a", "b")
	take("b", later, "a", "b")
	take("c", later, "b", "c")
	take("d", later, "b", "c", "d") // It keeps busy keys up to twice its room.
}

func TestMeter_ClockThatIsSetBack(t *testing.T) {
	t.Parallel()
	for back, want := range map[time.Duration]time.Duration{0: time.Second, time.Second: 2 * time.Second, time.Second + 1: 0} {
		meter := &Meter{PerSecond: 1, Burst: 1, Room: 2}
		meter.Take("a", noon)
		if got := meter.Take("a", noon.Add(-back)); got != want {
			t.Errorf("set back by %v: got the wait %v, want %v", back, got, want)
		}
	}
}
