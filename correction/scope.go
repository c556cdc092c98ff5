package correction

import (
	"iter"
	"strings"
)

// Dimension identifies one of the lists in a [Scope]. Combine dimensions with | to get a set,
// and use ^ for all others.
type Dimension uint32

// The dimensions that say what is called.
const (
	DimModels Dimension = 1 << iota
	DimVersions
	DimSurfaces
	DimTools
	DimUseCases
)

// The dimensions that say who calls.
const (
	DimOrgs Dimension = 1 << (16 + iota)
	DimUsers
	DimKeys
	DimTiers
	DimIPs
	DimCountries
	DimAttributes
	DimSessions
	DimLists
)

// Sets of dimensions. They also contain the dimensions that later releases add.
const (
	TargetDims Dimension = 0x0000ffff // what is called
	CallerDims Dimension = 0xffff0000 // who calls
	AllDims              = TargetDims | CallerDims
)

// Each yields the dimensions in a set, in the order of the fields of Scope.
func (d Dimension) Each() iter.Seq[Dimension] {
	return func(yield func(Dimension) bool) {
		for i := range dimensionTable {
			if id := dimensionTable[i].id; d&id != 0 && !yield(id) {
				return
			}
		}
	}
}

// Name returns the JSON name of a single dimension, such as "use_cases".
func (d Dimension) Name() string { return dimensionTable[d.index()].name }

// Flag returns the name of a single dimension on the command line, such as "use-case".
func (d Dimension) Flag() string { return strings.ReplaceAll(dimensionTable[d.index()].one, " ", "-") }

// Description says what the values of a single dimension are, such as "declared use cases".
func (d Dimension) Description() string { return dimensionTable[d.index()].description }

func (d Dimension) index() int {
	for i := range dimensionTable {
		if dimensionTable[i].id == d {
			return i
		}
	}
	panic("correction: not a single dimension")
}

// Values returns a pointer to the scope's values of a single dimension.
func (s *Scope) Values(d Dimension) *[]string { return s.allLists()[d.index()] }

// Has reports whether the scope has a value in any of the dimensions.
func (s *Scope) Has(dims Dimension) bool {
	for i, values := range s.allLists() {
		if dimensionTable[i].id&dims != 0 && len(*values) > 0 {
			return true
		}
	}
	return false
}

// HasOnly reports whether the scope has no condition outside of the dimensions: no other value
// and no expression. This is also true for a scope without any condition. It ignores Or.
func (s *Scope) HasOnly(dims Dimension) bool { return s.When == "" && !s.Has(^dims) }

// Only returns a scope that has the values of the dimensions and nothing else. It shares them with s.
func (s *Scope) Only(dims Dimension) Scope {
	rest := s.Without(^dims)
	rest.All, rest.When, rest.Unknown, rest.Or = false, "", "", nil
	return rest
}

// Without returns a shallow copy of the scope that has no values in the dimensions.
func (s *Scope) Without(dims Dimension) Scope {
	rest := *s
	rest.OnlyNamed = s.OnlyNamed && dims&DimModels == 0
	for i, values := range rest.allLists() {
		if dimensionTable[i].id&dims != 0 {
			*values = nil
		}
	}
	return rest
}

// NamesCallers reports whether the scope selects callers by who they are: by org, user, key,
// address, attribute or a named list.
func (s *Scope) NamesCallers() bool {
	return s.Has(DimOrgs | DimUsers | DimKeys | DimIPs | DimAttributes | DimLists)
}

// SelectsOnlyModels reports whether the correction's scope has only models and versions, and applies to all their
// callers rather than a share of them. Unlike CoversWholeModels, it allows exceptions.
func (c *Correction) SelectsOnlyModels() bool {
	return c.Scope.HasOnly(DimModels|DimVersions) && (c.Share == 0 || c.Share == 1)
}

// CoversWholeModels reports whether the correction applies to every request to the models in its scope.
func (c *Correction) CoversWholeModels() bool {
	return c.Scope.HasOnly(DimModels) && c.Except == nil && (c.Share == 0 || c.Share == 1) && len(c.Returned) == 0
}
