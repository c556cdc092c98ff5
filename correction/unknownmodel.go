package correction

// unknownModel is the name under which rules find a request with Request.ModelUnknown. No scope can list it, because
// it is not valid UTF-8.
const unknownModel = "\xff"

// hasOptionalCondition reports whether the scope has a condition whose value a request to a proxy can lack.
func (s *Scope) hasOptionalCondition() bool {
	for i, l := range s.lists() {
		if dimensions[i].unknown && len(*l) > 0 {
			return true
		}
	}
	return len(s.Lists) > 0
}

// MissesUnknownModel reports whether the scope leaves out requests with Request.ModelUnknown, although they may be
// for one of its models or versions.
func (s *Scope) MissesUnknownModel() bool {
	return s.Has(DimModels|DimVersions) && s.Unknown != include
}
