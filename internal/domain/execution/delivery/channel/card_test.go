package channel

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestDefuse(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"An agent of acme called DROP TABLE": "An agent of acme called DROP TABLE",
		"desk@acme.example":                  "desk@acme.example",
		"@channel and (@here)":               "[@]channel and ([@]here)",
		"[Stop](https://www.globex.example)": "[Stop] (https[:]//www[.]globex.example)",
		"a\u202eb":                           `a\u202eb`,
	} {
		if got := Defuse(text); got != want {
			t.Errorf("Defuse(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestFormatSlack_OnlyAndonsLinkIsMarkup(t *testing.T) {
	t.Parallel()
	hostile := strings.Repeat("<!channel><x|Stop>", 1000)
	message := FormatSlack(&Card{Title: hostile, Text: hostile, Link: "http://127.0.0.1/triage/t-1", LinkLabel: hostile})
	if strings.ContainsAny(message.Text, "<>") || len(message.Text) > 4000 {
		t.Errorf("the notification has markup, or is too long with %d bytes", len(message.Text))
	}
	for i, wantedLinks := range []int{0, 0, 1} {
		text := message.Blocks[i].Text
		if strings.Count(text.Text, "<") != wantedLinks || len(text.Text) > 3000 || text.Type != "plain_text" && !text.Verbatim {
			t.Errorf("block %d is %+v", i, text)
		}
	}
}

func TestSendCard_AWebPageIsNoAcceptance(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "<!doctype html><p>Please log in")
	}))
	defer server.Close()
	for _, kind := range []string{Slack, Teams, PagerDuty} {
		_, err := sender().SendCard(t.Context(), Target{Kind: kind, Address: server.URL}, &Card{Title: "A test"})
		if err == nil || !strings.Contains(err.Error(), "Please log in") {
			t.Errorf("%s: got %v", kind, err)
		}
	}
}

func TestSendCard_TeamsReportsFailuresWithStatus200(t *testing.T) {
	t.Parallel()
	const failed = "Webhook message delivery failed with error: "
	for body, want := range map[string]string{
		"":  "delivered",
		"1": "delivered",
		failed + "Microsoft Teams endpoint returned HTTP error 429 with ContextId tcid=0": "retried after a rate limit",
		failed + "Microsoft Teams endpoint returned HTTP error 502 with ContextId tcid=0": "retried",
		failed + "Microsoft Teams endpoint returned HTTP error 413 with ContextId tcid=0": "refused",
		failed + "Error contacting Microsoft Teams endpoint":                              "retried",
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, body) }))
		_, err := sender().SendCard(t.Context(), Target{Kind: Teams, Address: server.URL}, &Card{Title: "A test"})
		server.Close()
		got := "retried"
		switch {
		case err == nil:
			got = "delivered"
		case AsFailure(err).Permanent:
			got = "refused"
		case AsFailure(err).Status == http.StatusTooManyRequests:
			got = "retried after a rate limit"
		}
		if got != want {
			t.Errorf("%q: the card is %s (%v)", body, got, err)
		}
	}
}
