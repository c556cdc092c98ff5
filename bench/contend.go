package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
)

// The names of what is compared, as tables show them.
const (
	direct  = "direct"
	nginx   = "nginx"
	haproxy = "haproxy"
	goproxy = "plain Go proxy"
	andon   = "andon"
)

// field is everything that a row compares, all in front of the same provider.
type field struct {
	targets  []*target
	key      string
	provider *target
	absent   map[string]error // programs that are not installed
}

// provider starts one of the providers.
func (b *bench) provider(role string) (*target, error) {
	var h at
	c, err := b.self(role, struct{}{}, &h)
	if err != nil {
		return nil, err
	}
	return &target{name: direct, addr: h.Addr, child: c}, nil
}

// contenders starts a provider by its role, and the wanted proxies in front of it; all, if want
// is empty.
func (b *bench) contenders(role string, want ...string) (*field, error) {
	provider, err := b.provider(role)
	if err != nil {
		return nil, err
	}
	f := &field{provider: provider, absent: map[string]error{}}
	f.targets = append(f.targets, f.provider)
	cs, err := scoped(1000)
	if err != nil {
		return nil, err
	}
	p, err := b.standIn(cs)
	if err != nil {
		return nil, err
	}
	f.key = p.key()
	start := map[string]func(string) (*target, error){
		nginx: b.nginx, haproxy: b.haproxy, goproxy: b.goproxy,
		andon: func(provider string) (*target, error) { return b.gateway(p, andon, provider) },
	}
	if len(want) == 0 {
		want = []string{nginx, haproxy, goproxy, andon}
	}
	for _, name := range want {
		t, err := start[name](provider.addr)
		var absent errAbsent
		if errors.As(err, &absent) {
			f.absent[name] = err
			continue
		}
		if err != nil {
			return nil, err
		}
		f.targets = append(f.targets, t)
	}
	return f, nil
}

// need returns an error if a program is not installed that the row's target depends on.
func (f *field) need(name string) error { return f.absent[name] }

// missing returns a note about programs that are not installed.
func (f *field) missing() string {
	var s strings.Builder
	for name, err := range f.absent {
		fmt.Fprintf(&s, "\n%s was not measured: %v.\n", name, err)
	}
	return s.String()
}

// rounds calls measure for every target in n rounds. The order changes from round to round.
func (b *bench) rounds(n int, f *field, measure func(round int, t *target) error) error {
	for r := range n {
		for i := range f.targets {
			if b.ctx.Err() != nil {
				return b.ctx.Err()
			}
			t := f.targets[(i+r)%len(f.targets)]
			if err := measure(r, t); err != nil {
				return fmt.Errorf("%s: %w %s", t.name, err, t.child.errs)
			}
		}
		fmt.Fprint(os.Stderr, ".")
	}
	fmt.Fprint(os.Stderr, " ")
	return nil
}

// spent returns the processor time that a target's processes have used. It is zero for the
// provider, and on systems that do not report it.
func (t *target) spent() time.Duration {
	if t.child == nil {
		return 0
	}
	return groupTime(t.child.pid())
}
