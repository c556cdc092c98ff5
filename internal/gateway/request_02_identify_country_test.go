package gateway

import (
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/maxmind/mmdbwriter"
	"github.com/maxmind/mmdbwriter/mmdbtype"

	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// writeGeo writes a database of prefixes and their countries.
func writeGeo(t *testing.T, path string, countries map[string]string) {
	t.Helper()
	writeGeoAs(t, path, countries, func(code string) mmdbtype.Map {
		return mmdbtype.Map{"country": mmdbtype.Map{"iso_code": mmdbtype.String(code)}}
	})
}

// writeGeoAs is writeGeo with another vendor's records.
func writeGeoAs(t *testing.T, path string, countries map[string]string, record func(code string) mmdbtype.Map) {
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

func TestACountryIsBlockedByTheDatabase(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "country.mmdb")
		writeGeo(t, path, map[string]string{"127.0.0.0/8": "NZ"})
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) { c.GeoIP = path })
		status := func() int { return send(t, g, "/v1/chat/completions", chat("sim-large", "hello")).status }
		if got := status(); got != 200 {
			t.Fatalf("before: %d", got)
		}
		p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"countries":["NZ"]},"reason":"test"}`)
		if got := status(); got != 403 {
			t.Fatalf("blocked country: %d", got)
		}
		// The database is replaced, and the address is in another country now.
		writeGeo(t, path+".new", map[string]string{"127.0.0.0/8": "FR", "10.0.0.0/8": "DE"})
		if err := os.Rename(path+".new", path); err != nil {
			t.Fatal(err)
		}
		os.Chtimes(path, time.Now(), time.Now().Add(time.Hour))
		if changed, err := g.geo.Refresh(); !changed || err != nil {
			t.Fatalf("refresh: %v, %v", changed, err)
		}
		if got := status(); got != 200 {
			t.Fatalf("after the database was replaced: %d", got)
		}
		// A truncated file is not loaded, and the old database stays in use.
		if err := os.Truncate(path, 100); err != nil {
			t.Fatal(err)
		}
		if _, err := g.geo.Refresh(); err == nil {
			t.Fatal("a database cut short was taken in")
		}
		if c := g.geo.Country(netip.MustParseAddr("10.1.2.3")); c != "DE" {
			t.Fatalf("10.1.2.3 is in %q", c)
		}
	})
}

func TestACountryHeaderCountsFromTrustedProxiesAlone(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, trusted := range []bool{true, false} {
			p := newPlane(t)
			g := p.start(startSim(t), func(c *Config) {
				c.CountryHeader = "cf-ipcountry"
				c.Identity.TrustedProxies = []string{"10.0.0.0/8"}
				if trusted {
					c.Identity.TrustedProxies = []string{"127.0.0.0/8"}
				}
			})
			p.apply(1, `{"kind":"access","params":{"mode":"allow_only"},"scope":{"countries":["FR"]},"reason":"test"}`)
			for header, want := range map[string]int{"FR": 200, "fr": 200, "DE": 403, "XX": 403, "": 403} {
				if !trusted {
					want = 403 // a caller's own statement does not count
				}
				if got := send(t, g, "/v1/chat/completions", chat("sim-large", "hello"), "Cf-Ipcountry", header).status; got != want {
					t.Errorf("trusted %v, country %q: %d, want %d", trusted, header, got, want)
				}
			}
		}
	})
}

// If the database is damaged at a start, the gateway serves under the last order with its copy
// of the last valid database. Without a copy, countries are unknown: then a gateway with a
// correction by country does not start.
func TestABrokenCountryDatabaseKeepsNobodyFromBeingServed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "country.mmdb")
		writeGeo(t, path, map[string]string{"127.0.0.0/8": "NZ"})
		p := newPlane(t)
		s := startSim(t)
		cfg := p.config(s)
		cfg.GeoIP, cfg.Bus = path, p.bus
		start := func() (*Gateway, error) {
			g, err := New(cfg)
			if err == nil {
				err = g.Start(t.Context())
			}
			return g, err
		}
		stop := func(g *Gateway) {
			t.Helper()
			if err := g.Stop(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		g, err := start()
		if err != nil {
			t.Fatal(err)
		}
		id := p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"countries":["NZ"],"models":["sim-large"]},"reason":"test"}`)
		stop(g)
		if err := os.WriteFile(path, []byte("no database"), 0o600); err != nil {
			t.Fatal(err)
		}
		if g, err = start(); err != nil {
			t.Fatal(err)
		}
		for model, want := range map[string]int{"sim-large": 403, "sim-small": 200} {
			if a := send(t, g, "/v1/chat/completions", chat(model, "hello")); a.status != want {
				t.Errorf("%s: %d %s", model, a.status, a.body)
			}
		}
		var beat order.Beat
		if (enforcer{g}).Describe(&beat); !strings.Contains(beat.Notice, "country.mmdb") || !beat.Knows.Countries {
			t.Errorf("it says %q", beat.Notice)
		}
		stop(g)
		if err := os.Remove(filepath.Join(cfg.Data, "countries.mmdb")); err != nil {
			t.Fatal(err)
		}
		if _, err := start(); err == nil || !strings.Contains(err.Error(), "country database") {
			t.Errorf("a correction by country holds for nobody: %v", err)
		}
		cfg.GeoIP = ""
		if g, err = start(); err != nil {
			t.Fatal(err)
		}
		p.lift(1, id)
		stop(g)
		cfg.GeoIP = path
		if g, err = start(); err != nil {
			t.Fatal(err)
		}
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello")); a.status != 200 {
			t.Errorf("%d %s", a.status, a.body)
		}
		stop(g)
	})
}
