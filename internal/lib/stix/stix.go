// Package stix has what all STIX 2.1 documents share: common properties, stable IDs, relationships and TLP 2.0
// markings. To define a type of object, embed Common in a struct.
package stix

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"time"
)

// MediaType is the content type of a bundle.
const MediaType = "application/stix+json;version=2.1"

// Bundle is a STIX document.
type Bundle struct {
	Type    string `json:"type"`
	ID      string `json:"id"`
	Objects []any  `json:"objects"`
}

// NewBundle returns a bundle whose ID follows from key.
func NewBundle(key string, objects ...any) Bundle {
	return Bundle{Type: "bundle", ID: NewID("bundle", key), Objects: objects}
}

// Common holds the properties that all objects have.
type Common struct {
	Type        string         `json:"type"`
	SpecVersion string         `json:"spec_version"`
	ID          string         `json:"id"`
	CreatedBy   string         `json:"created_by_ref,omitempty"`
	Created     string         `json:"created"`
	Modified    string         `json:"modified,omitempty"`
	Revoked     bool           `json:"revoked,omitzero"`
	Labels      []string       `json:"labels,omitempty"`
	Markings    []string       `json:"object_marking_refs,omitempty"`
	Extensions  map[string]any `json:"extensions,omitempty"`
}

// NewCommon returns the common properties of an object. See NewID for key, and NewMarking for tlp.
func NewCommon(kind, key, tlp string, created, modified time.Time) Common {
	c := Common{Type: kind, SpecVersion: "2.1", ID: NewID(kind, key), Created: FormatTime(created), Markings: []string{NewMarking(tlp).ID}}
	c.Modified = max(c.Created, FormatTime(modified))
	return c
}

// NewID returns the same ID for the same type and key. The key must include something that only this installation
// has. The ID has the form of a version 4 UUID, which STIX recommends.
func NewID(kind, key string) string {
	b := sha256.Sum256([]byte(kind + "\x00" + key))
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%s--%x-%x-%x-%x-%x", kind, b[:4], b[4:6], b[6:8], b[8:10], b[10:16])
}

// FormatTime returns a timestamp in UTC with milliseconds, or "" for the zero time.
func FormatTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02T15:04:05.000Z")
}

// Relationship links two objects.
type Relationship struct {
	Common
	Kind   string `json:"relationship_type"`
	Source string `json:"source_ref"`
	Target string `json:"target_ref"`
}

// Relate links two objects. The link has the times and the markings of its source.
func Relate(source Common, kind, target string) Relationship {
	c := source
	c.Type, c.ID, c.Labels, c.Extensions = "relationship", NewID("relationship", source.ID+kind+target), nil, nil
	return Relationship{Common: c, Kind: kind, Source: source.ID, Target: target}
}

// Marking is the definition of a TLP 2.0 label.
type Marking struct {
	Common
	Name string `json:"name"`
}

// OASIS fixes these IDs.
const tlpExtension = "extension-definition--60a3c5c5-0d10-413e-aab3-9e08dde9e88d"

var tlpIDs = map[string]string{
	"CLEAR":        "marking-definition--94868c89-83c2-464b-929b-a1a8aa3c8487",
	"GREEN":        "marking-definition--bab4a63c-aed9-4cf5-a766-dfca5abac2bb",
	"AMBER":        "marking-definition--55d920b0-5e8b-4f79-9ee9-91f868d9b421",
	"AMBER+STRICT": "marking-definition--939a9414-2ddd-4d32-a0cd-375ea402b003",
	"RED":          "marking-definition--e828b379-4e03-4974-9ac4-e53a884c97c1",
}

// NewMarking returns the definition of a label such as "AMBER+STRICT". An unknown label counts as RED.
func NewMarking(tlp string) Marking {
	if tlpIDs[tlp] == "" {
		tlp = "RED"
	}
	return Marking{Name: "TLP:" + tlp, Type: "marking-definition", SpecVersion: "2.1", ID: tlpIDs[tlp], Created: "2022-10-01T00:00:00.000Z",
		Extensions: map[string]any{tlpExtension: map[string]string{"extension_type": "property-extension", "tlp_2_0": strings.ToLower(tlp)}}}
}

// FindTLP returns the label that the ID of a marking stands for, or "".
func FindTLP(markingID string) string {
	for tlp, id := range tlpIDs {
		if id == markingID {
			return tlp
		}
	}
	return ""
}
