package main

import (
	"fmt"
	"time"
)

// The names of what is compared, as tables show them.
const (
	direct  = "direct"
	nginx   = "nginx"
	haproxy = "HAProxy"
	bare    = "bare Go proxy"
	reverse = "`ReverseProxy`"
	andon   = "Andon"
)

// proxies are the general proxies that Andon is compared with.
var proxies = []string{nginx, haproxy, bare, reverse}

// field is everything that a row compares, all in front of the same provider.
type field struct {
	targets  []*target // the provider itself is the first
	provider *target
}

// provider starts one of the providers.
func (b *bench) provider(role string) (*target, error) {
	var h at
	c, err := b.self(role, struct{}{}, &h)
	if err != nil {
		return nil, err
	}
	return &target{name: direct, addr: h.Addr, child: c, key: standInKey}, nil
}

// starter starts a proxy in front of a provider.
type starter func(provider string) (*target, error)

// contenders starts a provider by its role, and Andon and the installed proxies in front of it. A
// comparison of two builds has no other proxies.
func (b *bench) contenders(role string) (*field, error) {
	if b.against != "" {
		return b.field(role)
	}
	return b.field(role, b.nginx, b.haproxy, b.goProxy(bare, "bare"), b.goProxy(reverse, "goproxy"))
}

// field starts a provider by its role, and others and Andon in front of it. It leaves out those that
// are not installed.
func (b *bench) field(role string, others ...starter) (*field, error) {
	provider, err := b.provider(role)
	if err != nil {
		return nil, err
	}
	cs, err := scoped(1000)
	if err != nil {
		return nil, err
	}
	p, err := b.standIn(cs)
	if err != nil {
		return nil, err
	}
	f := &field{provider: provider, targets: []*target{provider}}
	for _, start := range append(others, func(provider string) (*target, error) { return b.gateway(p, andon, provider) }) {
		t, err := start(provider.addr)
		if absent(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if t.key == "" {
			t.key = p.key()
		}
		f.targets = append(f.targets, t)
	}
	return f, nil
}

// loaded returns the targets for a measurement that needs no figure of the provider itself. A
// comparison of two builds saves that time.
func (b *bench) loaded(f *field) []*target {
	if b.against != "" {
		return f.targets[1:]
	}
	return f.targets
}

// rounds calls measure for every target in up to n rounds. The order changes from round to round.
func (b *bench) rounds(profile string, n int, ts []*target, measure func(*target) error) error {
	for r := range b.upTo(n) {
		for i := range ts {
			if b.ctx.Err() != nil {
				return b.ctx.Err()
			}
			t := ts[(i+r)%len(ts)]
			if err := b.profiled(profile, func() error { return measure(t) }, t.child); err != nil {
				return fmt.Errorf("%s: %w %s", t.name, err, t.child.errs)
			}
		}
		b.tick()
	}
	return nil
}

// spent returns the processor time that a target's processes have used. It is zero on systems that
// do not report it.
func (t *target) spent() time.Duration { return groupTime(t.child.pid()) }
