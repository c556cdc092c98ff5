package integration

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/execution/statuspages"
	"andon/internal/lib/testx/bubble"
)

func TestAnEndThatMovesIsNotTold(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.apply("    release: auto\n", "    release: auto\n    stop_gap: {for: 2h, then: stay, corrections: [{kind: stop, params: {level: L3}, scope: {models: [large]}, reason: r}]}\n")
		w.do(201, "POST /playbooks/pull/stop-gap", `{"reason":"r"}`, nil)
		if m := w.hears("globex-desk", "first"); !strings.Contains(m.Text, "Until: further notice") {
			t.Error(m.Text)
		}
		w.ahead.Add(int64(time.Minute)) // an update waits after the message before it
		w.do(200, "POST /runs/r-1/decide", `{"choice":"extend","for":"3h","reason":"r"}`, nil)
		time.Sleep(time.Second) // an update would be written by now
		w.hears("globex-desk", "first")
		w.do(200, "POST /runs/r-1/decide", `{"choice":"lapse","reason":"r"}`, nil)
		if m := w.hears("globex-desk", "first", "update"); !strings.Contains(m.Text, "We previously said: until further notice") {
			t.Error(m.Text)
		}
	})
}

func TestAReviewDoesNotNameThoseWhoWereTold(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.do(201, "POST /incidents", `{"title":"t","severity":"SEV-2"}`, nil)
		w.pull(`,"incident":"i-1"`)
		w.hears("globex-desk", "first")
		w.do(200, "POST /incidents/i-1/status", `{"to":"contained"}`, nil)
		const rest = ` was affected.","decision":"public","reason":"r","hazards":{"teaches_attack":false,"still_open":false,"identifies":false}}`
		w.do(422, "POST /after-actions/i-1/disclosure", `{"text":"Globex`+rest, nil)
		w.do(200, "POST /after-actions/i-1/disclosure", `{"text":"A customer`+rest, nil)
	})
}

func TestTheEndOfAContainmentThatIsBeingReplacedIsNotTold(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.apply("    release: auto\n", "    release: auto\n    stop_gap: {for: 2h, then: stay, corrections: [{kind: stop, params: {level: L3}, scope: {models: [large]}, reason: r}]}\n",
			"{name: stop, ", "{name: stop, confirm: true, ")
		w.do(201, "POST /playbooks/pull/stop-gap", `{"reason":"r"}`, nil)
		w.hears("globex-desk", "first")
		w.ahead.Add(int64(time.Minute))
		w.do(200, "POST /runs/r-1/decide", `{"choice":"replace","reason":"r"}`, nil)
		time.Sleep(2 * time.Second) // an update would be written by now
		w.hears("globex-desk", "first")
	})
}

func TestADependantWithAStopOfItsOwnIsNoException(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.stop()
		w.cfg.Models = append(w.cfg.Models, api.Model{Name: "small"})
		w.start()
		w.apply("notice: 15m,", "notice: 15m, hold_down: true, fallback: lesser,",
			"owner: operations}]\ndependants:", "owner: operations}, {name: small, surfaces: [api], owner: operations}]\nfallbacks: [{name: lesser, for: [large], model: small, capacity: 1, differences: It is smaller.}]\ndependants:")
		w.pull("")
		w.says("/corrections", `"except"`)
		if m := w.hears("ann", "first"); strings.Contains(m.Text, "with exceptions") {
			t.Error(m.Text)
		}
	})
}

func TestANoticeShowsTheAddressThatIsNotOfACustomersPage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.c.StatusPages().Configure(statuspages.Config{URL: "https://status.example.com"})
		w.do(201, "POST /incidents", `{"title":"t","severity":"SEV-2"}`, nil)
		for to, want := range map[string]string{"press": "https://status.example.com/", "initech-desk": "recipient's page"} {
			if n := w.send(`{"incident":"i-1","to":["` + to + `"],"text":"See {page}"}`); !strings.Contains(n.Text, want) {
				t.Errorf("%s: %s", to, n.Text)
			}
		}
	})
}
