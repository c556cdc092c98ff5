package thread

import (
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
)

func TestALineSaysWhatNarrowsARestriction(t *testing.T) {
	at := time.Date(2026, 11, 20, 10, 0, 0, 0, time.UTC)
	r := &Restriction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, AppliedAt: at, StartsAt: at.Add(2 * time.Hour),
		Scope: correction.Scope{Models: []string{"sim-large"}}, Except: &correction.Scope{Orgs: []string{"acme"}}}
	if got := line(notice.Public, r); !strings.Contains(got, "with exceptions") || !strings.Contains(got, "12:00") || strings.Contains(got, "acme") {
		t.Error(got)
	}
	if got := line(notice.Customers, r); strings.Contains(got, "exceptions") {
		t.Errorf("another org's exception: %s", got)
	}
	r.Except = &correction.Scope{Tiers: []string{"gold"}}
	if got := line(notice.Customers, r); !strings.Contains(got, "with exceptions") {
		t.Error(got)
	}
}

func TestAPeriodWithinOneMinute(t *testing.T) {
	at := time.Date(2026, 11, 20, 10, 0, 5, 0, time.UTC)
	if got := Times(&effect.Applied{Periods: []effect.Period{{From: at, Until: at.Add(20 * time.Second)}}}); !strings.Contains(got, "less than a minute") {
		t.Error(got)
	}
}

func TestSubject_CutsNoWord(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"A short  line.\nMore.": "A short line.",
		"A model was restricted because of a dangerous capability. A full report will follow.": "A model was restricted because of a dangerous capability.",
		"A model was restricted because of a dangerous capability; a full report will follow.": "A model was restricted because of a dangerous capability; a full report…",
	} {
		if got := Subject(text); got != want {
			t.Errorf("got the subject %q, want %q", got, want)
		}
	}
}
