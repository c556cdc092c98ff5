package effect

import (
	"cmp"
	"strconv"
	"strings"

	"andon/correction"
)

// dimensionNouns has the dimensions whose flag would not be clear in a sentence.
var dimensionNouns = map[correction.Dimension]string{
	correction.DimVersions: "model version",
	correction.DimOrgs:     "organization",
	correction.DimKeys:     "API key",
	correction.DimIPs:      "IP address",
	correction.DimTools:    "tools that a request offers",
	correction.DimUseCases: "declared use case",
}

// NameDimension returns what a sentence calls a request's value in a dimension, such as "API key" for "keys". A single
// attribute is given as "attributes.plan". Any other name, such as "requests", only loses its plural ending.
func NameDimension(name string) string {
	if attribute, isAttribute := strings.CutPrefix(name, correction.DimAttributes.Name()+"."); isAttribute {
		return "attribute " + strconv.Quote(attribute)
	}
	for d := range correction.AllDims.Each() {
		if d.Name() == name {
			return cmp.Or(dimensionNouns[d], d.Flag())
		}
	}
	return strings.TrimSuffix(name, "s")
}
