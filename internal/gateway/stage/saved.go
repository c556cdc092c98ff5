package stage

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"andon/internal/lib/durable"
	"andon/order"
)

// saveEvery is the shortest time between two writes of SaveCounts.
const saveEvery = order.StageEvery / 2

// countsFile is the content of the file of counts: by stage, the gateway's processes, oldest first.
type countsFile map[string][]order.StageProcess

// otherStages is the key under which a process that has stopped in order says that it counted for no other stage.
// The control plane may expect counts from it for a stage that opened while it was stopping, or was down.
const otherStages = ""

// savedCounts carries the counts of stages from one process of a gateway to the next.
type savedCounts struct {
	boot    string
	earlier countsFile
	write   func(countsFile) error

	adverse map[string]int64 // by stage: this process's adverse counts in the file
	savedAt int64            // monotonic time of the last write of SaveCounts
	failed  bool             // the last write has failed
	stopped map[string]bool  // by stage: whether the counts are final; nil until Finish
}

// earlierFor returns what earlier processes have counted for a stage.
func (k *savedCounts) earlierFor(name string) []order.StageProcess {
	if processes, ok := k.earlier[name]; ok {
		return processes
	}
	return k.earlier[otherStages]
}

// KeepCounts makes the set save its counts at path, and report those that earlier processes have saved there.
// boot identifies this process. It must be called before the first order is enforced.
func (s *Set) KeepCounts(path, boot string) {
	var earlier countsFile
	if err := durable.ReadJSON(path, &earlier); err != nil && !errors.Is(err, fs.ErrNotExist) {
		earlier = nil
		s.log.Error("cannot read the saved request counts of restorations; a restoration in progress may pause until an operator resumes it", "file", path, "error", err)
	}
	written := false
	s.keepCounts(boot, earlier, func(file countsFile) error {
		return durable.Bound(path, func() error {
			err := durable.WriteJSON(path, file)
			written = written || err == nil
			if !written {
				os.Remove(path) // the next process would take a file without this process for the whole history
			}
			return err
		})
	})
}

func (s *Set) keepCounts(boot string, earlier countsFile, write func(countsFile) error) {
	for name, processes := range earlier {
		for len(processes) > order.MaxEarlierProcesses { // a crash loop must not push out the process that saw errors
			least := slices.MinFunc(processes, func(a, b order.StageProcess) int { return cmp.Compare(a.Counts.Adverse(), b.Counts.Adverse()) })
			processes = slices.DeleteFunc(processes, func(p order.StageProcess) bool { return p.Boot == least.Boot })
		}
		earlier[name] = processes
	}
	s.saved = savedCounts{boot: boot, earlier: earlier, write: write}
	s.answered = new(time.Time)
}

// Answered notes the control plane's time in its latest answer to a heartbeat; see order.Stage.After.
func (s *Set) Answered(at time.Time) { s.answered = &at }

// SaveCounts saves the counts if an adverse one has changed, unless it has just done so.
func (s *Set) SaveCounts(now Time) {
	if now.Mono-s.saved.savedAt >= int64(saveEvery) && s.save(s.counts(), false) {
		s.saved.savedAt = now.Mono
	}
}

// Finish saves the counts when the gateway stops. They are final for each stage whose requests and checks have all
// ended. The gateway must not accept another request.
func (s *Set) Finish() {
	s.saved.stopped = map[string]bool{}
	for name := range s.stages {
		s.saved.stopped[name] = s.Counter(name).idle()
	}
	s.save(s.counts(), true)
}

// counts returns this process's counts, by stage.
func (s *Set) counts() map[string]order.StageCounts {
	all := make(map[string]order.StageCounts, len(s.stages))
	for name := range s.stages {
		all[name] = s.Counter(name).Counts()
	}
	return all
}

// save writes the file if the stages or their adverse counts have changed, or if always is set. It reports whether
// it has tried. Other counts are not worth a write, because a crash pauses the restoration anyway.
func (s *Set) save(counts map[string]order.StageCounts, always bool) bool {
	k, adverse := &s.saved, map[string]int64{}
	for name, n := range counts {
		adverse[name] = n.Adverse()
	}
	if k.write == nil || !always && maps.Equal(adverse, k.adverse) {
		return false
	}
	file := countsFile{}
	for name, n := range counts {
		file[name] = append(slices.Clip(k.earlierFor(name)), order.StageProcess{Boot: k.boot, Counts: n, Final: k.stopped[name]})
	}
	if k.stopped != nil {
		file[otherStages] = []order.StageProcess{{Boot: k.boot, Final: true}}
	}
	err := k.write(file)
	if err == nil {
		k.adverse = adverse
	} else if !k.failed {
		s.log.Error("cannot save the request counts of restorations; if this gateway restarts, a restoration in progress may pause", "error", err)
	}
	k.failed = err != nil
	return true
}
