package geo

import (
	"fmt"
	"strings"

	"github.com/oschwald/maxminddb-golang/v2"
)

// countries is one version of the country database.
type countries struct {
	*maxminddb.Reader
	at layout
}

// layout lists the paths at which a vendor's records may have the country. The first one that
// leads to a code counts.
type layout [][]any

var layouts = [...]layout{
	{{"country", "iso_code"}, {"registered_country", "iso_code"}}, // MaxMind, DB-IP, IP2Location
	{{"country_code"}},     // IPinfo Lite, IPLocate
	{{"country"}},          // IPinfo
	{{"country_iso_code"}}, // converted tables
}

// layoutOf returns how a database stores countries, from the first record that has one.
func layoutOf(db *maxminddb.Reader) (layout, error) {
	for r := range db.Networks() {
		for _, at := range layouts {
			if at.code(r) != "" {
				return at, nil
			}
		}
	}
	return nil, fmt.Errorf("this database (%s) contains no countries, so corrections by country would have no effect; use a database with the field country.iso_code, country_code or country", db.Metadata.DatabaseType)
}

// code returns the country of a record, or "".
func (l layout) code(r maxminddb.Result) string {
	for _, path := range l {
		var code string
		if r.DecodePath(&code, path...) == nil && len(code) == 2 {
			if code = strings.ToUpper(code); IsCountry(code) {
				return code
			}
		}
	}
	return ""
}
