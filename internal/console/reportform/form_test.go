package reportform_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"

	"andon/internal/console/reportform"
	"andon/internal/domain/monitoring/report"
)

// The limits of the form: for one address, and for all addresses together.
const (
	burstEach    = 10
	intervalEach = 6 * time.Minute
	burstAll     = 200
)

// site is a form with a desk in memory, a clock, and the address of the next request.
type site struct {
	http.Handler
	stored map[string]report.Submission
	broken error
	now    time.Time
	from   string
}

func (s *site) Submit(_ context.Context, sent *report.Submission, receipt report.Receipt) error {
	if s.broken == nil {
		s.stored[receipt.Hash()] = *sent
	}
	return s.broken
}

func (s *site) Status(receipt report.Receipt) (report.Status, bool) {
	_, known := s.stored[receipt.Hash()]
	return report.StatusInReview, known
}

func newSite(t *testing.T) *site {
	s := &site{stored: map[string]report.Submission{}, now: time.Unix(1e9, 0)}
	var err error
	s.Handler, err = reportform.New(reportform.Config{Desk: s, Name: "acme", Source: func(*http.Request) string { return s.from }, Now: func() time.Time { return s.now }, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

const asForm, asJSON = "application/x-www-form-urlencoded", "application/json"

func (s *site) do(method, path, contentType, body string, header ...string) (*httptest.ResponseRecorder, string) {
	r, w := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Content-Type", contentType)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	s.ServeHTTP(w, r)
	return w, w.Body.String()
}

var receiptIn = regexp.MustCompile(`([0-9A-Z]{4}-){5}[0-9A-Z]{4}`)

func TestFromTheFormToTheStatus(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	_, blank := s.do("GET", "/", "", "")
	nonce := regexp.MustCompile(`name="nonce" value="(\w+)"`).FindStringSubmatch(blank)[1]
	sent := url.Values{"nonce": {nonce}, "topic": {"misuse"}, "text": {"what I saw"}, "kind": {"researcher"}, "severity": {"SEV-1"}}.Encode()
	w, got := s.do("POST", "/reports", asForm, sent)
	receipt := receiptIn.FindString(got)
	if r := s.stored[report.Receipt(receipt).Hash()]; w.Code != 201 || r.Text != "what I saw" || r.Kind != report.Researcher || r.Topic != "misuse" {
		t.Fatalf("%d %+v %s", w.Code, r, got)
	}
	if _, again := s.do("POST", "/reports", asForm, sent); receiptIn.FindString(again) != receipt || len(s.stored) != 1 {
		t.Errorf("reloading the page made %d reports", len(s.stored))
	}
	if _, got := s.do("POST", "/status", asForm, "receipt="+receipt); !strings.Contains(got, "In review") || strings.Contains(got, "what I saw") {
		t.Error(got)
	}
	if _, got := s.do("POST", "/status", asJSON, `{"receipt":"`+receipt+`"}`); got != `{"status":"in_review"}`+"\n" {
		t.Error(got)
	}
}

func TestErrorsNameTheirCause(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for _, c := range []struct {
		path, contentType, body string
		status                  int
		says                    string
	}{
		{"/reports", asForm, `{"text":"as curl -d sends it"}`, 201, `"status":"received"`},
		{"/reports", asJSON, `{"text":"x","severity":"SEV-1"}`, 400, `"field":"severity"`},
		{"/reports", asJSON, `{"text":"x","topic":"urgent"}`, 422, `"harmful-output"`},
		{"/reports", asJSON, `{"text":7}`, 400, "whose values are strings"},
		{"/reports", asJSON, ``, 400, "one JSON object"},
		{"/reports", asJSON, `{"text":"` + strings.Repeat("a", 10<<20) + `"}`, 413, "limit is 128 KiB"},
		{"/reports", asForm, "text=" + strings.Repeat("%C3%A4", report.MaxText/2), 201, "was received"},
		{"/reports", asForm, "contact=me", 422, `href="#text">Describe what happened.`},
		{"/reports", "multipart/form-data", "text=x", 400, "must be application/x-www-form-urlencoded"},
		{"/status", asForm, "receipt=" + strings.Repeat("a", 10<<20), 413, "limit is 128 KiB"},
		{"/status", asJSON, `{"receipt":"7Q2M"}`, 404, "unknown_receipt"},
	} {
		if w, got := s.do("POST", c.path, c.contentType, c.body); w.Code != c.status || !strings.Contains(got, c.says) {
			t.Errorf("%.60s: %d %.300s", c.body, w.Code, got)
		}
	}
	if w, _ := s.do("POST", "/reports", asForm, "text=x", "Sec-Fetch-Site", "cross-site"); w.Code != 403 {
		t.Errorf("from another site: %d", w.Code)
	}
	s.broken = errors.New("the disk of /var/lib/andon is full")
	if w, got := s.do("POST", "/reports", asForm, "text=my+long+text"); w.Code != 503 || !strings.Contains(got, "my long text") || strings.Contains(got, "/var/lib") {
		t.Errorf("the reporter has to get the text back, and no detail: %d %s", w.Code, got)
	}
}

// elements returns the elements of a page with the names of their attributes, and checks that each
// field has a label.
func elements(t *testing.T, page string) (out []string) {
	doc, err := html.Parse(strings.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	for n := range doc.Descendants() {
		if n.Type != html.ElementNode {
			continue
		}
		attrs := map[string]string{}
		out = append(out, n.Data)
		for _, a := range n.Attr {
			attrs[a.Key], out = a.Val, append(out, "@"+a.Key)
		}
		if (n.Data == "textarea" || n.Data == "input" && attrs["type"] != "hidden") && n.Parent.Data != "label" && !strings.Contains(page, `<label for="`+attrs["id"]+`"`) {
			t.Errorf("the field %s has no label", attrs["name"])
		}
	}
	return out
}

func TestInputIsNeverMarkup(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const markup = `"'></textarea><b id=x>bold</b>`
	for _, path := range []string{"/reports", "/status"} {
		with := func(v string) []string {
			_, got := s.do("POST", path, asForm, url.Values{"kind": {v}, "topic": {v}, "text": {v}, "model": {v}, "request": {v}, "contact": {v}, "nonce": {v}, "receipt": {v}}.Encode())
			if !strings.Contains(got, "bold") {
				t.Fatalf("%s does not give the input back: %s", path, got)
			}
			return elements(t, got)
		}
		if plain, marked := fmt.Sprint(with("bold")), fmt.Sprint(with(markup)); plain != marked {
			t.Errorf("%s:\n%s\n%s", path, plain, marked)
		}
	}
	if _, got := s.do("POST", "/reports", asJSON, `{"<b>":""}`); strings.Contains(got, "<") {
		t.Error(got)
	}
}

func TestNothingElseIsServed(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for path, status := range map[string]int{"/": 200, "/status": 200, "/static/console.css": 200, "/static/form.css": 200, "/static/atkinson-next.woff2": 200,
		"/api/v1/signals": 404, "/api/v1/openapi.json": 404, "/metrics": 404, "/healthz": 404, "/login": 404, "/static/": 404, "/static/console.js": 404, "/reports/rp-1": 404} {
		w, got := s.do("GET", path, "", "")
		if w.Code != status || !strings.HasPrefix(w.Header().Get("Content-Security-Policy"), "default-src 'none';") || w.Header().Get("Set-Cookie") != "" || strings.Contains(got, "<script") {
			t.Errorf("%s: %d %v", path, w.Code, w.Header())
		}
	}
}

func TestLimits(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	send := func(from string) *httptest.ResponseRecorder {
		s.from = from
		w, _ := s.do("POST", "/reports", asJSON, `{"text":"x"}`)
		return w
	}
	for range 5 * burstEach {
		send("one")
	}
	if w := send("one"); len(s.stored) != burstEach || w.Code != 429 || w.Header().Get("Retry-After") != "360" || !strings.Contains(w.Body.String(), "in 6 minutes") {
		t.Errorf("%d reports of one address, then %d %v", len(s.stored), w.Code, w.Header())
	}
	for i := range 2 * burstAll {
		send(fmt.Sprint(i))
	}
	if len(s.stored) != burstAll {
		t.Errorf("%d reports of all addresses", len(s.stored))
	}
	s.now = s.now.Add(intervalEach)
	if w := send("one"); w.Code != 201 {
		t.Errorf("after the wait: %d", w.Code)
	}
	for range 100 {
		s.do("POST", "/status", asForm, "receipt=x")
	}
	if w, _ := s.do("POST", "/status", asForm, "receipt=x"); w.Code != 429 {
		t.Errorf("receipts can be tried without a limit: %d", w.Code)
	}
}
