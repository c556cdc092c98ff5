package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words"
)

const noRequests = `{"requests":[],"callers":[],"missing":[]}`

func TestRequests_RefusesWhatItWouldIgnore(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, line := range []string{
			"list --key k-1 --user ann", "list ann --key k-1", "list --key=", "export " + os.DevNull + " --limit 1",
			"related t-1 --until 1h", "related t-1 t-2", "related --by prompt", "search a b --reason r", "search a --key k-1", "search --reason r",
		} {
			if r := newFake(t).run(t, strings.Fields("requests "+line)...); r.code != 2 {
				t.Errorf("%s: exit code %d: %s", line, r.code, r.err)
			}
		}
	})
}

func TestRequests_HelpIsShort(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const maxWords = 400
		for _, verb := range []string{"", "list", "export", "related", "search"} {
			r := newFake(t).run(t, strings.Fields("help requests "+verb)...)
			r.want(t, 0, "Usage:\n  andon requests "+verb)
			if count := len(strings.Fields(r.out)); count > maxWords {
				t.Errorf("the help of requests %s has %d words", verb, count)
			}
		}
	})
}

func TestRequests_SuggestsNoBlockOfVictims(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /requests", 200, `{"requests":[{"id":"r-1-1","outcome":"served"}],"callers":[{"key":"k-1"}]}`)
		for flags, want := range map[string]bool{
			"--callers": true, "--key k-1": true, "--since 1h": false, "--model m --callers": false, "--change ch-1 --callers": false,
		} {
			r := f.run(t, strings.Fields("requests list "+flags)...)
			if r.code != 0 || strings.Contains(r.out, "andon block") != want {
				t.Errorf("%s:\n%s%s", flags, r.out, r.err)
			}
		}
	})
}

func TestRequests_ReleasedActionGetsTheCurrentSpelling(t *testing.T) {
	t.Parallel()
	if got := words.FindRelated.With("--like", "t-1", "--common").Command(); got != "andon requests related t-1 --common" {
		t.Error(got)
	}
}

func TestRelated_StartsFromAUsersName(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const search = "POST /requests/like"
		f := newFake(t).on("GET /requests", 200, `{"requests":[{"id":"r-1-1","key":"k-1","user":"~0123456789abcdef"}]}`)
		f.on(search, 200, `{}`).run(t, "requests", "related", "user=a-901", "-o", "json").want(t, 0)
		body := fmt.Sprintf("%s", f.sent(search)[0].body)
		if f.sent("GET /requests")[0].query.Get("who") != "a-901" || !strings.Contains(body, "~0123456789abcdef") || strings.Contains(body, "a-901") {
			t.Errorf("the command sent %v", f.seen)
		}
		f.run(t, "requests", "related", "user=k-1").want(t, 1, `user "k-1"`)
		newFake(t).on("GET /requests", 200, noRequests).run(t, "requests", "related", "user=a-902").want(t, 1, `user "a-902"`)
	})
}
