package correction

import (
	"slices"
)

// An outage concerns one deployment, so a failover covers only the entries that it names. Failovers that were stored
// without Scope.OnlyNamed cover the whole model, as every other stop does.

// CoversOnlyNamedEntries reports whether the correction leaves out the other deployments, sellers, fine-tunes and names
// of the models in its scope.
func (c *Correction) CoversOnlyNamedEntries() bool {
	return c.Scope.OnlyNamed && len(c.Scope.Models) > 0
}

// findEntry returns the name of the entry that a request is for. A name that is served because of the setting
// unknown_models is both the derivative and the version, and belongs to the entry in that setting.
func (r *Request) findEntry() string {
	isUnknownName := r.Derivative == r.Version && r.BaseVersion == "" && r.Features&FineTuneServe == 0
	if r.Derivative == "" || isUnknownName {
		return r.Model
	}
	return r.Derivative
}

// namesEntryOf reports whether the scope lists the entry that a request is for.
func (s *Scope) namesEntryOf(r *Request) bool {
	return slices.Contains(s.Models, r.findEntry()) || slices.Contains(s.Models, r.Derivative)
}

// checkOnlyNamed refuses Scope.OnlyNamed outside the scope of a failover.
func (c *Correction) checkOnlyNamed() *FieldError {
	const detail = "Only the scope of a failover can leave out a model's other deployments. Remove this field."
	if c.Scope.OnlyNamed && !c.IsFailover() {
		return wrong("scope.only_named", detail)
	}
	for path, except := range c.Except.Alternatives() {
		if except.OnlyNamed {
			return wrong("except"+path+".only_named", detail)
		}
	}
	return nil
}
