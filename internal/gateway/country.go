package gateway

import (
	"errors"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/gateway/geo"
)

// openGeo opens the country database. Without one, it returns an error if the gateway has no
// order yet, or if a correction in its order needs countries, since it would apply to no one.
// Otherwise it logs an alarm, and the gateway serves.
func (g *Gateway) openGeo() error {
	g.geo = geo.Open(g.cfg.GeoIP, filepath.Join(g.cfg.Data, "countries.mmdb"))
	why := g.geo.Trouble()
	if why == "" {
		return nil
	}
	asks := slices.ContainsFunc(g.agent.State().Corrections, func(c *correction.Correction) bool {
		return len(c.Scope.Countries) > 0 || strings.Contains(c.Scope.When, "country")
	})
	if !g.geo.Loaded() && (!g.agent.Whole() || asks) {
		return errors.New(why)
	}
	g.log.Error("ALARM: "+why, "file", g.cfg.GeoIP)
	return nil
}

// countryOf returns the caller's country: from the configured header if the connection comes
// from a trusted proxy, else from the database, else "". What a caller states about itself
// never counts.
func (g *Gateway) countryOf(r *http.Request, ip netip.Addr) string {
	if g.countryHeader != "" && g.proxies.HaveSent(r) {
		if v := r.Header[g.countryHeader]; len(v) == 1 {
			if code := strings.ToUpper(strings.TrimSpace(v[0])); geo.IsCountry(code) {
				return code
			}
			return ""
		}
	}
	return g.geo.Country(ip)
}
