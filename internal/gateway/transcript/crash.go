package transcript

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"andon/internal/lib/durable"
	"andon/internal/lib/timex"
)

// A crash loses the records that were queued or not yet on the disk, and the requests that were running. So a file
// exists for as long as a process records. If the next process finds it, it notes a crash.

const (
	runningFile = "running" // It has the process's Boot, and its time is the last sign of life.
	maxCrashes  = 100

	// crashReach is for how long after its last record a session still counts as active when a crash happens.
	crashReach = 15 * time.Minute
)

// crash is the end of a process that has not stored all its records. It happened between two times.
type crash struct {
	Boot          string
	After, Before time.Time
	LostDrops     bool // Instead of queued records, the list of the records that were dropped in that time is lost.
}

func (l *losses) addCrash(c crash) {
	c.Before = timex.Later(c.After, c.Before)
	l.Crashes = append(l.Crashes, c)
	if len(l.Crashes) > maxCrashes {
		l.Crashes[1].After = timex.Earlier(l.Crashes[0].After, l.Crashes[1].After)
		l.Crashes = l.Crashes[1:]
	}
}

// touches reports whether a session was active when the crash happened.
func (c crash) touches(session *Session) bool {
	return !session.First.After(c.Before) && !session.Last.Before(c.After.Add(-crashReach))
}

func (s *Store) locateRunningFile() string { return filepath.Join(s.cfg.Dir, runningFile) }

// detectCrash notes a crash if the previous process has left its file.
func (s *Store) detectCrash() {
	info, err := os.Stat(s.locateRunningFile())
	if err != nil {
		return
	}
	boot, _ := os.ReadFile(s.locateRunningFile()) // The crash counts without it, too.
	if slices.ContainsFunc(s.loss.Crashes, func(c crash) bool { return !c.LostDrops && c.Boot == string(boot) }) {
		return
	}
	s.loss.addCrash(crash{Boot: string(boot), After: info.ModTime().UTC(), Before: s.opened.UTC()})
	s.loss.isChanged = true
}

// markRunning creates this process's file, once the previous process's crash has been saved.
func (s *Store) markRunning() {
	s.saveLosses()
	err := os.MkdirAll(s.cfg.Dir, 0o700)
	if err == nil {
		err = durable.WriteFile(s.locateRunningFile(), []byte(s.cfg.Boot), 0o600)
	}
	if err != nil {
		s.cfg.Log.Error("cannot write to the folder of transcripts, so a crash would not be reported as a gap", "error", err)
	}
}

// markAlive moves the time of the file. If that fails, a crash only seems to reach further back.
func (s *Store) markAlive() {
	os.Chtimes(s.locateRunningFile(), time.Time{}, s.cfg.Now())
}

// describeCrashes sums up the crashes that meet a condition.
func (s *Store) describeCrashes(condition func(crash) bool) (gaps []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var lastCrash, lastLostDrops crash
	for _, c := range s.loss.Crashes {
		switch {
		case !condition(c):
		case c.LostDrops:
			lastLostDrops = c
		default:
			lastCrash = c
		}
	}
	if !lastCrash.Before.IsZero() {
		gaps = append(gaps, fmt.Sprintf("The gateway crashed, most recently between %s and %s, so its last requests before that may be missing.",
			lastCrash.After.Format(time.RFC3339), lastCrash.Before.Format(time.RFC3339)))
	}
	if !lastLostDrops.Before.IsZero() {
		gaps = append(gaps, describeLostDrops(lastLostDrops.Before))
	}
	return gaps
}
