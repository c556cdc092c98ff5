package follow

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"andon/internal/lib/durable"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// crashesFile exists while a gateway runs, so a process that finds it follows one that did not shut down. It has the
// times of the recent starts that followed a crash.
const crashesFile = "crashes.json"

// markRunning counts a crash if the previous process has left its file, and writes the file for this process.
func (a *Agent) markRunning() {
	file := filepath.Join(a.cfg.Data, crashesFile)
	err := durable.ReadJSON(file, &a.crashes)
	if !errors.Is(err, fs.ErrNotExist) { // A damaged file shows a crash, too.
		a.crashes = append(slicesx.Filter(a.crashes, isRecentCrash), time.Now())
	}
	if err := durable.WriteJSON(file, a.crashes); err != nil {
		a.log.Warn("cannot write to the data folder, so a crash of this gateway would not be reported", "error", err)
	}
	a.isMarkedRunning = true
}

// markStopped tells the next process that this one has shut down.
func (a *Agent) markStopped() {
	if a.isMarkedRunning { // Otherwise, the file belongs to another process.
		_ = os.Remove(filepath.Join(a.cfg.Data, crashesFile)) // A file that stays counts as one crash, which alerts nobody.
	}
}

// countCrashes returns the value of order.Beat.Crashes.
func (a *Agent) countCrashes() int { return len(slicesx.Filter(a.crashes, isRecentCrash)) }

// isRecentCrash reports whether a crash still counts. The clock may have been set back since.
func isRecentCrash(at time.Time) bool { return time.Since(at).Abs() < order.CrashWindow }
