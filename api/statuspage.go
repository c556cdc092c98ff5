package api

import "time"

// StatusPages says what the status page publishes.
type StatusPages struct {
	URL       string       `json:"url,omitempty"`       // its public address; missing: none is configured, and addresses are relative
	WrittenAt time.Time    `json:"written_at,omitzero"` // when its files were last brought up to date
	Trouble   string       `json:"trouble,omitempty"`   // why they are not up to date
	Pages     []StatusPage `json:"pages"`               // the newest first; at most 500
}

// StatusPage says what is published about an incident.
type StatusPage struct {
	Incident   string         `json:"incident"`
	URL        string         `json:"url,omitempty"` // of its public page; missing: nothing was released to the public
	Over       bool           `json:"over"`          // the last message was released to all who got one
	UpdatedAt  time.Time      `json:"updated_at"`    // when the newest message was released
	NextUpdate time.Time      `json:"next_update,omitzero"`
	Customers  int            `json:"customers"`       // number of orgs with a page of their own
	Links      []CustomerPage `json:"links,omitempty"` // only of a single one: the first 1,000 by name
}

// CustomerPage is the page of an incident for one org. Everyone who has its address can read it.
type CustomerPage struct {
	Org string `json:"org"`
	URL string `json:"url"`
}
