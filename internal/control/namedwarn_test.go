package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

// What a load adds is in force while its removals wait, so the warnings about it cannot wait.
func TestLoadThatWaitsStillWarns(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tok := w.rules(house, nil)
		w.load(201, "banned?dimension=users&reason=r", numbered(1, 10))
		w.create(blockBanned)
		for _, c := range []struct {
			operator, number string
			status           int
		}{{"res", "4.91712E+11", 403}, {"com", "5.12345E+11", 202}} {
			status, p, data := w.by(tok[c.operator], "PUT", "/lists/banned?reason=r", c.number+"\n"+numbered(2, 10))
			said := string(data)
			if status >= 400 {
				said = p.Detail
			}
			if status != c.status || !strings.Contains(said, c.number) {
				t.Errorf("%s: %d %s", c.operator, status, said)
			}
		}
	})
}

// The requester gets the warnings of a change that waits, and so do its approvers, also after a restart.
func TestChangesOfAListThatWaitKeepTheirWarnings(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, c := range []struct{ method, path, body, code, seen string }{
			{"PUT", "/lists/banned?reason=r", "# a comment\n" + numbered(2, 10), "list_comments", "from u-2 to u-10"},
			{"POST", "/lists/banned/remove", `{"entries":["u-1","u-77"],"reason":"r"}`, "unknown_value", "u-77"},
		} {
			w := newWorld(t, nil)
			tok := w.rules(house, nil)
			w.load(201, "banned?dimension=users&reason=r", numbered(1, 10))
			w.create(blockBanned)
			status, _, data := w.by(tok["com"], c.method, c.path, c.body)
			v, err := api.Read[api.Waiting](data)
			if status != 202 || err != nil || len(v.Warnings) != 1 || v.Warnings[0].Code != c.code {
				t.Fatalf("%s: %d %s", c.path, status, data)
			}
			w.restart()
			var a api.PendingAct
			w.ok(200, "GET", "/approvals/"+v.Approval.ID, "", &a)
			if got := jsonText(a.Changes); !strings.Contains(got, v.Warnings[0].Detail) || !strings.Contains(got, c.seen) {
				t.Errorf("%s: %s", c.path, got)
			}
		}
	})
}

func TestTitlesOfRequestsStayShort(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tok := w.rules(house, nil)
		long := strings.Repeat("x", 200)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"users":["a` + long + `","b` + long + `"]},"reason":"r"}`)
		if a := w.asked(tok["com"], "/corrections/c-1/lift", `{"reason":"r"}`); len(a.Says) > 200 || !strings.Contains(a.Changes[0].Now, "b"+long) {
			t.Error(jsonText(a))
		}
	})
}
