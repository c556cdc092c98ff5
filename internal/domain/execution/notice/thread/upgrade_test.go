package thread

import (
	"encoding/json/v2"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/notice"
)

// upgradeStories has one story for each way to describe a restriction. Each function changes a stop.
var upgradeStories = map[string]func(*Restriction){
	"stop":  func(r *Restriction) { r.Instead = []string{"small"} },
	"drain": func(r *Restriction) { r.Params.Level, r.Share = "L2", 0.5 },
	"block": func(r *Restriction) {
		r.Kind, r.Params = correction.Access, correction.Params{Mode: "block"}
		r.Scope.Orgs, r.Scope.Users, r.TakenOut = []string{"acme"}, []string{"u-1"}, 1
	},
	"rate limit": func(r *Restriction) {
		r.Kind, r.Params = correction.Rate, correction.Params{Metric: "requests", Limit: new(int64(10)), Window: correction.Window(90 * time.Minute)}
	},
	"features": func(r *Restriction) {
		r.Kind, r.Params = correction.Capability, correction.Params{Disable: []string{"image_input"}, Clamp: map[string]float64{"choices": 1}}
	},
	"stages": func(r *Restriction) {
		r.Returned = []correction.Clause{{Scope: correction.Scope{All: true}, Share: 0.1}}
	},
}

// playUpgradeStory applies, changes and lifts restrictions. It passes each notice that becomes due to send,
// and records the notice that send returns as sent.
func playUpgradeStory(t *testing.T, name string, send func(s *story, m *Message, key string, fresh notice.Written) notice.Written) {
	s := newStory(t)
	s.Staff, s.Plan.Dependants = nil, nil
	r, other := s.stop("large"), s.stop("medium")
	other.PublicReason = "a test"
	upgradeStories[name](r)
	for step, change := range []func(){
		func() {},
		func() { r.ExpiresAt, r.Changed = s.now().Add(time.Hour), s.now() }, // No news, because the other stop has no end.
		func() { s.lift(other); r.Instead = nil },
		func() { s.lift(r) },
	} {
		change()
		for _, m := range Due(&s.Situation, s.told) {
			f := s.Fields(m.Audience, m.Kind, m.Restrictions, m.Before)
			f.Appeal = "https://example.com/appeal"
			w := notice.Written{Kind: m.Kind, Situation: m.Situation, Corrections: IDs(m.Restrictions)}
			_, w.Text = Write(s.Plan, m.Audience, m.Kind, &f)
			w.Shown = Show(m.Audience, m.Restrictions, &f, w.Text)
			w = send(s, &m, fmt.Sprint(name, " ", step, " ", m.Parties[0].Contact), w)
			s.told.Add(&notice.Notice{Written: w, WrittenAt: s.now(), Order: uint64(s.clock)}, m.Parties)
		}
	}
}

// The test data has the notices that release 5a451a37 wrote in these stories. If this test fails after you have
// reworded a notice, an upgrade would replace pending drafts and discard their approvals. See SaysTheSame.
func TestUpgrade_KeepsDraftsAndResendsNothing(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("testdata/5a451a37-notices.json")
	if err != nil {
		t.Fatal(err)
	}
	var stored map[string]notice.Written
	if err := json.Unmarshal(data, &stored); err != nil {
		t.Fatal(err)
	}
	for _, withShown := range []bool{true, false} { // Releases up to f3384aa4 stored only the text.
		seen := map[string]bool{}
		for name := range upgradeStories {
			playUpgradeStory(t, name, func(s *story, m *Message, key string, fresh notice.Written) notice.Written {
				old, about := stored[key], slices.Concat(m.Restrictions, s.Restrictions)
				seen[key] = true
				if !withShown {
					old.Shown = nil
				}
				if !SaysTheSame(&old, &fresh, about) {
					t.Errorf("%s: draft %s would be replaced by %s:\n%s\n\n%s", key, old.Situation, fresh.Situation, old.Text, fresh.Text)
				}
				changed := fresh
				changed.Text = strings.ReplaceAll(fresh.Text, "maintenance", "misuse")
				if SaysTheSame(&fresh, &changed, about) {
					t.Errorf("%s: a draft of this release would be kept although its text has changed", key)
				}
				return old
			})
		}
		if len(seen) != len(stored) {
			t.Errorf("%d notices became due, want %d", len(seen), len(stored))
		}
	}
}
