package triggers

import (
	"bytes"
	"errors"
	"fmt"
	"hash/maphash"
	"strings"
	"sync"
	"time"

	"github.com/go-json-experiment/json"

	"andon/internal/control/monitoring/signallog"
	"andon/internal/lib/store"
	"andon/trigger"
)

// groups has the subjects that share an incident. They can be too many for the ledger, so each group is a file
// with a line of JSON for each. It is safe for concurrent use.
type groups struct {
	files store.Store // nil: there are no files

	mu     sync.Mutex
	loaded map[uint64]*group // by the number of the ledger entry of their firing
	swept  time.Time
}

type group struct {
	file    string
	members map[uint64]struct{} // hashes
	unread  error               // why members lacks those in the file
	unsaved []byte
	used    time.Time
}

const (
	mostMembers = 1_000_000 // of a group; more are not counted
	groupSuffix = ".subjects"
)

var memberSeed = maphash.MakeSeed()

// get returns the group of a firing. mu is held. Lines that cannot be read are left out.
func (all *groups) get(r *trigger.Record, now time.Time) *group {
	g, known := all.loaded[r.Entry]
	if !known {
		g = &group{file: fmt.Sprintf("%d-%d%s", r.FiredAt.Unix(), r.Entry, groupSuffix), members: map[uint64]struct{}{}}
		if all.loaded == nil {
			all.loaded = map[uint64]*group{}
		}
		all.loaded[r.Entry] = g
	}
	if !known || g.unread != nil {
		g.unread = all.read(g, func(who trigger.Subject) { g.members[maphash.Comparable(memberSeed, who)] = struct{}{} })
	}
	g.used = now
	return g
}

func (all *groups) read(g *group, each func(trigger.Subject)) (err error) {
	var data []byte
	if all.files != nil { // If the file is lost, the ledger has the number of subjects, and the signal log their signals.
		if data, err = all.files.Read(g.file); store.IsUnavailable(err) {
			return fmt.Errorf("cannot read the subjects of a trigger: %w", err)
		}
	}
	for line := range bytes.Lines(append(data, g.unsaved...)) {
		var who trigger.Subject
		if json.Unmarshal(line, &who) == nil {
			each(who)
		}
	}
	return nil
}

// load returns an error unless the stored members of a group are known.
func (all *groups) load(r *trigger.Record, now time.Time) error {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.get(r, now).unread
}

// member returns a subject as a group has it. Its firing says whether it is an exercise, and how it is marked.
func member(who trigger.Subject) trigger.Subject {
	who.Exercise, who.Marking = false, ""
	return who
}

func (all *groups) has(r *trigger.Record, who trigger.Subject, now time.Time) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	_, ok := all.get(r, now).members[maphash.Comparable(memberSeed, member(who))]
	return ok
}

func (all *groups) add(r *trigger.Record, who trigger.Subject, now time.Time) {
	all.mu.Lock()
	defer all.mu.Unlock()
	g, hash := all.get(r, now), maphash.Comparable(memberSeed, member(who))
	if _, known := g.members[hash]; known || len(g.members) >= mostMembers {
		return
	}
	if line, err := json.Marshal(member(who)); err == nil {
		g.members[hash] = struct{}{}
		g.unsaved = append(append(g.unsaved, '\n'), line...) // after a line that a crash has cut off, too
	}
}

// size returns how many subjects a group has.
func (all *groups) size(r *trigger.Record, now time.Time) int64 {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.loaded[r.Entry] == nil && now.Sub(r.UpdatedAt) > hour {
		return r.Subjects
	}
	return max(r.Subjects, int64(len(all.get(r, now).members)))
}

// list returns the subjects of a group.
func (all *groups) list(r *trigger.Record, now time.Time) (out []trigger.Subject, err error) {
	all.mu.Lock()
	g := *all.get(r, now)
	g.unsaved = bytes.Clone(g.unsaved)
	all.mu.Unlock()
	err = all.read(&g, func(who trigger.Subject) { out = append(out, who) })
	return out, err
}

// groupSize is the size of the group whose firing has this entry.
type groupSize struct {
	entry   uint64
	members int64
}

// inUse returns the groups that were used within the last hour.
func (all *groups) inUse() (out []groupSize) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for entry, g := range all.loaded {
		out = append(out, groupSize{entry, int64(len(g.members))})
	}
	return out
}

// save writes the new members to disk, forgets groups that are not in use, and deletes those that are older than
// the signals that are kept.
func (all *groups) save(now time.Time) error {
	all.mu.Lock()
	defer all.mu.Unlock()
	for entry, g := range all.loaded {
		if len(g.unsaved) > 0 {
			if _, err := all.files.Append(g.file, g.unsaved); err != nil {
				return err
			}
		}
		if g.unsaved = nil; now.Sub(g.used) > hour {
			delete(all.loaded, entry)
		}
	}
	if now.Sub(all.swept) < hour {
		return nil
	}
	all.swept = now
	files, err := all.files.List("")
	for _, f := range files {
		var fired int64
		if n, _ := fmt.Sscanf(f.Name, "%d-", &fired); n == 1 && strings.HasSuffix(f.Name, groupSuffix) && now.Sub(time.Unix(fired, 0)) > signallog.KeptFor {
			err = errors.Join(err, all.files.Remove(f.Name))
		}
	}
	return err
}
