package slicesx

import (
	"reflect"
	"strconv"
	"testing"
)

func TestFunctions_Results(t *testing.T) {
	t.Parallel()
	type role string
	isEven := func(n int) bool { return n%2 == 0 }
	for _, tc := range []struct {
		name      string
		got, want any
	}{
		{"Map", Map([]int{2, 1}, strconv.Itoa), []string{"2", "1"}},
		{"Map of nothing is nil", Map([]int{}, strconv.Itoa), []string(nil)},
		{"Strings", Strings([]role{"viewer"}), []string{"viewer"}},
		{"Filter", Filter([]int{4, 1, 2}, isEven), []int{4, 2}},
		{"Filter without a match is nil", Filter([]int{1}, isEven), []int(nil)},
		{"Count", Count([]int{4, 1, 2}, isEven), 2},
		{"Find", Find([]int{1, 4, 2}, isEven), 4},
		{"Find without a match", Find([]int{1}, isEven), 0},
		{"Overlap", Overlap([]int{1, 2}, []int{3, 2}), true},
		{"Overlap with nothing", Overlap([]int{1, 2}, nil), false},
		{"AppendUnique", AppendUnique([]int{2, 2}, 1, 2, 1), []int{2, 2, 1}},
		{"SortUnique", SortUnique([]int{2, 1, 2}), []int{1, 2}},
		{"Union", Union([]int{3, 1}, []int{2, 3}), []int{1, 2, 3}},
		{"Union of nothing is nil", Union([]int{}), []int(nil)},
	} {
		if !reflect.DeepEqual(tc.got, tc.want) {
			t.Errorf("%s: got %#v, want %#v", tc.name, tc.got, tc.want)
		}
	}
}

func TestFindPointer_PointsIntoTheSlice(t *testing.T) {
	t.Parallel()
	s := []int{1, 2, 2}
	if got := FindPointer(s, func(n *int) bool { return *n == 2 }); got != &s[1] {
		t.Errorf("got %p, want the second element at %p", got, &s[1])
	}
	if got := FindPointer(s, func(n *int) bool { return *n == 3 }); got != nil {
		t.Errorf("got %d, want nil", *got)
	}
}

func TestFilterAndUnion_LeaveTheirArgumentUnchanged(t *testing.T) {
	t.Parallel()
	s := []int{3, 2, 3}
	Filter(s, func(n int) bool { return n == 2 })
	Union(s)
	if want := []int{3, 2, 3}; !reflect.DeepEqual(s, want) {
		t.Errorf("got %v, want %v", s, want)
	}
}
