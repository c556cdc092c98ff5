package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"andon/internal/lib/slicesx"
)

// measure runs every wanted client through every wanted row, and prints the
// table. It is false if one of them is worse than its target.
func measure(ctx context.Context, o *options, dir string) (good bool, err error) {
	if err := settle(); err != nil {
		return false, err
	}
	chosen := slicesx.Filter(agents, func(a *agent) bool { return wants(o.only, a.name) })
	if len(chosen) == 0 {
		return false, fmt.Errorf("no client is called %q", o.only)
	}
	w, err := begin(ctx, dir, chosen)
	if err != nil {
		return false, err
	}
	defer w.stop()
	// Each client has its own model, so that they do not meet; no more run at once
	// than there are processors, since most are slow to start.
	places := make(chan struct{}, runtime.NumCPU())
	t := table{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, a := range chosen {
		all.Go(func() {
			places <- struct{}{}
			defer func() { <-places }()
			for _, sc := range scenarios {
				if !wants(o.rows, sc.name) || ctx.Err() != nil {
					continue
				}
				from := time.Now()
				cells, said, err := one(ctx, w, a, &sc)
				if err != nil {
					cells = append(cells, cell{row: sc.name, text: "failed", bad: err.Error()})
				}
				mu.Lock()
				if t.add(a.name, cells); o.show {
					fmt.Print(said)
				}
				fmt.Printf("%-12s %-5s %s\n", a.name, sc.name, seconds(time.Since(from)))
				mu.Unlock()
			}
		})
	}
	all.Wait()
	return t.print(chosen), ctx.Err()
}

// one runs a scenario in a session of its own.
func one(ctx context.Context, w *world, a *agent, sc *scenario) (cells []cell, said string, err error) {
	s, err := newSession(w, a, sc.name)
	if err != nil {
		return nil, "", err
	}
	cells, err = sc.run(ctx, s)
	err = errors.Join(err, s.close())
	return cells, s.transcript(), err
}

// table has the clients side by side.
type table struct {
	rows  []string
	cells map[string]map[string]cell // by row, then client
}

func (t *table) add(client string, cells []cell) {
	if t.cells == nil {
		t.cells = map[string]map[string]cell{}
	}
	for _, c := range cells {
		if !slices.Contains(t.rows, c.row) {
			t.rows, t.cells[c.row] = append(t.rows, c.row), map[string]cell{}
		}
		t.cells[c.row][client] = c
	}
}

func (t *table) print(clients []*agent) (good bool) {
	out := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	var worse []string
	fmt.Fprintln(out)
	for _, a := range clients {
		fmt.Fprintf(out, "\t%s", a.name)
	}
	fmt.Fprintln(out)
	for _, row := range t.rows {
		fmt.Fprint(out, row)
		for _, a := range clients {
			c, is := t.cells[row][a.name]
			if !is {
				c.text = "-"
			}
			if c.bad != "" {
				c.text += " !"
				worse = append(worse, fmt.Sprintf("! %s, %s: %s", a.name, row, strings.TrimSpace(c.bad)))
			}
			fmt.Fprintf(out, "\t%s", c.text)
		}
		fmt.Fprintln(out)
	}
	out.Flush()
	fmt.Println()
	for _, line := range worse {
		fmt.Println(line)
	}
	return len(worse) == 0
}
