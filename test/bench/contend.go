package main

import (
	"bytes"
	"fmt"
	"time"

	"andon/internal/lib/slicesx"
)

// The names of what is compared, as tables show them.
const (
	direct  = "direct"
	nginx   = "nginx"
	haproxy = "HAProxy"
	envoy   = "Envoy"
	andon   = "Andon"
)

// idleCorrections is how many corrections are active that do not apply to the load.
const idleCorrections = 100

// target is something that accepts requests: the provider itself, or a proxy in front of it.
type target struct {
	name      string
	addr      string
	child     *child
	build     *build            // of a gateway
	admin     string            // HAProxy's socket, or a gateway's admin listener
	bus       string            // the URL of a gateway's bus
	key       string            // the caller's
	headers   map[string]string // by path: more lines for the head of each request, each with its line end
	plaintext bool              // It cannot listen with TLS.
}

func (t *target) dial() (*client, error) {
	if t.plaintext {
		return dialPlaintext(t.addr)
	}
	return dial(t.addr)
}

// request returns the bytes of a request to the target.
func (t *target) request(path, body string) []byte {
	return bytes.Replace(request(path, t.key, body), []byte("\r\n"), []byte("\r\n"+t.headers[path]), 1)
}

// explain adds the target's name and its last output to an error.
func (t *target) explain(err error) error { return fmt.Errorf("%s: %w %s", t.name, err, t.child.errs) }

// spent returns the CPU time that a target's processes have used. It is zero on systems that do not report it.
func (t *target) spent() time.Duration { return groupTime(t.child.pid()) }

// children returns the processes of targets.
func children(ts []*target) []*child {
	return slicesx.Map(ts, func(t *target) *child { return t.child })
}

// field is everything that a row compares, all in front of the same provider.
type field struct {
	proxies  []*target
	provider *target
}

// provider starts one of the providers.
func (b *bench) provider(role string) (*target, error) {
	var h at
	c, err := b.self(role, struct{}{}, &h)
	if err != nil {
		return nil, err
	}
	return &target{name: direct, addr: h.Addr, child: c, key: "unused"}, nil
}

// starter starts a proxy in front of a provider.
type starter func(provider string) (*target, error)

// contenders starts a provider by its role, and Andon and the installed proxies in front of it. A
// comparison of two builds has no other proxies.
func (b *bench) contenders(role string) (*field, error) {
	if b.against != "" {
		return b.field(role)
	}
	return b.field(role, b.nginx, b.haproxy, b.envoy)
}

// field starts a provider by its role, and others and Andon in front of it. It leaves out those that
// are not installed.
func (b *bench) field(role string, others ...starter) (*field, error) {
	provider, err := b.provider(role)
	if err != nil {
		return nil, err
	}
	p, err := b.control(idleCorrections)
	if err != nil {
		return nil, err
	}
	f := &field{provider: provider}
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
		f.proxies = append(f.proxies, t)
	}
	return f, nil
}

// rounds calls measure for every target in up to n rounds. The order changes from round to round.
// If prepare is not nil, it runs right before each measurement, and outside the profile.
func (b *bench) rounds(profile string, n int, ts []*target, prepare, measure func(*target) error) error {
	for r := range b.upTo(n) {
		for i := range ts {
			if b.ctx.Err() != nil {
				return b.ctx.Err()
			}
			t := ts[(i+r)%len(ts)]
			if prepare != nil {
				if err := prepare(t); err != nil {
					return t.explain(err)
				}
			}
			turn := func() error { return measure(t) }
			if t.name == andon {
				turn = func() error { return b.profiled(profile, func() error { return measure(t) }, t.child) }
			}
			if err := turn(); err != nil {
				return t.explain(err)
			}
		}
		b.tick()
	}
	return nil
}
