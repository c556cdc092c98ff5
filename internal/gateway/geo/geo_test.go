package geo_test

import (
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/maxmind/mmdbwriter"
	"github.com/maxmind/mmdbwriter/mmdbtype"

	"andon/internal/gateway/geo"
)

// writeDatabase writes a database of countries by prefix, with the records of one vendor.
func writeDatabase(t *testing.T, path string, countries map[string]string, record func(code string) mmdbtype.Map) {
	t.Helper()
	tree, err := mmdbwriter.New(mmdbwriter.Options{DatabaseType: "GeoLite2-Country", RecordSize: 24, Description: map[string]string{"en": "a test"}, IncludeReservedNetworks: true})
	if err != nil {
		t.Fatal(err)
	}
	for prefix, code := range countries {
		_, n, err := net.ParseCIDR(prefix)
		if err != nil {
			t.Fatal(err)
		}
		if err := tree.Insert(n, record(code)); err != nil {
			t.Fatal(err)
		}
	}
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := tree.WriteTo(f); err != nil {
		t.Fatal(err)
	}
}

// Vendors store the country in different places. With a database that has none, a block by
// country would silently have no effect.
func TestCountriesOfSeveralVendors(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "country.mmdb")
	text := func(s string) mmdbtype.String { return mmdbtype.String(s) }
	for name, record := range map[string]func(string) mmdbtype.Map{
		"country_code beside a name": func(c string) mmdbtype.Map { return mmdbtype.Map{"country": text("Germany"), "country_code": text(c)} },
		"country alone":              func(c string) mmdbtype.Map { return mmdbtype.Map{"country": text(c), "continent": text("EU")} },
		"registered country": func(c string) mmdbtype.Map {
			return mmdbtype.Map{"registered_country": mmdbtype.Map{"iso_code": text(c)}}
		},
	} {
		writeDatabase(t, path, map[string]string{"10.0.0.0/8": "DE", "11.0.0.0/8": "FR"}, record)
		g := geo.Open(path, path+".kept")
		if why := g.Trouble(); why != "" {
			t.Errorf("%s: %s", name, why)
		}
		for ip, want := range map[string]string{"10.1.2.3": "DE", "11.1.2.3": "FR", "12.1.2.3": ""} {
			if got := g.Country(netip.MustParseAddr(ip)); got != want {
				t.Errorf("%s: %s is in %q, want %q", name, ip, got, want)
			}
		}
	}
	writeDatabase(t, path, map[string]string{"10.0.0.0/8": "AS1"}, func(c string) mmdbtype.Map { return mmdbtype.Map{"asn": text(c)} })
	if g := geo.Open(path, path+".none"); g.Loaded() || !strings.Contains(g.Trouble(), "country_code") {
		t.Errorf("a database without countries: %s", g.Trouble())
	}
}
