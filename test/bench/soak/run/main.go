// Command run runs the soak test of package soak. ../README.md describes it.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"andon/test/bench/soak"
)

func main() {
	o := soak.Options{Print: os.Stdout, Envoy: true}
	flag.StringVar(&o.Program, "program", "bin/andon", "the `file` of the program to run")
	flag.StringVar(&o.Out, "out", "bin/soak", "the `folder` for samples, chart, table, logs and profiles")
	flag.IntVar(&o.Stretch, "stretch", 1, "spread the same load over `n` times the time, for a slow machine")
	flag.DurationVar(&o.For, "for", 0, fmt.Sprintf("how long the load lasts (default %s times -stretch)", soak.DefaultDuration))
	flag.DurationVar(&o.WarmUp, "warm-up", 0, fmt.Sprintf("how long from the start growth is not judged (default %s times -stretch)", soak.DefaultWarmUp))
	flag.Parse()
	o.For = cmp.Or(o.For, soak.DefaultDuration*time.Duration(o.Stretch))
	o.WarmUp = cmp.Or(o.WarmUp, soak.DefaultWarmUp*time.Duration(o.Stretch))
	if flag.NArg() > 0 || o.Stretch < 1 || o.For <= 0 || o.WarmUp <= 0 {
		flag.Usage()
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // the second signal kills the process
	if err := soak.Run(ctx, o); err != nil {
		fmt.Fprintf(os.Stderr, "soak: %v\n", err)
		os.Exit(1)
	}
}
