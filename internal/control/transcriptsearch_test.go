package control

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/bus"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

const searchForPhrase = `{"pattern":"` + plantedPhrase + `","incident":"i-1","reason":"find other agents"`

// answerSearches lets a fake gateway list sessions on its first page, and search them on its second. Those whose
// names start with "bad" match. The channel gets a value when a search is ended.
func (g *gate) answerSearches(sessions ...string) (ended chan struct{}) {
	g.w.t.Helper()
	pages := []order.SearchProgress{{Gateway: g.name, IsListed: true}, {Gateway: g.name, IsListed: true, IsDone: true}}
	pages[1].Oldest = time.Date(2029, 12, 31, 0, 0, 0, 0, time.UTC)
	pages[1].Coverage = &order.SearchCoverage{KeptSince: pages[1].Oldest}
	for _, id := range sessions {
		pages[0].Listed = append(pages[0].Listed, order.DigestSession("acme", id))
		if strings.HasPrefix(id, "bad") {
			pages[1].Matches = append(pages[1].Matches, order.TranscriptMatch{Org: "acme", Session: id, Excerpt: plantedPhrase})
		}
	}
	pages[1].Searched = pages[0].Listed
	return g.answerSearchesWith(pages...)
}

// answerSearchesWith lets a fake gateway answer every search with these pages.
func (g *gate) answerSearchesWith(pages ...order.SearchProgress) (ended chan struct{}) {
	g.w.t.Helper()
	ended = make(chan struct{}, 100)
	_, err := g.bus.Subscribe(order.Named(order.SubjectTranscriptSearch, g.name), func(m bus.Msg) {
		ask, err := order.OpenSearchAsk(m.Data, order.Trust{Control: []order.PublicKey{g.w.signer.Public()}})
		if err == nil && ask.IsEnded {
			ended <- struct{}{}
		}
		if err == nil {
			m.Respond(encoded(pages[ask.Page]))
		}
	})
	must(g.w.t, err)
	must(g.w.t, g.bus.Flush(g.w.t.Context()))
	return ended
}

func (w *world) searchTranscripts(more string) (result api.TranscriptMatches) {
	w.t.Helper()
	w.ok(200, "POST", "/transcripts/search", searchForPhrase+more+"}", &result)
	return result
}

func TestSearchTranscripts_CountsEachSessionOnceAndNamesItsGaps(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newTranscriptWorld(t)
		if got := w.searchTranscripts(""); len(got.Missing) != 1 {
			t.Errorf("without gateways: %+v", got)
		}
		ended := w.addRecordingGate("gw-1").answerSearches("good-1", "bad-1", "good-both", "bad-both")
		w.addRecordingGate("gw-2").answerSearches("good-2", "good-both", "bad-both")
		if got := w.searchTranscripts(`,"since":"1h"`); got.Searched != 5 || got.Total != 5 || len(got.Matches) != 2 || len(got.Missing) > 0 {
			t.Errorf("%+v", got)
		}
		<-ended
		if got := w.searchTranscripts(`,"limit":1`); len(got.Matches) != 1 || got.Total != 5 || len(got.Missing) != 1 || !strings.Contains(got.Missing[0].Why, "limit") {
			t.Errorf("with a limit: %+v", got)
		}
		if got := w.searchTranscripts(`,"since":"2d"`); len(got.Missing) != 2 || got.Missing[0].Until.IsZero() {
			t.Errorf("before the oldest transcript: %+v", got)
		}
		used := w.entriesOf("transcripts.used")
		hasText := func(entry string) bool { return strings.Contains(entry, plantedPhrase) }
		if len(used) != 4 || slices.ContainsFunc(used, hasText) || hasText(w.logs.String()) {
			t.Errorf("the audit log has %q", used)
		}
		for more, field := range map[string]string{`,"question":"why"`: "question", `,"detector":"d"`: "detector", `,"limit":10001`: "limit", `,"since":"soon"`: "since"} {
			if _, p, _ := w.by(w.token, "POST", "/transcripts/search", searchForPhrase+more+"}"); p == nil || p.Field != field {
				t.Errorf("%s: got %+v, want an error about %s", more, p, field)
			}
		}
	})
}

func TestSearchTranscripts_AGatewayThatLeftIsAGapForAsLongAsSessionsAreKept(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for keep, wantGaps := range map[time.Duration]int{30 * 24 * time.Hour: 1, time.Hour: 0} {
			w := newTranscriptWorld(t)
			w.addRecordingGate("gw-2")
			w.eventually(func() bool { return len(w.entriesOf("point.recording_changed")) == 1 })
			w.clock.advance(time.Hour)
			w.ok(204, "DELETE", "/points/gw-2", "", nil)
			w.clock.advance(5 * 24 * time.Hour)
			coverage := &order.SearchCoverage{KeptSince: w.c.Cfg.Now().Add(-keep)}
			w.addRecordingGate("gw-1").answerSearchesWith(order.SearchProgress{Gateway: "gw-1", IsListed: true, IsDone: true, Coverage: coverage})
			if got := w.searchTranscripts(""); len(got.Missing) != wantGaps {
				t.Errorf("with keep %s: %+v", keep, got)
			}
		}
	})
}

func TestSearchTranscripts_ASilentGatewayIsAGap(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newTranscriptWorld(t)
		w.addRecordingGate("gw-1").answerSearches("good-1")
		silent := w.addRecordingGate("gw-2")
		_, err := silent.bus.Subscribe(order.Named(order.SubjectTranscriptSearch, "gw-2"), func(bus.Msg) {})
		must(t, err)
		must(t, silent.bus.Flush(t.Context()))
		if got := w.searchTranscripts(""); got.Searched != 1 || len(got.Missing) != 1 || got.Missing[0].Gateway != "gw-2" {
			t.Errorf("%+v", got)
		}
	})
}

func TestLists_OfGivenCallers(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newTranscriptWorld(t)
		var made api.LikeLists
		callers := `[{"org":"acme","key":"k-1","user":"` + transcriptUser + `"},{"org":"acme","key":"k-2"}]`
		w.ok(201, "POST", "/requests/like/list", `{"name":"found","incident":"i-1","reason":"why","callers":`+callers+`}`, &made)
		want := []api.LikeList{{Name: "found", Dimension: "users", Entries: 1}, {Name: "found-keys", Dimension: "keys", Entries: 1}}
		if !slices.Equal(made.Lists, want) || made.Incident != "i-1" {
			t.Errorf("%+v", made)
		}
	})
}
