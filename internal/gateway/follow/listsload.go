package follow

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"andon/internal/lib/durable"
	named "andon/internal/lib/list"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/order"
)

const (
	listPause    = time.Second     // before a failed request is repeated
	listPatience = 5 * time.Second // for one part
	tellEvery    = time.Second     // how often the control plane is told the progress

	// A chunk is requested in pieces, since receiving all of it at once would delay calls. If a round
	// trip takes longer than nearby, the many requests would delay the list instead.
	pieceBytes = 64 << 10
	nearby     = 10 * time.Millisecond
)

// fetchLists fetches incomplete lists, one after the other, until ctx ends.
func (a *Agent) fetchLists(ctx context.Context, b Bus) {
	a.Do(ctx, func() {
		if now := a.gateway.InForce(); now != nil { // from an earlier process
			a.lists.wanted(a.follower.InForceWithoutKeys().Lists, now.Lists)
		}
	})
	for ctx.Err() == nil {
		missed := false
		for _, ref := range a.lists.missing() {
			err := a.fetchList(ctx, b, ref)
			if ctx.Err() != nil {
				return
			}
			if err != nil {
				missed = true
				a.missList(ctx, ref, err)
			}
		}
		a.tidyLists(ctx)
		retry := (<-chan time.Time)(nil)
		if missed {
			retry = time.After(listPause)
		}
		select {
		case <-ctx.Done():
		case <-a.lists.wake:
		case <-retry:
		}
	}
}

// missing returns the wanted lists that are not complete.
func (l *listStore) missing() (out []order.ListRef) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slicesx.Filter(l.want, func(ref order.ListRef) bool { return l.volumes[ref.Digest] == nil })
}

func (l *listStore) isWanted(digest order.Hash) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.want, func(ref order.ListRef) bool { return ref.Digest == digest })
}

// take stores a list's content in memory, and reports whether the list is still wanted.
func (l *listStore) take(digest order.Hash, v *volume) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, ref := range l.want {
		if ref.Digest == digest {
			l.volumes[digest] = v
			delete(l.progress, digest)
			return true
		}
	}
	return false
}

// note sets the progress of a list, if it is still wanted.
func (l *listStore) note(digest order.Hash, p progress) {
	if l.isWanted(digest) {
		l.mu.Lock()
		l.progress[digest] = p
		l.mu.Unlock()
	}
}

// Reasons why the control plane does not send a list.
var (
	errListGone = errors.New("the control plane has a newer version of the caller list")
	errListLost = errors.New("the control plane can no longer read the caller list; upload the list again")
)

// missList records why a list could not be fetched. If the control plane has lost it, it
// counts as lost here, too, unless an earlier version is in force.
func (a *Agent) missList(ctx context.Context, ref order.ListRef, err error) {
	a.lists.mu.Lock()
	p := a.lists.progress[ref.Digest]
	a.lists.mu.Unlock()
	isNew := p.trouble != err.Error()
	if isNew {
		a.log.Warn("cannot fetch a caller list from the control plane", "list", ref.Name, "digest", ref.Digest.String(), "error", err)
	}
	p.trouble, p.lost = err.Error(), errors.Is(err, errListLost)
	a.lists.note(ref.Digest, p)
	// A state makes the gateway fetch its lists at once. If the newest state still names this one, as after a restored
	// backup, asking each time would never pause. The heartbeat notices any later revision.
	if isNew && errors.Is(err, errListGone) {
		a.ask(a.resync)
	}
	a.Do(ctx, a.relist)
	a.ask(a.beat)
}

// fetchList fetches one list and puts it in force.
func (a *Agent) fetchList(ctx context.Context, b Bus, ref order.ListRef) error {
	began := time.Now()
	v, err := a.lists.read(ref, nil) // from an earlier process
	if err != nil {
		f := &fetcher{l: a.lists, b: b, ref: ref, tell: func() { a.ask(a.beat) }}
		m, err := f.fetch(ctx)
		if err != nil {
			return err
		}
		if v, err = a.lists.read(ref, m); err != nil {
			os.Remove(a.lists.path(ref.Digest))
			return fmt.Errorf("the fetched caller list is not usable: %w", err)
		}
		a.log.Info("caller list fetched", "list", ref.Name, "entries", ref.Entries, "bytes", ref.Bytes, "of_it_kept", f.kept, "took", time.Since(began))
	}
	if !a.lists.take(ref.Digest, v) {
		return nil // the order no longer refers to it
	}
	return a.Do(ctx, a.relist)
}

// relist enforces the current order again if more of its lists are complete now.
func (a *Agent) relist() {
	before := a.gateway.InForce()
	if before == nil || sameLists(a.lists.resolve(a.follower.InForceWithoutKeys().Lists, before), before.Lists) {
		return
	}
	a.enforce(time.Now())
}

// tidyLists deletes the files of old lists, when the order that replaced them is on disk.
func (a *Agent) tidyLists(ctx context.Context) {
	var needed map[order.Hash]bool
	err := a.Do(ctx, func() {
		now := a.gateway.InForce()
		if now == nil || a.needsWrite || a.writing != nil {
			return
		}
		needed = map[order.Hash]bool{}
		for _, ref := range a.follower.InForceWithoutKeys().Lists {
			needed[ref.Digest] = true
		}
		for _, h := range now.Lists {
			needed[h.digest] = true
		}
	})
	if err == nil && needed != nil { // otherwise the agent may still be working on it
		a.lists.tidy(needed)
	}
}

// fetcher fetches the content of one list.
type fetcher struct {
	l    *listStore
	b    Bus
	ref  order.ListRef
	tell func()
	kept int64 // bytes copied from an earlier version
	last time.Time
	trip time.Duration // the shortest time that an answer has taken; 0: there was none
}

// fetch writes the list's content to its file, and syncs it. It copies chunks that an earlier
// version has as well.
func (f *fetcher) fetch(ctx context.Context) (named.Manifest, error) {
	encoded, err := f.part(ctx, order.ListRequest{})
	if err != nil {
		return nil, err
	}
	m, err := named.ParseManifest(encoded, named.Digest(f.ref.Digest))
	if err == nil && m.Size() != f.ref.Bytes {
		err = fmt.Errorf("the caller list has %d bytes according to its manifest, but the policy expects %d", m.Size(), f.ref.Bytes)
	}
	if err != nil {
		return nil, err
	}
	path := f.l.path(f.ref.Digest)
	out, err := durable.Create(path, 0o600)
	if err != nil {
		return nil, err
	}
	defer out.Discard()
	w := bufio.NewWriterSize(out, littleBytes)
	if err = errors.Join(f.copy(ctx, w, m), w.Flush()); err != nil {
		return nil, err
	}
	return m, out.Commit()
}

func (f *fetcher) copy(ctx context.Context, w io.Writer, m named.Manifest) error {
	old := f.former()
	defer old.close()
	done := int64(0)
	for i, c := range m {
		if old.copy(w, c) {
			f.kept += int64(c.Size)
		} else if err := f.chunk(ctx, w, m, i+1); err != nil {
			return err
		}
		done += int64(c.Size)
		f.l.note(f.ref.Digest, progress{percent: int(done * 100 / max(f.ref.Bytes, 1))})
		if now := time.Now(); now.Sub(f.last) > tellEvery {
			f.last = now
			f.tell()
		}
	}
	return nil
}

// chunk fetches and writes chunk n, counted from 1, and checks it against its hash.
func (f *fetcher) chunk(ctx context.Context, w io.Writer, m named.Manifest, n int) error {
	c, sum, at := m[n-1], sha256.New(), 0
	for at < c.Size {
		q := order.ListRequest{Chunk: n, Offset: at, Length: pieceBytes}
		if f.trip > nearby {
			q.Length = c.Size
		}
		data, err := f.part(ctx, q)
		if err != nil {
			return err
		}
		if len(data) == 0 {
			break
		}
		if err := writeSlowly(io.MultiWriter(w, sum), data); err != nil {
			return err
		}
		at += len(data)
	}
	if at == c.Size && [sha256.Size]byte(sum.Sum(nil)) == c.Hash {
		return nil
	}
	_, err := f.part(ctx, order.ListRequest{Chunk: n}) // so that the control plane checks its copy
	return cmp.Or(err, fmt.Errorf("part %d of %d of the caller list does not match its hash", n, len(m)))
}

// writeSlowly writes with pauses.
func writeSlowly(w io.Writer, data []byte) error {
	for part := range slices.Chunk(data, littleBytes) {
		if _, err := w.Write(part); err != nil {
			return err
		}
		rest()
	}
	return nil
}

// part requests one part of the list until it arrives, an answer says that it never will, or the
// list is no longer wanted.
func (f *fetcher) part(ctx context.Context, which order.ListRequest) ([]byte, error) {
	which.Digest = f.ref.Digest
	q, err := json.Marshal(which)
	if err != nil {
		return nil, err
	}
	for {
		if !f.l.isWanted(f.ref.Digest) {
			return nil, errListGone
		}
		data, err := f.ask(ctx, q)
		if err == nil && len(data) > 0 {
			switch order.ListAnswer(data[0]) {
			case order.ListPart:
				return data[1:], nil
			case order.ListUnknown:
				return nil, errListGone
			case order.ListLost:
				return nil, errListLost
			}
		}
		if err == nil {
			err = errors.New("this gateway does not understand the control plane's response; upgrade the gateway")
		}
		f.l.mu.Lock()
		p := f.l.progress[f.ref.Digest]
		f.l.mu.Unlock()
		p.trouble = err.Error()
		f.l.note(f.ref.Digest, p)
		if _ = timex.Sleep(ctx, listPause); ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
}

func (f *fetcher) ask(ctx context.Context, q []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, listPatience)
	defer cancel()
	began := time.Now()
	data, err := f.b.Request(ctx, order.SubjectList, q)
	if took := time.Since(began); err == nil && (f.trip == 0 || took < f.trip) {
		f.trip = took
	}
	return data, err
}

// former is an earlier version of a list, from which chunks are copied.
type former struct {
	f      *os.File
	chunks map[[sha256.Size]byte]int64 // offset of each chunk
}

// former opens the version in force of the same list. If there is none, the result has no
// chunks.
func (f *fetcher) former() *former {
	f.l.mu.Lock()
	h := f.l.inForce[f.ref.Name]
	f.l.mu.Unlock()
	out := &former{chunks: map[[sha256.Size]byte]int64{}}
	if h.volume == nil {
		return out
	}
	file, err := os.Open(f.l.path(h.digest))
	if err != nil {
		return out
	}
	out.f = file
	at := int64(0)
	for _, c := range h.manifest {
		out.chunks[c.Hash] = at
		at += int64(c.Size)
	}
	return out
}

// copy writes a chunk from the earlier version, and reports whether it could.
func (o *former) copy(w io.Writer, c named.Chunk) bool {
	at, ok := o.chunks[c.Hash]
	if !ok {
		return false
	}
	data := make([]byte, c.Size)
	if _, err := o.f.ReadAt(data, at); err != nil || sha256.Sum256(data) != c.Hash {
		return false
	}
	return writeSlowly(w, data) == nil
}

func (o *former) close() {
	if o.f != nil {
		o.f.Close()
	}
}
