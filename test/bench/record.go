package main

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"andon/internal/app/config"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/order"
	"andon/test/bench/years"
)

// record is a control plane's data folder with years of incidents, and the program that is
// measured with it. It is made once per run and build.
type record struct {
	andon     string // path of the program
	data      string
	incidents int
	entries   uint64 // number of entries when generated
	bytes     int64  // size of the ledger's file
	planned   bool   // the example plan is in force
}

func (b *bench) record() (*record, error) {
	if b.with.record != nil {
		return b.with.record, nil
	}
	r := &record{andon: b.with.programs[programPackage], data: filepath.Join(b.dir, fmt.Sprintf("years-%d", b.count.Add(1))), incidents: pick(b, 10_000, 1000, 1000)}
	if err := os.MkdirAll(r.data, 0o700); err != nil {
		return nil, err
	}
	l := config.LayoutOf(r.data)
	if _, err := order.LoadOrCreate(l.OrderKey()); err != nil {
		return nil, err
	}
	signer, _, err := ledger.LoadOrCreateSigner(l.LedgerKey(), config.Default().Control.Origin)
	if err != nil {
		return nil, err
	}
	log, err := ledger.OpenSQLite(l.Ledger(), signer)
	if err != nil {
		return nil, err
	}
	err = years.Write(b.ctx, log, r.incidents, 100, time.Now())
	r.entries = log.Size()
	if err := errors.Join(err, log.Close()); err != nil {
		return nil, err
	}
	fi, err := os.Stat(l.Ledger())
	if err != nil {
		return nil, err
	}
	r.bytes = fi.Size()
	b.with.record = r
	b.tick()
	return r, nil
}

// running is a control plane that runs on a record.
type running struct {
	child *child
	url   string
	token string
	ready time.Duration // from its start until it reported that it is healthy
}

// serve starts the program as operators do and waits until it is healthy.
func (b *bench) serve(row string, r *record) (*running, error) {
	began := time.Now()
	c, err := b.start("andon control", b.profilingEnv(row), r.andon, "control", "--data", r.data, "--control-listen", "127.0.0.1:0", "--set", "control.bus_listen=localhost:0")
	if err != nil {
		return nil, err
	}
	p := &running{child: c}
	for p.url == "" {
		line, err := c.out.ReadString('\n')
		if err != nil {
			return nil, fmt.Errorf("start andon control: %w: %s", err, c.errs)
		}
		if f := strings.Fields(line); len(f) == 2 && (f[0] == "Console" || f[0] == "control") { // Older builds print "control".
			p.url = f[1]
		}
	}
	resp, err := http.Get(p.url + "/healthz")
	if err != nil {
		return nil, fmt.Errorf("start andon control: %w", err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("start andon control: /healthz answered %d", resp.StatusCode)
	}
	p.ready = time.Since(began)
	token, err := os.ReadFile(config.LayoutOf(r.data).OperatorToken())
	p.token = strings.TrimSpace(string(token))
	return p, err
}

// ledgerWalk is the yardstick of the rows that read a whole ledger.
const ledgerWalk = tableWalk + " of it"

// walking returns how long a table walk at a speed takes over the bytes of the ledger.
func (r *record) walking(speed float64) time.Duration {
	if speed == 0 {
		return 0
	}
	return time.Duration(float64(r.bytes) / speed * float64(time.Second))
}

// startupRow measures the start of a control plane with years of incidents.
func startupRow(b *bench) (*result, error) {
	rec, err := b.record()
	if err != nil {
		return nil, err
	}
	var took []time.Duration
	resident := uint64(0)
	speed, err := b.around(walkTable, func() error {
		for range b.upTo(pick(b, 3, 1, 1)) {
			p, err := b.serve("startup", rec)
			if err != nil {
				return err
			}
			took, resident = append(took, p.ready), max(resident, groupResident(p.child.pid()))
			p.child.stop()
			b.tick()
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	r := &result{detail: fmt.Sprintf("The ledger is generated: %s incidents with %s entries, %s of SQLite. `andon control` reads all of it before it answers at `/healthz`, and then has %s of resident memory.",
		words.Number(int64(rec.incidents)), words.Number(int64(rec.entries)), size(float64(rec.bytes)), size(float64(resident)))}
	r.add(figure{what: "start of the control plane on a large ledger", unit: nanoseconds, of: beside(median(took), ledgerWalk, rec.walking(speed)), peer: ledgerWalk, bound: 12})
	return r, nil
}

// verifyRow verifies the whole ledger with `andon ledger verify` while no other program uses
// it.
func verifyRow(b *bench) (*result, error) {
	rec, err := b.record()
	if err != nil {
		return nil, err
	}
	var out, said bytes.Buffer
	var took time.Duration
	speed, err := b.around(walkTable, func() error {
		cmd := exec.CommandContext(b.ctx, rec.andon, "ledger", "verify", "--data", rec.data)
		cmd.Stdout, cmd.Stderr, cmd.Env = &out, &said, b.profilingEnv("verify")
		began := time.Now()
		err := cmd.Run()
		took = time.Since(began)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("andon ledger verify: %w: %s%s", err, &out, &said)
	}
	var entries uint64
	if _, err := fmt.Sscanf(out.String(), "sound: %d entries", &entries); err != nil || entries < rec.entries {
		return nil, fmt.Errorf("andon ledger verify: %d entries were written, and it says %s", rec.entries, &out)
	}
	r := &result{detail: "Computes every hash of the ledger of `startup` from its entries, and compares the root with the signed checkpoint. The target includes that it shows its progress."}
	r.add(figure{what: "`andon ledger verify` of a large ledger", unit: nanoseconds, of: beside(took, ledgerWalk, rec.walking(speed)), peer: ledgerWalk, bound: 35}).
		require(took < 5*time.Second || strings.Contains(said.String(), "%"), "it showed no progress")
	return r, nil
}
