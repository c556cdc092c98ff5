package hold

import "testing"

func TestReleasesAreBounded(t *testing.T) {
	var r Releases
	sums := make([]uint64, 2*mostTexts)
	for i := range sums {
		sums[i] = uint64(i)
	}
	for i := range uint64(mostReleases + 10) {
		r.Add([]uint64{i}, sums[:1])
		r.Texts([]uint64{0}) // marks it as used
	}
	if len(r.by) != mostReleases || len(r.Texts([]uint64{0})) != 1 || len(r.Texts([]uint64{1})) != 0 || len(r.Texts([]uint64{mostReleases + 9})) != 1 {
		t.Errorf("%d names", len(r.by))
	}
	r.Add([]uint64{0}, sums)
	r.Add([]uint64{0}, sums[mostTexts:])
	if n := len(r.Texts([]uint64{0})[0]); n != mostTexts {
		t.Errorf("%d texts", n)
	}
}

func TestReleasesOfASessionAddUp(t *testing.T) {
	var r Releases
	r.Add([]uint64{1}, []uint64{10})
	r.Add([]uint64{1}, []uint64{20})
	if got := r.Texts([]uint64{1, 2}); len(got) != 1 || len(got[0]) != 2 {
		t.Errorf("got %v, want both texts under the first key", got)
	}
}
