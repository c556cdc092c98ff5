package config

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	"andon/internal/domain/controlconfig"
	"andon/internal/gateway/settings"
)

// Settings returns control.probes in the form that the control plane uses.
func (p *Probes) Settings() controlconfig.Probes {
	networks := p.Networks
	if len(networks) == 0 {
		networks = []string{"127.0.0.0/8", "::1/128"}
	}
	s := controlconfig.Probes{Points: map[string]string{}, Networks: settings.Networks(networks), Every: p.Every}
	for _, point := range p.Points {
		s.Points[point.Name] = strings.TrimRight(point.URL, "/")
	}
	return s
}

// probes checks control.probes.
func (k *checker) probes() {
	p, seen := &k.c.Control.Probes, map[string]bool{}
	if p.Every != 0 && (p.Every < time.Second || p.Every > 24*time.Hour) {
		k.fail("control.probes.every", "the interval "+span(p.Every)+" is out of range", "1s to 24h", "0s")
	}
	for i, n := range p.Networks {
		if _, err := settings.ParseNetwork(n); err != nil {
			k.fail(fmt.Sprintf("control.probes.networks[%d]", i), fmt.Sprintf("%q is not a network. Use CIDR notation, such as 10.0.0.0/8", n))
		}
	}
	for i, point := range p.Points {
		at := fmt.Sprintf("control.probes.points[%d]", i)
		if point.Name == "" || seen[point.Name] {
			k.fail(at+".name", "each entry needs the name of a gateway, and a gateway can be listed only once")
		}
		seen[point.Name] = true
		if u, err := url.Parse(point.URL); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
			k.fail(at+".url", "the value must be the gateway's base URL without credentials or a query, such as https://gw-1.example.com:8080")
		}
	}
}
