// Command run runs the soak test of package soak. ../README.md describes it.
package main

import (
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
	flag.DurationVar(&o.For, "for", time.Hour, "how long the load lasts")
	flag.DurationVar(&o.WarmUp, "warm-up", soak.DefaultWarmUp, "how long from the start growth is not judged")
	flag.Parse()
	if flag.NArg() > 0 || o.For <= 0 || o.WarmUp <= 0 {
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
