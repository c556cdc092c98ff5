package soak

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"andon/internal/app/running"
	"andon/internal/lib/timex"
)

// process is one run of a program. Its output is appended to a log file.
type process struct {
	running.Process // as it describes itself; empty for other programs than Andon

	name, data, log string
	cmd             *exec.Cmd
	exited          chan struct{}
}

// start runs a program in dir, without the ANDON_ variables of this process.
func start(o *Options, program, dir, name string, args ...string) (*process, error) {
	p := &process{name: name, data: filepath.Join(dir, name), log: filepath.Join(o.Out, name+".log"), exited: make(chan struct{})}
	log, err := os.OpenFile(p.log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	p.cmd = exec.Command(program, args...)
	p.cmd.Dir, p.cmd.Stdout, p.cmd.Stderr, p.cmd.SysProcAttr = dir, log, log, ownGroup()
	p.cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ANDON_") })
	if err := p.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	go func() {
		p.cmd.Wait()
		close(p.exited)
	}()
	return p, nil
}

// await waits until the process is ready.
func (p *process) await(ctx context.Context, ready func() bool) error {
	err := until(ctx, func() (bool, error) { return ready(), p.died() })
	if err != nil {
		return fmt.Errorf("start %s: %w", p.name, err)
	}
	return nil
}

// died returns an error if the process has ended.
func (p *process) died() error {
	select {
	case <-p.exited:
		return fmt.Errorf("%s has ended (%s); its log is %s", p.name, p.cmd.ProcessState, p.log)
	default:
		return nil
	}
}

// stop ends the process and waits for it.
func (p *process) stop() {
	p.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-p.exited:
	case <-time.After(patience):
		p.cmd.Process.Kill()
		<-p.exited
	}
}

// defect matches what package guard, net/http and the runtime write about a panic, and alarms about
// the ledger, for which the load gives no reason.
var defect = regexp.MustCompile(`"panic":|http2?: panic serving|^panic: |^fatal error: |"ALARM: [^"]*(ledger|audit log)`)

// checkLog returns an error if the log shows a defect.
func (p *process) checkLog() error {
	f, err := os.Open(p.log)
	if err != nil {
		return err
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 16<<20)
	for n := 1; lines.Scan(); n++ {
		if defect.Match(lines.Bytes()) {
			return fmt.Errorf("%s has logged a panic or an alarm: %s:%d", p.name, p.log, n)
		}
	}
	return lines.Err()
}

// holds is what the kernel counts for a process.
type holds struct {
	resident, descriptors float64
	processor             time.Duration
}

func held(pid int) (h holds, err error) {
	dir := fmt.Sprint("/proc/", pid)
	stat, errStat := os.ReadFile(dir + "/stat")
	open, errOpen := os.ReadDir(dir + "/fd")
	if err := errors.Join(errStat, errOpen); err != nil {
		return h, err
	}
	// The fields after the name, which may contain anything. proc(5) numbers them from 3.
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	field := func(n int) float64 {
		v, _ := strconv.ParseFloat(fields[n-3], 64)
		return v
	}
	const tick = 10 * time.Millisecond // USER_HZ is the same on every Linux
	return holds{field(24) * float64(os.Getpagesize()), float64(len(open)), time.Duration(field(14)+field(15)) * tick}, nil
}

// profiles writes the profiles of heap and goroutines into dir.
func (p *process) profiles(ctx context.Context, dir, when string) error {
	for _, kind := range []string{"heap", "goroutine"} {
		data, err := p.Profile(ctx, kind)
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%s-%s.pprof", p.name, kind, when)), data, 0o644)
		}
		if err != nil {
			return fmt.Errorf("profile %s: %w", p.name, err)
		}
	}
	return nil
}

// until asks again and again until the answer is true or an error, or ctx ends.
func until(ctx context.Context, done func() (bool, error)) error {
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, 500*time.Millisecond) {
		if ok, err := done(); ok || err != nil {
			return err
		}
		if err := timex.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}
