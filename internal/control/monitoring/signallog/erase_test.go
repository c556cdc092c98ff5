package signallog

import (
	"bytes"
	"os"
	"testing"
	"time"

	"andon/order"
	"andon/signaltype"
)

func TestAnErasedUserLeavesTheLog(t *testing.T) {
	const gone, stays = "~0123456789abcdef", "~fedcba9876543210"
	s := newSite(t)
	of := func(user string, age time.Duration) order.GatewaySignal {
		return order.GatewaySignal{Type: signaltype.FilterMatched, Source: "filter:c-1", Count: 2, Org: "acme", User: user, Session: "of " + user, Age: age.Milliseconds()}
	}
	onDisk := func() (n int) {
		for _, name := range s.files() {
			data, err := os.ReadFile(name)
			must(t, err)
			n += bytes.Count(data, []byte(gone))
		}
		return n
	}
	s.batch(1, of(gone, 0), of(stays, 0))
	s.pass(2 * time.Hour)
	s.batch(2, of(gone, 0))
	follower := s.FollowAfter(0)
	if about, err := s.FindSubject("g-1"); err != nil || len(about.Sessions) != 1 {
		t.Fatalf("before the erasure, the subject is %+v, %v", about, err)
	}
	erased := []order.ErasedUser{{User: gone, At: s.time()}}
	must(t, s.Erase(erased))
	if about, err := s.FindSubject("g-1"); err != nil || len(about.Sessions) > 0 || len(about.Orgs) != 1 {
		t.Errorf("after the erasure, the subject is %+v, %v", about, err)
	}
	if all := s.all(Filter{}); onDisk() > 0 || len(all) != 3 || all[0].Count != 2 || len(s.all(Filter{User: stays, Session: "of " + stays})) != 1 {
		t.Fatalf("%d mentions are left; %+v", onDisk(), all)
	}
	if got, err := follower.Next(); err != nil || len(got) == 0 || len(got[0].Subject.Users) > 0 {
		t.Errorf("a follower reads %+v, %v", got, err)
	}

	s.pass(time.Minute)
	s.batch(2, of(gone, 0)) // a repetition, which is still known as one
	s.batch(3, of(gone, time.Hour), of(gone, 0))
	s.reopen()
	s.tidy()
	must(t, s.Erase(erased))
	if left := s.all(Filter{User: gone}); len(left) != 1 || !left[0].ObservedAt.Equal(s.time()) || len(s.all(Filter{})) != 5 {
		t.Errorf("of a backlog and a new call, the user is in %+v", left)
	}
}

// TestNoIDIsUsedAgainAfterARestore restores one backup twice.
func TestNoIDIsUsedAgainAfterARestore(t *testing.T) {
	s, backup := newSite(t), t.TempDir()
	s.add("x", "acme", 3)
	must(t, os.CopyFS(backup, os.DirFS(s.dir)))
	taken := s.time()
	for range 2 {
		s.add("x", "acme", 1000)
		used := s.Last()
		s.pass(time.Minute)
		s.dir = t.TempDir()
		must(t, os.CopyFS(s.dir, os.DirFS(backup)))
		s.reopen()
		must(t, s.SkipSince(taken))
		s.reopen()
		follower := s.FollowAfter(3)
		s.tidy()
		s.add("x", "globex", 1)
		got, err := follower.Next()
		if err != nil || len(got) != 1 || got[0].N <= used || len(s.all(Filter{})) != 4 {
			t.Fatalf("after g-%d came %+v, %v", used, got, err)
		}
	}
}
