package main

import (
	"context"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"andon/internal/gateway"
	"andon/internal/gateway/issuers/issuertest"
	"andon/internal/gateway/settings"
	"andon/internal/lib/bus"
	"andon/internal/lib/headroom"
	"andon/internal/lib/netx"
	"andon/order"
)

// gatewayConfig is the configuration of gatewayRole.
type gatewayConfig struct {
	Name     string          `json:"name"`
	Data     string          `json:"data"`
	Provider string          `json:"provider"`
	Bus      string          `json:"bus"`
	Token    string          `json:"token"`
	Trust    order.PublicKey `json:"trust"`
	Hooks    bool            `json:"hooks,omitzero"`
	Records  bool            `json:"records,omitzero"`

	IssuerKeys string `json:"issuer_keys,omitempty"` // the file with the keys of issuerURL, whose tokens it then accepts

	DataLimit int `json:"-"` // in bytes; the parent sets it, so that it also holds for older builds
}

// gatewayRole runs one Andon gateway as `andon serve gateway` does: callers have keys, and orders
// come from a control plane over the network.
func gatewayRole(cfg jsontext.Value) (any, func(), error) {
	var c gatewayConfig
	if err := json.Unmarshal(cfg, &c); err != nil {
		return nil, nil, err
	}
	b, err := bus.Dial(netx.Network{}, c.Bus, c.Name, c.Token)
	if err != nil {
		return nil, nil, err
	}
	base := "https://" + c.Provider
	s := settings.Default()
	s.Name, s.Listen, s.Admin = c.Name, "127.0.0.1:0", "127.0.0.1:0"
	s.Hooks.Agents = c.Hooks
	if c.Records {
		s.Record.Transcripts.Key = base64.StdEncoding.EncodeToString(make([]byte, 32))
	}
	if c.IssuerKeys != "" {
		s.Identity.JWT = []settings.Issuer{{Name: "corp", Issuer: issuerURL, Audience: issuertest.Audience, JWKSFile: c.IssuerKeys, Org: "acme", AllowAll: true}}
	}
	s.Upstreams = []settings.Upstream{{Name: "sim", Wire: "all", BaseURL: base}}
	s.Models = []settings.Model{{Name: "sim-large", Upstream: "sim", Version: "sim-large-1", Fallback: "sim-small"}, {Name: "sim-small", Upstream: "sim"}}
	g, err := gateway.New(gateway.Config{Gateway: s, TLS: listenerTLS(), Data: c.Data, Trust: order.Trust{Control: []order.PublicKey{c.Trust}}, Bus: b,
		// Logs are formatted and written as in production.
		Logger: slog.New(slog.NewJSONHandler(os.Stderr, nil))})
	if err != nil {
		return nil, nil, err
	}
	if err := g.Start(context.Background()); err != nil {
		return nil, nil, err
	}
	headroom.Limit()
	deadline := time.Now().Add(20 * time.Second)
	for {
		ok, why := g.Ready()
		if ok {
			break
		}
		if time.Now().After(deadline) {
			return nil, nil, fmt.Errorf("gateway is not ready: %s", why)
		}
		time.Sleep(5 * time.Millisecond)
	}
	return at{Addr: g.Addr(), Admin: g.AdminAddr()}, func() {
		ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
		defer cancel()
		g.Stop(ctx)
		b.Close()
	}, nil
}

// gateway starts one gateway of a control plane.
func (b *bench) gateway(p *realPlane, name, provider string) (*target, error) {
	return b.startGateway(p, p.gateway(), name, provider)
}

// startGateway is gateway with further settings in cfg.
func (b *bench) startGateway(p *realPlane, cfg gatewayConfig, name, provider string) (*target, error) {
	cfg.Name, cfg.Provider, cfg.Data = strings.ToLower(strings.ReplaceAll(name, " ", "-")), provider, b.nameFolder("gateway")
	var h at
	c, err := b.startRole("gateway", cfg.DataLimit, cfg, &h)
	if err != nil {
		return nil, err
	}
	return &target{name: name, addr: h.Addr, child: c, build: b.with, admin: h.Admin, bus: cfg.Bus, key: p.key()}, nil
}
