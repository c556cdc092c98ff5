// Package statuspage turns released messages into a static site, and serves it.
//
// The site is plain files for any web server: a front page, a history, a page for each incident, an
// Atom feed, JSON, and a page for each affected customer at an address that cannot be guessed. Each
// page is self-contained and replaced atomically, so no reader sees half of one, and a copy that is
// made meanwhile is still usable. A page about something that is not over says until when it
// is current. After that it shows a warning and turns grey: by its own script, and without scripts
// if Handler serves it. All texts are escaped.
package statuspage

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"time"
)

// Site is everything that is public.
type Site struct {
	Name      string      // of the organisation
	URL       string      // where the site is served, without a final slash; "": unknown
	AppealURL string      // "": there is no form
	Incidents []*Incident // the one with the newest update first
	Policy    any         // the correction policy, written as JSON
}

// Incident is the messages about one incident that an audience got.
type Incident struct {
	ID      string   `json:"id"` // see Key.Incident
	Title   string   `json:"title"`
	Status  string   `json:"status"`  // Ongoing, Resolved or Announcement
	Updates []Update `json:"updates"` // the newest first; at least one
}

// The statuses of an incident.
const (
	Ongoing      = "ongoing"
	Resolved     = "resolved"
	Announcement = "announcement" // a single message that no other will follow
)

// Update is a released message.
type Update struct {
	At         time.Time `json:"at"`
	Kind       string    `json:"kind"` // first, update or last
	Subject    string    `json:"subject"`
	Text       string    `json:"text"`
	NextUpdate time.Time `json:"next_update,omitzero"` // as promised
	Promise    string    `json:"-"`                    // the line of Text that says so
}

// Newest returns the last update.
func (in *Incident) Newest() *Update { return &in.Updates[0] }

// Announced returns the time of the first update. The incident may have begun long before.
func (in *Incident) Announced() time.Time { return in.Updates[len(in.Updates)-1].At }

// Customer is what one org may know about an incident.
type Customer struct {
	Token        string // see Key.Customer
	Org          string
	Incident     Incident
	Restrictions []Restriction
	Terms        string // name of the org's terms; "": the plan has none
	TermsSource  string // where they are written down
}

// Restriction is a correction as the affected callers may know it.
type Restriction struct {
	ID        string
	What      string // what it takes away
	Scope     string // without the names of other callers
	Reason    string // the public one
	Instead   string // the model that answers instead
	Restored  string // how far a restoration has suspended it for the org
	Suspended bool   // it is suspended for all calls of the org
	From      time.Time
	ReviewBy  time.Time
	Until     time.Time // when it has ended or will end
	Times     string    // when it applied to the org, if From and Until do not say that exactly
	State     string    // scheduled, active or ended
	Terms     string    // what the org's terms say about it
}

// open reports whether the page can still change.
func (c *Customer) open() bool {
	for _, r := range c.Restrictions {
		if r.State != "ended" {
			return true
		}
	}
	return c.Incident.Status == Ongoing
}

// Key is the secret from which addresses are derived. They stay the same as long as it does.
type Key []byte

func (k Key) derive(bytes int, parts ...string) string {
	mac := hmac.New(sha256.New, k)
	for _, p := range parts {
		mac.Write(append([]byte(p), 0))
	}
	return hex.EncodeToString(mac.Sum(nil)[:bytes])
}

// Incident returns the public id of an incident, which does not show how many others there are.
func (k Key) Incident(id string) string { return k.derive(6, "incident", id) }

// Customer returns the token of an org's page about an incident: 128 bits.
func (k Key) Customer(incident, org string) string { return k.derive(16, "customer", incident, org) }

// IncidentPath returns the path of an incident's page below the site, by its public id.
func IncidentPath(id string) string { return "incidents/" + id + ".html" }

// CustomerPath returns the path of a customer's page below the site.
func CustomerPath(token string) string { return "customers/" + token + ".html" }
