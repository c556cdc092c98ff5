package entry

import (
	"andon/api"
)

const (
	TypeLinked   = "correction.linked"   // revision, if it has links
	TypeUnlinked = "correction.unlinked" // revision
)

// LinkedBody records new links of a correction to other accounts.
type LinkedBody struct {
	ID      string         `json:"id"`
	Links   []api.LinkWhy  `json:"links,omitempty"`
	Refused []api.LinkMany `json:"refused,omitempty"`
}

type UnlinkedBody struct {
	ID     string `json:"id"`
	Link   string `json:"link"`
	Reason string `json:"reason"`
}
