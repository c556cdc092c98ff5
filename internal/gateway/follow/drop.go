package follow

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"andon/internal/domain/effect"
	"andon/internal/lib/textfile"
	"andon/order"
)

// MaxEmergency is the largest size of a signed emergency order, in bytes.
const MaxEmergency = 1 << 20

const (
	emergencyDropEvery = time.Second
	dropDir            = "drop" // the subfolder of the data folder for emergency orders as files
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
		if err == nil {
			if _, _, err = a.Emergency(ctx, data, time.Now()); errors.Is(err, order.ErrNotKept) {
				continue // in force, but a restart would need the file: it stays until the order is on disk
			}
		}
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			suffix = ".refused"
			a.log.Error("refused an emergency order from a file", "file", filepath.Base(f), "error", err)
		} else if !a.canRefuse() {
			suffix = ".observed"
			a.log.Warn("an emergency order from a file is not enforced, because this gateway only observes requests", "file", filepath.Base(f))
		}
		os.Rename(f, f+suffix)
	}
}

// canRefuse reports whether the gateway refuses requests at any of its endpoints.
func (a *Agent) canRefuse() bool {
	mode, endpoints := a.gateway.Endpoints()
	gateway := effect.Gateway{Observes: mode == order.ModeObserve, Endpoints: endpoints}
	return gateway.CanRefuse()
}
