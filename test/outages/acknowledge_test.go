package outages

import (
	"encoding/json/v2"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// expectPagerEvents checks all events that PagerDuty has got, such as "trigger case:t-1".
func (w *world) expectPagerEvents(want ...string) {
	w.t.Helper()
	var got []string
	for _, request := range w.Pager.Taken() {
		var event struct {
			Action string `json:"event_action"`
			Key    string `json:"dedup_key"`
		}
		if err := json.Unmarshal(request.Payload, &event); err != nil {
			w.t.Fatal(err)
		}
		got = append(got, event.Action+" "+event.Key)
	}
	if !slices.Equal(got, want) {
		w.t.Fatalf("PagerDuty got %q, want %q", got, want)
	}
}

// restartWithReleasedPages makes the control plane take over open pages from release 0.5.
func (w *world) restartWithReleasedPages(file string) {
	w.EditControlData(func(folder string) {
		paths, _ := filepath.Glob(filepath.Join(folder, "open-alerts", "*.json"))
		pagerFile := slices.IndexFunc(paths, func(path string) bool {
			stored, _ := os.ReadFile(path)
			return strings.Contains(string(stored), `"keys":["case:t-1"]`)
		})
		if pagerFile < 0 {
			w.t.Fatalf("none of %q has the pager's open page", paths)
		}
		if err := os.WriteFile(paths[pagerFile], []byte(file), 0o600); err != nil {
			w.t.Fatal(err)
		}
	})
}

func TestUpstream_ThePageEscalatesUntilEveryModelIsHandled(t *testing.T) {
	play(t, threeAtEast, func(t *testing.T, w *world) {
		w.failEast()
		w.run("failover large --to spare")
		w.sendInTurn(10*time.Second, "small")
		w.expectPagerEvents("trigger case:t-1")
		w.run("failover small --to spare")
		awaitReports()
		w.expectPagerEvents("trigger case:t-1", "acknowledge case:t-1")
	})
}

func TestUpstream_ThePageEscalatesForAModelWithoutACase(t *testing.T) {
	play(t, threeAtEast, func(t *testing.T, w *world) {
		w.failEast()
		w.sendInTurn(3*time.Second, "rare")
		awaitReports()
		w.run("failover large small --to spare")
		awaitReports()
		w.expectPagerEvents("trigger case:t-1")
	})
}

func TestUpstream_AnAssessmentAcknowledgesTheWholeProblem(t *testing.T) {
	play(t, threeAtEast, func(t *testing.T, w *world) {
		w.failEast()
		w.expectPatterns(w.run("cases show t-1"), "all affected models of provider east: large and small")
		if output, code := w.RunCommand("cases", "assess", "t-1", "looking"); code != 0 {
			t.Fatal(output)
		}
		awaitReports()
		w.expectPagerEvents("trigger case:t-1", "acknowledge case:t-1")
	})
}

func TestUpstream_AdoptedPagesFollowTheirOwnModels(t *testing.T) {
	for model, key := range map[string]string{"large": "case:t-1", "small": "case:t-2"} {
		t.Run(model, func(t *testing.T) {
			play(t, threeAtEast, func(t *testing.T, w *world) {
				w.failEast()
				w.restartWithReleasedPages(`{"keys":["case:t-1","case:t-2"]}`)
				w.sendInTurn(20*time.Second, "large", "small")
				w.run("failover " + model + " --to spare")
				awaitReports()
				w.expectPagerEvents("trigger case:t-1", "acknowledge "+key)
				w.sendInTurn(30*time.Second, "large", "small")
				w.expectPagerEvents("trigger case:t-1", "acknowledge "+key, "resolve "+key)
			})
		})
	}
}

func TestBurst_AnAcknowledgmentSilencesNoChat(t *testing.T) {
	play(t, threeAtEast, func(t *testing.T, w *world) {
		for i := range 10 {
			w.run(fmt.Sprintf("signals send Report-%d --type report.customer --source desk-%[1]d --severity SEV-3", i))
		}
		time.Sleep(8 * time.Second)
		w.run("cases assess t-1 looking")
		time.Sleep(70 * time.Second)
		w.run("signals send Severe --type report.customer --source late --severity SEV-1")
		time.Sleep(70 * time.Second)
		if !hasGot(w.Chat, "summarizes") || !hasGot(w.Chat, "SEV-1") {
			t.Error("the chat lacks the summary or the severe alert")
		}
	})
}
