package main

import (
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// commandRow sends commands one after the other while a gateway enforces them.
func commandRow(b *bench) (*result, error) {
	provider, err := b.provider("provider")
	if err != nil {
		return nil, err
	}
	p, err := b.control(pick(b, 1000, 100, 500))
	if err != nil {
		return nil, err
	}
	g, err := b.gateway(p, andon, provider.addr)
	if err != nil {
		return nil, err
	}
	probe, err := os.Create(filepath.Join(b.dir, "sync"))
	if err != nil {
		return nil, err
	}
	defer probe.Close()
	var took, syncs []time.Duration
	err = b.profiled("command", func() error {
		for i := range b.upTo(pick(b, 600, 100, 60)) {
			_, at, err := p.correct(scopedText(10_000 + i))
			if err != nil {
				return err
			}
			sync, err := syncPage(probe)
			if err != nil {
				return err
			}
			took, syncs = append(took, at.accepted.Sub(at.sent)), append(syncs, sync)
			time.Sleep(2 * time.Millisecond) // the gateway has put it in force by then
		}
		return nil
	}, p.child, g.child)
	if err != nil {
		return nil, err
	}
	r := &result{detail: fmt.Sprintf("%d corrections over the API, one after the other. Each is checked, written to the ledger with a signed checkpoint, and published as a signed order "+
		"before it is answered; p99 is %s. The yardstick runs between them, on the same disk.", len(took), span(quantile(took, 0.99)))}
	r.add(figure{what: "a command, durable and signed, p50", unit: nanoseconds, of: beside(median(took), diskSync, median(syncs)), peer: diskSync, bound: 3})
	return r, nil
}
