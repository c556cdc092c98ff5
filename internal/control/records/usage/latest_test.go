package usage

import (
	"strconv"
	"strings"
	"testing"

	"andon/internal/lib/usagetable"
)

func newResponses(name string, first, last, count int64) usagetable.Row {
	key := usagetable.Key{Model: "gpt-x", ServedVersion: name}
	return usagetable.Row{Key: key, Requests: count, Served: count, First: first, Last: last}
}

func isBad(name string) bool { return strings.HasPrefix(name, "bad") }

func TestLatestNames(t *testing.T) {
	var oneByOne []usagetable.Row
	for i := range int64(30) {
		oneByOne = append(oneByOne, newResponses("bad", 100-i, 100-i, 1))
	}
	refused := newResponses("", 5, 9, 50)
	refused.Served = 0
	for name, c := range map[string]struct {
		rows []usagetable.Row
		want bool
	}{
		"enough responses":        {[]usagetable.Row{newResponses("bad", 1, 2, 20)}, true},
		"one too few":             {[]usagetable.Row{newResponses("bad", 1, 2, 19)}, false},
		"two wanted names":        {[]usagetable.Row{newResponses("bad-1", 1, 3, 10), newResponses("bad-2", 2, 4, 10)}, true},
		"an alias that has moved": {[]usagetable.Row{newResponses("good", 1, 2, 500), newResponses("bad", 3, 4, 20)}, true},
		"an alias that is back":   {[]usagetable.Row{newResponses("bad", 1, 2, 500), newResponses("good", 3, 3, 1)}, false},
		"a split":                 {[]usagetable.Row{newResponses("bad", 1, 9, 500), newResponses("good", 5, 5, 1)}, false},
		"a response without name": {[]usagetable.Row{newResponses("bad", 1, 9, 500), newResponses("", 5, 5, 1)}, false},
		"refused requests":        {[]usagetable.Row{newResponses("bad", 1, 2, 20), refused}, true},
		"20 that arrive late":     {append(oneByOne[:30:30], newResponses("good", 80, 80, 1)), true},
		"19 that arrive late":     {append(oneByOne[:30:30], newResponses("good", 81, 81, 1)), false},
	} {
		var latest latestNames
		latest.add(c.rows)
		if got := latest.haveNamed(target{entry: "gpt-x"}, isBad); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestLatestNames_NameWithoutRoomEndsEveryRun(t *testing.T) {
	var latest latestNames
	for i := range maxLatestNames {
		latest.add([]usagetable.Row{newResponses("bad-"+strconv.Itoa(i), 1, 1, 1)})
	}
	latest.add([]usagetable.Row{newResponses("good", 2, 2, 1)})
	if latest.haveNamed(target{entry: "gpt-x"}, isBad) {
		t.Error("the response for which there was no room is ignored")
	}
	latest.forgetBefore(3)
	latest.add([]usagetable.Row{newResponses("bad", 4, 4, 20)})
	if !latest.haveNamed(target{entry: "gpt-x"}, isBad) {
		t.Error("forgetting old names has made no room")
	}
}
