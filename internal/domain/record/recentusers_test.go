package record

import (
	"strconv"
	"sync"
	"testing"
)

func addUsers(users *recentUsers, prefix string, count int) {
	for i := range count {
		users.findAlias(prefix+strconv.Itoa(i), names)
	}
}

func expectName(t *testing.T, users *recentUsers, pseudonym uint64, want string) {
	t.Helper()
	if got, isKnown := users.findName(pseudonym); got != want || isKnown != (want != "") {
		t.Errorf("the name is %q (known: %v), want %q", got, isKnown, want)
	}
}

func TestRecentUsers_ForgetOnlyThoseWhoStayAway(t *testing.T) {
	t.Parallel()
	var users recentUsers
	absent := users.findAlias("absent", names)
	regular := users.findAlias("Regular", names)
	addUsers(&users, "first-", usersPerGeneration)
	expectName(t, &users, absent.written, "absent")

	users.findAlias("Regular", names)
	addUsers(&users, "second-", usersPerGeneration)
	expectName(t, &users, absent.written, "")
	expectName(t, &users, regular.written, "Regular")
	expectName(t, &users, regular.folded, "regular")
}

func TestRecentUsers_ACopyKeepsItsNamesWhileOthersArrive(t *testing.T) {
	t.Parallel()
	var users recentUsers
	first := users.findAlias("first", names)
	copied := users
	var search sync.WaitGroup
	search.Go(func() { expectName(t, &copied, first.written, "first") })
	addUsers(&users, "later-", 2*usersPerGeneration)
	search.Wait()
	expectName(t, &users, first.written, "")
	expectName(t, &copied, first.written, "first")
}
