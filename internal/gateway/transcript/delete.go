package transcript

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"andon/internal/lib/durable"
	"andon/order"
)

const (
	maxSegments  = 500_000  // bounds the memory of the index
	reservedDisk = 64 << 20 // bytes that stay free for the gateway's policy
	erasuresFile = "erasures"
)

// isOverLimit reports whether the store exceeds a percentage of its limits. s.mu must be held.
func (s *Store) isOverLimit(percent int64) bool {
	return exceeds(s.index.bytes, s.cfg.Disk, percent) || exceeds(int64(len(s.index.segments)), maxSegments, percent)
}

func exceeds(used, limit, percent int64) bool { return used > limit/100*percent }

// measureAge returns how long ago something was written, at a time and at an uptime that is 0 before this process.
//
// A clock that jumps must not delete evidence. So this process's own segments age by its uptime. The time before it
// started counts only once the clock has had some minutes to be set, and only as far as the clock still confirms it.
func (s *Store) measureAge(at time.Time, written time.Duration) time.Duration {
	uptime := s.cfg.Uptime()
	if written > 0 || uptime < min(s.cfg.Keep/20, 10*time.Minute) {
		return uptime - written
	}
	return max(uptime, min(s.opened.Sub(at)+uptime, s.cfg.Now().Sub(at)))
}

// deleteOld deletes the segments that have expired, and the oldest ones if the store is too large.
func (s *Store) deleteOld() {
	s.destroy(s.detach(s.chooseOld), false)
}

func (s *Store) chooseOld() map[*segment]bool {
	candidates := s.index.segments
	isFull := s.isOverLimit(100)
	if isFull {
		candidates = slices.SortedStableFunc(slices.Values(candidates), func(a, b *segment) int {
			return cmp.Or(cmp.Compare(a.written, b.written), a.last.Compare(b.last))
		})
	}
	const refill = 97 // percent; the room lets the next deletion wait
	chosen := map[*segment]bool{}
	bytes := s.index.bytes
	for _, g := range candidates {
		left := int64(len(candidates) - len(chosen))
		needsRoom := isFull && (exceeds(bytes, s.cfg.Disk, refill) || exceeds(left, maxSegments, refill))
		hasExpired := s.measureAge(g.last, g.written) > s.cfg.Keep && !s.cfg.Holds.Keeps(time.Unix(0, g.Began), g.last)
		if needsRoom {
			s.cfg.Holds.NoteEvicted(time.Unix(0, g.Began), g.last)
		}
		if hasExpired {
			s.loss.advance(&s.loss.ExpiredUntil, g.last)
		}
		if needsRoom || hasExpired {
			chosen[g] = true
			bytes -= g.countBytes()
			s.loss.advance(&s.loss.DeletedUntil, g.last)
		}
	}
	return chosen
}

// detach removes the segments that choose returns from the index and from the writer. choose runs with s.mu held.
func (s *Store) detach(choose func() map[*segment]bool) map[*segment]bool {
	s.work.Lock()
	defer s.work.Unlock()
	s.mu.Lock()
	chosen := choose()
	if len(chosen) > 0 {
		s.index.remove(chosen)
		s.countUndecryptableLocked()
	}
	s.mu.Unlock()
	now := s.cfg.Uptime()
	s.writer.closeWhere(func(g *segment) bool { return chosen[g] || now-g.written > maxIdle })
	return chosen
}

// destroy deletes the files of detached segments, and reports whether all are gone.
func (s *Store) destroy(segments map[*segment]bool, waits bool) bool {
	var failure error
	folders := map[uint64]bool{}
	for g := range segments {
		failure = cmp.Or(destroyFile(s.locateFile(g.number), waits), failure)
		folders[g.number/filesInFolder] = true
	}
	s.work.Lock()
	defer s.work.Unlock()
	for folder := range folders {
		os.Remove(s.locateFolder(folder)) // It fails unless the folder is empty.
	}
	if failure != nil {
		s.cfg.Log.Error("cannot delete some transcripts; will retry at the next start", "error", failure)
	}
	return failure == nil
}

// checkFreeSpace suspends recording while the disk is nearly full.
func (s *Store) checkFreeSpace() {
	free, isKnown := durable.Free(filepath.Dir(s.cfg.Dir))
	isFull := isKnown && free < reservedDisk
	if wasFull := s.isDiskFull.Swap(isFull); isFull && !wasFull {
		s.cfg.Log.Error("the disk is nearly full, so requests are not recorded; free up space, or lower gateway.record.transcripts.disk")
	}
}

// An erasure is noted in a file until every segment has been checked. So it also reaches the segments that cannot be
// read yet and name no owner.

// erasure asks to delete a user's sessions among the segments before a number.
type erasure struct {
	order.OrgUser
	before uint64
}

// Erase deletes the sessions of users.
func (s *Store) Erase(users order.ErasedUsers) {
	s.load()
	s.Flush()
	s.work.Lock()
	before := s.writer.nextNumber
	s.work.Unlock()
	s.eraseNoted(listErasures(users, before))
}

// HasSessions reports whether the store in a folder has any files of sessions.
func HasSessions(dir string) bool {
	folders, _ := listFolders(dir) // A folder that cannot be read has none to report.
	return len(folders) > 0
}

func listErasures(users order.ErasedUsers, before uint64) (list []erasure) {
	for user := range users {
		list = append(list, erasure{user, before})
	}
	return list
}

// eraseNoted carries out the erasures in the file, and further ones.
func (s *Store) eraseNoted(further []erasure) {
	list := append(readErasures(s.cfg.Dir), further...)
	if len(list) == 0 {
		return
	}
	before := map[order.OrgUser]uint64{}
	for _, e := range list {
		before[e.OrgUser] = max(before[e.OrgUser], e.before)
	}
	var isComplete bool
	chosen := s.detach(func() map[*segment]bool {
		isComplete = !s.loss.isUnlisted
		sessions := map[sessionName]bool{}
		for _, g := range s.index.segments {
			isComplete = isComplete && (g.fault == nil || g.hasOwner)
			isErased := func(user uint64) bool {
				return g.number < max(before[order.OrgUser{User: user}], before[order.OrgUser{Org: g.Org, User: user}])
			}
			if slices.ContainsFunc(g.Users, isErased) {
				sessions[g.name()] = true
			}
		}
		chosen := map[*segment]bool{}
		for _, g := range s.index.segments {
			if sessions[g.name()] { // Requests that name no user may repeat the user's text.
				chosen[g] = true
				s.loss.advance(&s.loss.ErasedUntil, g.last)
			}
		}
		return chosen
	})
	if s.destroy(chosen, true) && isComplete {
		os.Remove(filepath.Join(s.cfg.Dir, erasuresFile)) // If it stays, it finds nothing more to erase.
		return
	}
	if err := writeErasures(s.cfg.Dir, list); err != nil {
		s.cfg.Log.Error("cannot note an erasure for the transcripts that cannot be read now", "error", err)
	}
}

func readErasures(dir string) (list []erasure) {
	data, _ := os.ReadFile(filepath.Join(dir, erasuresFile)) // It rarely exists.
	for line := range strings.Lines(string(data)) {
		var e erasure
		fields, _ := fmt.Sscanf(line, "%x %d %q", &e.User, &e.before, &e.Org) // Earlier releases wrote no organization.
		if fields >= 2 {
			list = append(list, e)
		}
	}
	return list
}

func writeErasures(dir string, list []erasure) error {
	var data []byte
	for _, e := range list {
		data = fmt.Appendf(data, "%x %d %q\n", e.User, e.before, e.Org)
	}
	return durable.WriteFile(filepath.Join(dir, erasuresFile), data, 0o600)
}

// findFreeNumber returns the first number of a new folder, which no segment and no erasure has reached.
func findFreeNumber(dir string, folders []uint64) uint64 {
	var last uint64
	for _, folder := range folders {
		last = max(last, folder)
	}
	for _, e := range readErasures(dir) {
		last = max(last, e.before/filesInFolder)
	}
	return (last + 1) * filesInFolder
}
