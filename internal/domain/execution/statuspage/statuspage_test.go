package statuspage

import (
	"encoding/xml"
	"errors"
	"fmt"
	"iter"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var (
	noon = time.Date(2027, 1, 15, 12, 0, 0, 0, time.UTC)
	key  = Key("a secret for tests")
)

// published is a site in a folder, with a clock.
type published struct {
	t testing.TB
	Folder
	site      Site
	customers []*Customer
	now       time.Time
}

func publish(t testing.TB, text string) *published {
	in := Incident{ID: key.Incident("i-1"), Title: text, Status: Ongoing, Updates: []Update{{At: noon, Kind: "first", Subject: text, Text: text, NextUpdate: noon.Add(time.Hour)}}}
	p := &published{t: t, Dir: t.TempDir(), Perm: 0o700, now: noon, site: Site{Name: text, Incidents: []*Incident{&in}},
		customers: []*Customer{{Token: key.Customer("i-1", "acme"), Org: "acme", Incident: in, Terms: text, Restrictions: []Restriction{{What: text, Scope: text, Reason: text, State: "active"}}}}}
	p.write()
	return p
}

func each(all []*Customer, end error) iter.Seq2[*Customer, error] {
	return func(yield func(*Customer, error) bool) {
		for _, c := range all {
			if !yield(c, nil) {
				return
			}
		}
		if end != nil {
			yield(nil, end)
		}
	}
}

func (p *published) write() {
	p.t.Helper()
	if err := p.Write(&p.site, each(p.customers, nil), p.now); err != nil {
		p.t.Fatal(err)
	}
}

func (p *published) get(path string) (int, string) {
	w := httptest.NewRecorder()
	Handler(p.Dir, func() time.Time { return p.now }).ServeHTTP(w, httptest.NewRequest("GET", "/"+path, nil))
	return w.Code, w.Body.String()
}

func (p *published) pages() []string {
	return []string{"", "history.html", IncidentPath(p.site.Incidents[0].ID), CustomerPath(p.customers[0].Token)}
}

// warns reports whether a page shows a warning.
func (p *published) warns(path, warning string) bool {
	_, html := p.get(path)
	return strings.Contains(html, `">`+warning)
}

const old, overdue = "<b>This page is out of date", "This update is overdue"

func TestAnOldPageLooksOld(t *testing.T) {
	p := publish(t, "stopped")
	for range 20 { // as long as it is refreshed, it does not
		p.now = p.now.Add(Refresh + time.Second)
		for _, path := range p.pages() {
			if p.warns(path, old) || p.warns(path, overdue) {
				t.Fatalf("/%s looks old at %s", path, p.now)
			}
		}
		p.write()
	}
	p.now = p.now.Add(5 * time.Minute)
	for _, path := range p.pages() {
		if !p.warns(path, old) {
			t.Errorf("/%s looks current", path)
		}
	}
	p.now = noon.Add(time.Hour)
	if p.write(); p.warns("", old) || !p.warns("", overdue) {
		t.Error("a current page has to show that the promised update is overdue")
	}
	p.site.Incidents[0].Status = Resolved
	p.write()
	if p.now = p.now.AddDate(1, 0, 0); p.warns(p.pages()[2], old) || p.warns(p.pages()[2], overdue) {
		t.Error("the page of a resolved incident never gets old")
	}
}

func TestTextsAreNeverMarkup(t *testing.T) {
	const text = `</title><img src=x> data-from="2000-01-01T00:00:00Z" hidden ]]>`
	p := publish(t, text)
	for _, path := range p.pages() {
		if status, html := p.get(path); status != 200 || strings.Contains(html, "<img") || !strings.Contains(html, "&#34; hidden ]]") {
			t.Errorf("/%s: %d %s", path, status, html)
		}
	}
	var f atomFeed
	_, atom := p.get("feed.atom")
	if err := xml.Unmarshal([]byte(atom), &f); err != nil || len(f.Entries) != 1 || f.Entries[0].Content != text {
		t.Errorf("%v %s", err, atom)
	}
}

func TestTheInlineStyleAndScriptAreThoseThatThePolicyAllows(t *testing.T) {
	_, html := publish(t, "stopped").get("")
	if !strings.Contains(html, "<style>"+style+"</style>") || !strings.Contains(html, "<script>"+script+"</script>") {
		t.Error(html)
	}
}

func TestNothingLeadsToACustomersPage(t *testing.T) {
	p := publish(t, "stopped")
	token := p.customers[0].Token
	if token == key.Customer("i-1", "globex") || token == key.Customer("i-2", "acme") || token == Key("another").Customer("i-1", "acme") {
		t.Error("the token has to depend on org, incident and key")
	}
	for _, path := range append(p.pages()[:3], "feed.atom", "status.json", "policy.json") {
		if status, body := p.get(path); status != 200 || strings.Contains(body, token) || strings.Contains(body, "acme") {
			t.Errorf("/%s: %d %s", path, status, body)
		}
	}
	if err := os.WriteFile(filepath.Join(p.Dir, "notes.txt"), []byte("private"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"customers", "customers/", "customers/index.html", "incidents/", "notes.txt", "customers/../notes.txt", CustomerPath(key.Customer("i-1", "globex"))} {
		if status, _ := p.get(path); status != 404 {
			t.Errorf("/%s: %d", path, status)
		}
	}
}

func TestWriteKeepsTheFolderInStep(t *testing.T) {
	p := publish(t, "stopped")
	page, foreign := CustomerPath(p.customers[0].Token), filepath.Join(p.Dir, "customers", "logo.svg")
	if err := errors.Join(os.WriteFile(foreign, nil, 0o600), os.Remove(filepath.Join(p.Dir, "index.html"))); err != nil {
		t.Fatal(err)
	}
	if status, _ := p.get(""); status != 503 {
		t.Errorf("without a front page: %d", status)
	}
	if p.Write(&p.site, each(nil, errors.New("interrupted")), p.now) == nil {
		t.Error("the error is lost")
	}
	if status, _ := p.get(page); status != 200 {
		t.Errorf("an interrupted write has deleted a page: %d", status)
	}
	p.customers, p.written = nil, nil // as after a restart
	p.write()
	front, _ := p.get("")
	gone, _ := p.get(page)
	if _, err := os.Stat(foreign); front != 200 || gone != 404 || err != nil {
		t.Errorf("front page %d, former customer's page %d, another's file: %v", front, gone, err)
	}
}

// BenchmarkCustomersPages writes the pages of 1,000 customers after an update.
func BenchmarkCustomersPages(b *testing.B) {
	p := publish(b, "stopped")
	for i := range 999 {
		c := *p.customers[0]
		c.Token = key.Customer("i-1", fmt.Sprint("org-", i))
		p.customers = append(p.customers, &c)
	}
	for b.Loop() {
		p.customers[0].Incident.Updates[0].At = p.customers[0].Incident.Updates[0].At.Add(time.Second) // all share it
		p.write()
	}
}

func TestTheFrontPageNamesTheNextUpdateOnce(t *testing.T) {
	p := publish(t, "a title")
	p.site.Incidents[0].Updates[0].Text = "We are on it.\n\nNext update: by 15 Jan 2027, 13:00 UTC"
	p.site.Incidents[0].Updates[0].Promise = "Next update: by 15 Jan 2027, 13:00 UTC"
	p.write()
	if _, html := p.get(""); strings.Count(html, "Next update") != 1 || !strings.Contains(html, "We are on it.") {
		t.Error(html)
	}
}

func TestTimesOfMessagesAreNotGivenAsThoseOfTheIncident(t *testing.T) {
	p := publish(t, "text")
	in := p.site.Incidents[0]
	in.Status, in.Updates = Resolved, []Update{{At: noon, Kind: "last"}, {At: noon.Add(-time.Hour), Kind: "first"}}
	p.write()
	for _, path := range p.pages()[:3] {
		if _, html := p.get(path); strings.Contains(html, "</time> to ") || !strings.Contains(html, "nnounced on <time") {
			t.Errorf("%q: %s", path, html)
		}
	}
}
