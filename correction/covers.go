package correction

import (
	"fmt"
	"slices"

	"andon/internal/lib/slicesx"
)

// A provider bills a response that a stop withholds, and may have run tools for it. So a stop also refuses the requests
// for names that are known to lead to what it stops. The control plane finds these names when it accepts the stop.

// MaxCovers limits Correction.Covers.
const MaxCovers = 100

// CoveredName is a name under which gateways request a model from its provider. A stop treats these requests as if its
// scope had their model and version. The stop's other conditions and its exceptions apply as usual.
type CoveredName struct {
	Model   string `json:"model"`   // the entry that callers ask for
	Version string `json:"version"` // the entry's configured version; MODEL-latest if it has none
	SentAs  string `json:"sent_as"` // the name that the provider gets
}

// Matches reports whether a request is sent under the name. If the request does not say how it is sent, its entry and
// version decide.
func (n *CoveredName) Matches(r *Request) bool {
	hasVersion := r.Version == n.Version || r.Version == "" && r.BaseVersion == n.Version
	return hasVersion && r.findEntry() == n.Model && (r.SentAs == "" || r.SentAs == n.SentAs)
}

// CoversNameOf reports whether a request is sent under one of the names in c.Covers.
func (c *Correction) CoversNameOf(r *Request) bool {
	for i := range c.Covers {
		if c.Covers[i].Matches(r) {
			return true
		}
	}
	return false
}

// ListCoveredModels returns the entries of the names in c.Covers, each once.
func (c *Correction) ListCoveredModels() (models []string) {
	for _, name := range c.Covers {
		models = slicesx.AppendUnique(models, name.Model)
	}
	return models
}

// WidenScope returns the smallest scope that includes both c.Scope and the names in c.Covers.
func (c *Correction) WidenScope() Scope {
	wider := c.Scope
	for _, name := range c.Covers {
		if len(wider.Models) > 0 {
			wider.Models = slicesx.AppendUnique(slices.Clip(wider.Models), name.Model)
		}
		if len(wider.Versions) > 0 {
			wider.Versions = slicesx.AppendUnique(slices.Clip(wider.Versions), name.Version)
		}
	}
	return wider
}

// checkCovers refuses covered names that are incomplete, or that are not those of a stop.
func (c *Correction) checkCovers() *FieldError {
	switch {
	case len(c.Covers) == 0:
		return nil
	case c.Kind != Stop || c.Level() < 2 || c.IsFailover():
		return wrong("covers", "Only a stop at L2 or above can cover further names. Remove this field.")
	case len(c.Covers) > MaxCovers:
		return wrong("covers", fmt.Sprintf("The stop covers %d further names, but the limit is %d.", len(c.Covers), MaxCovers))
	}
	isUnfit := func(text string) bool { return text == "" || len(text) > MaxValueBytes }
	for i, name := range c.Covers {
		if isUnfit(name.Model) || isUnfit(name.Version) || isUnfit(name.SentAs) {
			return wrong(fmt.Sprintf("covers[%d]", i), fmt.Sprintf("The fields model, version and sent_as must each have 1 to %d bytes.", MaxValueBytes))
		}
	}
	return nil
}

// selectsModel reports whether a dimension says which model a request is for.
func (d dim) selectsModel() bool { return d == dimModel || d == dimVersion }

// separateTargets moves the conditions on the model from reach to d.targets, and returns the other conditions.
func (d *detail) separateTargets(reach []cond) (others []cond) {
	for _, condition := range reach {
		if condition.dim.selectsModel() {
			d.targets = append(d.targets, condition)
		} else {
			others = append(others, condition)
		}
	}
	return others
}

// isTarget reports whether a request meets the conditions in d.targets, or is sent under a covered name.
func (d *detail) isTarget(c *Correction, q *query) bool {
	for i := range d.targets {
		if !d.targets[i].any(q) {
			return q.own == nil && c.CoversNameOf(q.r)
		}
	}
	return true
}
