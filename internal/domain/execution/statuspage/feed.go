package statuspage

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"slices"
	"strings"
	"time"
)

// feedEntries is how many updates the feed has.
const feedEntries = 100

type atomFeed struct {
	XMLName xml.Name    `xml:"http://www.w3.org/2005/Atom feed"`
	ID      string      `xml:"id"`
	Title   string      `xml:"title"`
	Updated time.Time   `xml:"updated"`
	Author  string      `xml:"author>name"`
	Links   []atomLink  `xml:"link"`
	Entries []atomEntry `xml:"entry"`
}

type atomLink struct {
	Rel  string `xml:"rel,attr"`
	Href string `xml:"href,attr"`
}

type atomEntry struct {
	ID      string    `xml:"id"`
	Title   string    `xml:"title"`
	Updated time.Time `xml:"updated"`
	Link    atomLink  `xml:"link"`
	Content string    `xml:"content"` // plain text, which is Atom's default
}

// feed returns the newest updates as Atom (RFC 4287). Each is an entry of its own, so that readers
// announce the end of an incident like its beginning.
func feed(site *Site, now time.Time) ([]byte, error) {
	base := ""
	if site.URL != "" {
		base = site.URL + "/"
	}
	title := strings.TrimSpace(site.Name + " status")
	f := atomFeed{ID: cmp.Or(base, "urn:andon:status"), Title: title, Updated: now, Author: cmp.Or(site.Name, title),
		Links: []atomLink{{"self", base + "feed.atom"}, {"alternate", base + "index.html"}}}
	for _, in := range site.Incidents {
		for _, u := range in.Updates {
			f.Entries = append(f.Entries, atomEntry{ID: fmt.Sprintf("urn:andon:status:%s:%d", in.ID, u.At.UnixNano()), Title: cmp.Or(u.Subject, in.Title), Updated: u.At.UTC(),
				Link: atomLink{"alternate", base + IncidentPath(in.ID)}, Content: u.Text})
		}
	}
	slices.SortStableFunc(f.Entries, func(a, b atomEntry) int { return b.Updated.Compare(a.Updated) })
	f.Entries = f.Entries[:min(len(f.Entries), feedEntries)]
	data, err := xml.MarshalIndent(f, "", "  ")
	return append([]byte(xml.Header), append(data, '\n')...), err
}
