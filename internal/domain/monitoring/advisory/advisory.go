// Package advisory defines the warnings that peers exchange: their contents, their form as a STIX bundle in a signed
// DSSE envelope, and their records in the ledger. It does no I/O.
//
// Open parses a payload only after it has verified the signature.
package advisory

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/field"
)

const (
	maxIndicators     = 1000
	maxIndicatorBytes = 1024
)

// Labels are the TLP labels that a bundle can have, the strictest first.
var Labels = []string{"AMBER+STRICT", "AMBER", "GREEN", "CLEAR"}

// Contents is what an operator tells a peer.
type Contents struct {
	Title      string          `json:"title"`
	Text       string          `json:"text"`
	Indicators []string        `json:"indicators,omitempty"`
	Advice     *api.PeerAdvice `json:"advice,omitempty"`
	TLP        string          `json:"tlp"`
	Expires    time.Time       `json:"expires,omitzero"`
}

// Version identifies one version of a bundle.
type Version struct {
	Report   string    `json:"report"` // the STIX ID, which all versions share
	Created  time.Time `json:"created"`
	Modified time.Time `json:"modified"`
	Revoked  bool      `json:"revoked,omitzero"`
}

// Replaces reports whether v takes the place of a known version. As in STIX, a revocation is final.
func (v Version) Replaces(known Version) bool {
	return !known.Revoked && v.Modified.After(known.Modified)
}

// Advisory is one version of a bundle with its contents.
type Advisory struct {
	Version
	Contents
}

// Check validates contents before they are sent.
func (c *Contents) Check() error {
	if !slices.Contains(Labels, c.TLP) {
		return api.BadField("tlp", fmt.Sprintf("A bundle cannot be marked TLP:%s. Use one of %s.", api.Short(c.TLP), strings.Join(Labels, ", ")))
	}
	if len(c.Indicators) > maxIndicators {
		return api.BadField("indicators", fmt.Sprintf("The bundle has %d indicators, but the limit is %d.", len(c.Indicators), maxIndicators))
	}
	type checked struct{ name, text, fault string }
	all := []checked{{"title", c.Title, field.Line(c.Title, incident.MaxTitle)}, {"text", c.Text, field.Text(c.Text, incident.MaxText)}}
	for _, text := range c.Indicators {
		all = append(all, checked{"indicators", text, field.Text(text, maxIndicatorBytes)})
	}
	for _, f := range all {
		if strings.TrimSpace(f.text) == "" {
			return api.BadField(f.name, "The bundle's "+f.name+" must not be empty.")
		} else if f.fault != "" {
			return api.BadField(f.name, f.fault)
		}
	}
	return checkAdvice(c.Advice)
}

var advisable = []correction.Action{
	correction.ActionFilter, correction.ActionDisable, correction.ActionClamp, correction.ActionLimit,
	correction.ActionProhibit, correction.ActionStop,
}

// maxAdvisedLevel is the highest level of a stop that can be lifted again without a custody record.
const maxAdvisedLevel = 4

func checkAdvice(advice *api.PeerAdvice) error {
	if advice == nil {
		return nil
	}
	sample := correction.Correction{Kind: advice.Kind, Params: advice.Params, Scope: correction.Scope{Models: []string{"model"}}, Reason: "advice"}
	if !slices.Contains(advisable, sample.Action()) || sample.Level() > maxAdvisedLevel {
		return api.BadField("advise", "A bundle can advise only a filter, a disabled feature, a clamp, a rate limit, a prohibited use or a stop up to L4.")
	}
	if advice.Params.Filter.UsesFingerprint() {
		return api.BadField("advise", "A bundle cannot advise a filter for similar prompts, because its fingerprint works only in this installation. Advise a filter with patterns.")
	}
	if err := sample.Validate(time.Time{}); err != nil {
		return api.BadField("advise", "The advised correction is not valid: "+err.Error())
	}
	return nil
}

// ShortenTitle makes a title fit a signal.
func ShortenTitle(title string) string {
	title = strings.Join(strings.Fields(title), " ")
	return strings.TrimSpace(strings.ToValidUTF8(title[:min(len(title), incident.MaxTitle)], ""))
}
