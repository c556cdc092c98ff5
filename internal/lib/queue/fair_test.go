package queue

import (
	"strings"
	"testing"
)

func TestFair_OwnersGetEqualWork(t *testing.T) {
	t.Parallel()
	q := NewFair[string, string](100, 10)
	q.Add("acme", new("A"))
	for _, item := range "abcdefghijkl" {
		q.Add("globex", new(string(item)))
	}
	var order strings.Builder
	for item := q.Take(); item != nil; item = q.Take() {
		order.WriteString(*item)
		if *item == "a" { // A debt outlasts an empty lane.
			q.Add("acme", new("B"))
			q.Add("acme", new("C"))
		}
		if *item < "a" {
			q.Charge(40)
		} else {
			q.Charge(10)
		}
	}
	if got := order.String(); got != "AabcdBefghCijkl" {
		t.Errorf("the order is %s", got)
	}
}

func TestFair_TheLongestLaneMakesRoom(t *testing.T) {
	t.Parallel()
	q := NewFair[byte, string](4, 10)
	var dropped []string
	for item := range strings.FieldsSeq("a1 a2 a3 a4 a5 b1 b2 b3 c1 d1 e1") {
		if old := q.Add(item[0], &item); old != nil {
			dropped = append(dropped, *old)
		}
	}
	if got := strings.Join(dropped, " "); got != "a5 a4 a3 b3 a2 b2 e1" {
		t.Errorf("the queue has dropped %s", got)
	}
}

func TestFair_ForgetsPastOwners(t *testing.T) {
	t.Parallel()
	q := NewFair[int, int](4, 10)
	for owner := range 1000 {
		q.Add(owner, &owner)
		q.Take()
		q.Charge(25)
	}
	if len(q.lanes) > 4 || len(q.turns) > 4 {
		t.Errorf("the queue has %d lanes and %d turns", len(q.lanes), len(q.turns))
	}
}
