package limit

import (
	"encoding/binary"
	"errors"
	"math"
	"testing"
	"time"

	"andon/internal/domain/counts"
)

// usageFile has the fields of a stored file with one bucket, which has one count and no distinct values.
type usageFile struct {
	magic             string
	now, wall         int64
	window            time.Duration
	step, count       int64
	values, truncated int
}

func (f usageFile) encode() []byte {
	data := []byte(f.magic)
	for _, n := range []int64{f.now, f.wall, 0, 0, int64(f.window), f.step, 1, f.count} {
		data = binary.LittleEndian.AppendUint64(data, uint64(n))
	}
	data = binary.LittleEndian.AppendUint32(data, uint32(f.values))
	return resum(append(data[:len(data)-f.truncated], "csum"...))
}

func TestRestore_ChecksEveryField(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change func(f *usageFile)
		want   error
	}{
		"valid":                {func(*usageFile) {}, nil},
		"another format":       {func(f *usageFile) { f.magic = "andon usage 2\n" }, ErrBroken},
		"negative time":        {func(f *usageFile) { f.now = -1 }, ErrBroken},
		"latest time":          {func(f *usageFile) { f.now = maxKeptTime }, nil},
		"time too late":        {func(f *usageFile) { f.now = maxKeptTime + 1 }, ErrBroken},
		"negative wall time":   {func(f *usageFile) { f.wall = -1 }, ErrBroken},
		"zero count":           {func(f *usageFile) { f.count = 0 }, nil},
		"negative count":       {func(f *usageFile) { f.count = -1 }, ErrBroken},
		"largest count":        {func(f *usageFile) { f.count = maxCount }, nil},
		"count too large":      {func(f *usageFile) { f.count = maxCount + 1 }, ErrBroken},
		"shortest window":      {func(f *usageFile) { f.window = KeptFrom }, nil},
		"window too short":     {func(f *usageFile) { f.window = KeptFrom - 1 }, ErrBroken},
		"longest window":       {func(f *usageFile) { f.window = maxWindow }, nil},
		"window too long":      {func(f *usageFile) { f.window = maxWindow + 1 }, ErrBroken},
		"negative step":        {func(f *usageFile) { f.step = -1 }, ErrBroken},
		"step in the future":   {func(f *usageFile) { f.step = 1 }, ErrBroken},
		"missing values":       {func(f *usageFile) { f.values = 1 }, ErrBroken},
		"cut inside the count": {func(f *usageFile) { f.truncated = 6 }, ErrBroken},
	} {
		f := usageFile{magic: keptMagic, window: time.Hour, count: 5}
		tc.change(&f)
		l := New()
		_, err := l.Restore(f.encode(), 0)
		if !errors.Is(err, tc.want) || (l.Len() == 1) != (tc.want == nil) {
			t.Errorf("%s: got %v and %d buckets, want %v", name, err, l.Len(), tc.want)
		}
	}

	data := New().Keep(nil, 0, 0)
	if _, err := New().Restore(data, 0); err != nil {
		t.Errorf("no buckets: %v", err)
	}
	data[len(keptMagic)]++
	if _, err := New().Restore(data, 0); !errors.Is(err, ErrBroken) {
		t.Errorf("wrong checksum: got %v", err)
	}
}

// restart returns a limiter with what another one stores at the time now.
func restart(t *testing.T, l *Limiter, now int64) (*Limiter, *bucket) {
	t.Helper()
	next := New()
	if _, err := next.Restore(l.Keep(nil, now, 0), now); err != nil {
		t.Fatal(err)
	}
	return next, next.bucket(testKey)
}

func TestKeep_LeavesOutWhatHasExpired(t *testing.T) {
	t.Parallel()
	const now = testStart + steps*second
	l, _ := newBucket(5)
	checkEqual(t, "file of an expired bucket", l.Keep(nil, now, 0), New().Keep(nil, now, 0))

	l, _ = newBucket(0)
	takeUser(l, "u-0", testStart)
	takeUser(l, "u-1", testStart+second)
	_, b := restart(t, l, now)
	checkEqual(t, "values", b.set.own, map[uint64]mark{testUser: {step: testStart/second + 1, again: true}})
}

func TestPassed_AgesOnlyRestoredCounts(t *testing.T) {
	t.Parallel()
	for down, want := range map[time.Duration]int64{-time.Hour: 12, testWindow: 12, testWindow + time.Second: 7} {
		l, _ := newBucket(5)
		l, b := restart(t, l, testStart)
		l.Reserve(testKey, testSpec, testStart, 3, false)
		l.Reserve(testKey, testSpec, testStart+second, 4, false)
		l.Passed(testStart+second, down-time.Second)
		checkEqual(t, "counted after "+down.String(), b.sum, want)
		checkEqual(t, "time", l.Now(0), int64(max(0, down-time.Second)))
	}
	for down, want := range map[time.Duration]int64{testWindow - time.Second: 2, testWindow: 1} {
		l, _ := newBucket(0)
		takeUser(l, "u-0", testStart)
		takeUser(l, "u-1", testStart+second)
		l, b := restart(t, l, testStart+second)
		l.Passed(testStart+second, down)
		checkEqual(t, "users after "+down.String(), b.sum, want)
	}
}

func TestPassed_DoesNotAgeTheClaimsOfOthers(t *testing.T) {
	t.Parallel()
	l, b := newBucket(0)
	b.others = []claim{{n: 1, until: math.MaxInt64}, {n: 2, window: testWindow, until: 5, parts: []counts.Part{{N: 2, Until: 5}}}}
	b.set = &set{known: map[uint64]int64{1: 5}, departed: map[uint64]int64{2: 5}}
	l.Passed(testStart, 10)
	checkEqual(t, "claims", b.others, []claim{{n: 1, until: math.MaxInt64}, {n: 2, window: testWindow, until: 15, parts: []counts.Part{{N: 2, Until: 15}}}})
	checkEqual(t, "values", *b.set, set{known: map[uint64]int64{1: 15}, departed: map[uint64]int64{2: 15}})

	l = New()
	l.Reserve(testKey, Spec{Limit: 5}, testStart, 1, false)
	l.Passed(testStart, time.Hour)
	checkEqual(t, "places", l.bucket(testKey).sum, 1)
}

func TestPassed_KeepsWhatWasCountedSinceTheRestart(t *testing.T) {
	t.Parallel()
	l, b := restart(t, New(), testStart)
	takeUser(l, "u-1", testStart)
	l.Passed(testStart, time.Hour)
	checkEqual(t, "the user counts only once", takeUser(l, "u-1", l.Now(testStart)).value, 0)
	checkEqual(t, "users", b.sum, 1)

	l = New()
	l.Reserve(testKey, Spec{100, KeptFrom}, testStart, 5, false)
	l, b = restart(t, l, testStart)
	checkEqual(t, "restored from the shortest window", b.sum, 5)
	l.Reserve(testKey, Spec{100, KeptFrom}, testStart, 3, false)
	l.Passed(testStart, time.Hour)
	checkEqual(t, "counted in the current step", b.sum, 3)
}
