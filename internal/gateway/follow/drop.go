package follow

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"andon/internal/domain/effect"
	"andon/internal/lib/durable"
	"andon/internal/lib/textfile"
	"andon/order"
)

// MaxEmergency is the largest size of a signed emergency order, in bytes.
const MaxEmergency = 1 << 20

const (
	emergencyDropEvery = time.Second
	dropDir            = "drop"      // the subfolder of the data folder for emergency orders as files
	warningsSuffix     = ".warnings" // of the file that says what an obeyed order does not achieve
)

// watchDrop puts emergency orders in force that are placed as files in the drop folder, for
// when the machine can only be reached by its file system. It renames each file: with the
// suffix .obeyed if the order is in force, .observed if the gateway has it but refuses no
// requests, or .refused.
func (a *Agent) watchDrop(ctx context.Context, every time.Duration) {
	dir := filepath.Join(a.cfg.Data, dropDir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		a.log.Error("cannot create the folder that is watched for emergency orders", "error", err)
		return
	}
	t := time.NewTicker(every)
	defer t.Stop()
	for {
		a.obeyDropped(ctx, dir)
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
	}
}

func (a *Agent) obeyDropped(ctx context.Context, dir string) {
	files, err := filepath.Glob(filepath.Join(dir, "*.json"))
	if err != nil {
		return
	}
	for _, f := range files {
		info, err := os.Stat(f)
		if err != nil || info.Size() > MaxEmergency || !info.Mode().IsRegular() {
			continue
		}
		data, err := os.ReadFile(f)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			data, err = textfile.Decode(data)
		}
		suffix := ".obeyed"
		var e order.Emergency
		if err == nil {
			e, _, err = a.Emergency(ctx, data, time.Now())
			if errors.Is(err, order.ErrNotKept) {
				continue // in force, but a restart would need the file: it stays until the order is on disk
			}
		}
		if ctx.Err() != nil {
			return
		}
		os.Remove(f + warningsSuffix) // An earlier order may have had the same file name.
		if err != nil {
			suffix = ".refused"
			a.log.Error("refused an emergency order from a file", "file", filepath.Base(f), "error", err)
		} else if !a.canRefuse() {
			suffix = ".observed"
			a.log.Warn("an emergency order from a file is not enforced, because this gateway only observes requests", "file", filepath.Base(f))
		} else {
			a.writeWarnings(f, e)
		}
		os.Rename(f, f+suffix)
	}
}

// writeWarnings reports what an order does not achieve, in the log and beside the order's file.
func (a *Agent) writeWarnings(file string, e order.Emergency) {
	if a.cfg.ListWarnings == nil {
		return
	}
	warnings := a.cfg.ListWarnings(e)
	if len(warnings) == 0 {
		return
	}
	a.log.Warn("an emergency order from a file may not have the intended effect", "file", filepath.Base(file), "warnings", strings.Join(warnings, " "))
	err := durable.WriteFile(file+warningsSuffix, []byte(strings.Join(warnings, "\n")+"\n"), 0o600)
	if err != nil {
		a.log.Error("cannot save the warnings about an emergency order", "file", filepath.Base(file), "error", err)
	}
}

// canRefuse reports whether the gateway refuses requests at any of its endpoints.
func (a *Agent) canRefuse() bool {
	mode, endpoints := a.gateway.Endpoints()
	gateway := effect.Gateway{Observes: mode == order.ModeObserve, Endpoints: endpoints}
	return gateway.CanRefuse()
}
