package fleet

import (
	"cmp"
	"slices"
	"strings"

	"andon/internal/lib/slicesx"
)

// ListNewerVersions returns the configured versions of a model whose names differ from a version's only in higher
// numbers, oldest first. The caller holds the core's lock.
func (c *Service) ListNewerVersions(model, than string) []string {
	newer := slicesx.Filter(listVersions(c.Live(), model), func(version string) bool {
		return hasSameShape(version, than) && compareNumbers(version, than) > 0
	})
	slices.SortFunc(newer, compareNumbers)
	return newer
}

// hasSameShape reports whether two names differ only in their numbers.
func hasSameShape(a, b string) bool {
	return digits.ReplaceAllString(a, "0") == digits.ReplaceAllString(b, "0")
}

// compareNumbers orders two names by the numbers in them.
func compareNumbers(a, b string) int {
	return slices.CompareFunc(digits.FindAllString(a, -1), digits.FindAllString(b, -1), func(a, b string) int {
		a, b = strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
		return cmp.Or(len(a)-len(b), strings.Compare(a, b))
	})
}
