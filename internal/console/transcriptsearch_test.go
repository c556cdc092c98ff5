package console

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"andon/api"
)

func TestTranscriptSearch_NamesItsPeriodConditionsAndGaps(t *testing.T) {
	since := time.Date(2026, 11, 17, 12, 0, 0, 0, time.UTC)
	a := answers{
		"/overview": api.Overview{},
		"/whoami":   api.Operator{ID: "op-1", Name: "ann", Role: "commander", Roles: []string{"commander"}},
		"/transcripts/search": api.TranscriptMatches{
			Since:    since,
			Gateways: []api.TranscriptCoverage{{Gateway: "gw-1", Since: since, When: []string{`org != "<script>globex"`}}},
			Missing:  []api.MissingRecord{{Gateway: "gw-1", Why: "its earlier transcripts are lost", Until: since.Add(time.Hour)}},
		},
	}
	console, err := New(Config{API: a, Now: func() time.Time { return night }, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/transcripts", strings.NewReader("text=a&incident=i-1&reason=why"))
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Sec-Fetch-Site", "same-origin")
	response := httptest.NewRecorder()
	console.ServeHTTP(response, request)
	page := response.Body.String()
	says(t, page, "active since 17 Nov 12:00 UTC", "transcripts.when has limited recording", "its earlier transcripts are lost")
	if strings.Contains(page, "<script>globex") || strings.Contains(page, "No matches") {
		t.Errorf("the page has markup from a condition, or reassures despite a gap: %s", page)
	}
}

func TestTranscriptSearch_HasAFormOnlyIfAGatewayRecords(t *testing.T) {
	for _, records := range []bool{false, true} {
		a := answers{
			"/overview": api.Overview{Points: []api.Point{{Name: "gw-1", Transcripts: records}}},
			"/whoami":   api.Operator{ID: "op-1", Name: "ann", Role: "commander", Roles: []string{"commander"}},
		}
		page := a.page(t, "/transcripts")
		if strings.Contains(page, "Text or question") != records || strings.Contains(page, "TRANSCRIPT_KEY") == records {
			t.Errorf("recording is %t, but the page is: %s", records, page)
		}
	}
}
