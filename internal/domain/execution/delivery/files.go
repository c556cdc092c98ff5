package delivery

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"

	"github.com/go-json-experiment/json"

	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/durable"
)

// Digest returns the SHA-256 of a list of recipients, and the content of its file.
func Digest(all []thread.Recipient) (digest string, data []byte) {
	data, err := json.Marshal(all)
	if err != nil {
		panic("delivery: encode recipients: " + err.Error()) // they are checked values of a plan
	}
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:]), data
}

func (o *Outbox) recipientsFile(digest string) string {
	return filepath.Join(o.cfg.Dir, "to-"+digest+".json")
}

// journal has the time in its name, since a ledger that was rolled back can use an id again.
func (o *Outbox) journal(n *notice.Notice) string {
	return filepath.Join(o.cfg.Dir, fmt.Sprintf("%s-%d.jsonl", n.ID, n.WrittenAt.UnixMilli()))
}

// Save stores a list of recipients durably, and returns its digest.
func (o *Outbox) Save(all []thread.Recipient) (string, error) {
	digest, data := Digest(all)
	name := o.recipientsFile(digest)
	if stored, err := os.ReadFile(name); err == nil && bytes.Equal(stored, data) {
		return digest, nil
	}
	if err := durable.WriteFile(name, data, 0o600); err != nil {
		return "", fmt.Errorf("cannot save the notice's recipients: %w", err)
	}
	return digest, nil
}

// inUse returns a list of recipients that a live batch has already; nil if there is none.
func (o *Outbox) inUse(digest string) []thread.Recipient {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, b := range o.batches {
		if b.live && b.notice.Recipients == digest {
			return b.to
		}
	}
	return nil
}

// recipients returns a stored list with its addresses. Batches share it.
func (o *Outbox) recipients(digest string) (all []thread.Recipient, err error) {
	if all = o.inUse(digest); all != nil {
		return all, nil
	}
	data, err := os.ReadFile(o.recipientsFile(digest))
	if err != nil {
		return nil, err
	}
	if sum := sha256.Sum256(data); hex.EncodeToString(sum[:]) != digest {
		return nil, fmt.Errorf("the recipient list %s changed after the notice was written, so restore the file from a backup", o.recipientsFile(digest))
	}
	if err := json.Unmarshal(data, &all); err != nil {
		return nil, err
	}
	plans := map[int]map[string][]string{}
	for i := range all {
		for j := range all[i].Channels {
			c := &all[i].Channels[j]
			if _, known := plans[c.Plan]; !known {
				if plans[c.Plan], err = o.cfg.Addresses(c.Plan); err != nil {
					return nil, err
				}
			}
			if addresses := plans[c.Plan][all[i].Contact]; c.Index < len(addresses) {
				c.Address = addresses[c.Index]
			}
		}
	}
	return all, nil
}

// read returns the batch of a notice from its files.
func (o *Outbox) read(n *notice.Notice) (*batch, error) {
	all, err := o.recipients(n.Recipients)
	if err != nil {
		return nil, err
	}
	b := &batch{notice: *n, to: all, status: make([]Status, len(all))}
	for i := range all {
		b.status[i] = Status{&all[i], make([]Result, len(all[i].Channels))}
		for j, c := range all[i].Channels {
			r := Result{Place: Place{i, j}, State: notice.Queued}
			if n.Exercise && !c.Exercise {
				r.State, r.Cause = notice.Held, "the notice is part of an exercise, and this channel does not have exercise: true in the plan"
			} else if c.Standby {
				r.State = ""
			}
			b.status[i].Results[j] = r
		}
	}
	data, err := os.ReadFile(o.journal(n))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for line := range bytes.Lines(data) {
		var r Result
		if json.Unmarshal(line, &r) != nil {
			continue // a power cut has torn it: the attempt is repeated
		}
		if to, err := b.at(r.Place); err == nil {
			*to = r
		}
	}
	for i := range b.status {
		for _, r := range b.status[i].Results {
			if r.State == notice.Queued {
				b.queued++
			}
		}
	}
	return b, nil
}

// set changes the state of a delivery. The journal has it at once, which is enough for kill -9;
// Sync makes it survive a power cut. The caller holds mu.
func (o *Outbox) set(b *batch, r *Result, state, cause string) {
	if r.State == notice.Queued {
		b.queued--
	}
	if state == notice.Queued {
		b.queued++
	}
	*r = Result{Place: r.Place, State: state, At: o.cfg.Now().UTC().Round(0), Cause: cause, Tries: r.Tries}
	b.dirty = true
	if err := o.record(b, *r); err != nil && !b.unsaved {
		b.unsaved = true
		o.cfg.Unsaved(err)
	}
}

// record appends to a journal. Each line begins with its line break, so that a torn one spoils no other.
func (o *Outbox) record(b *batch, results ...Result) error {
	var data []byte
	for i := range results {
		line, err := json.Marshal(&results[i])
		if err != nil {
			return err
		}
		data = append(append(data, '\n'), line...)
	}
	if o.open.of != b {
		o.open.close()
		f, err := os.OpenFile(o.journal(&b.notice), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
		if err != nil {
			return err
		}
		o.open = openJournal{b, f}
	}
	_, err := o.open.file.Write(data)
	return err
}

// openJournal is the journal that was written last. Most results in a row are of the same notice.
type openJournal struct {
	of   *batch
	file *os.File
}

func (j *openJournal) close() {
	if j.file != nil {
		_ = j.file.Close() // Sync finds what was not written
	}
	*j = openJournal{}
}

// Sync makes all results durable, including those that could not be written before.
func (o *Outbox) Sync() (err error) {
	o.syncing.Lock()
	defer o.syncing.Unlock()
	dirty := map[string]*batch{}
	o.mu.Lock()
	for _, b := range o.batches {
		if b.unsaved {
			var all []Result
			for i := range b.status {
				all = append(all, b.status[i].Results...)
			}
			failed := o.record(b, all...)
			b.unsaved, err = failed != nil, errors.Join(err, failed)
		}
		if b.dirty {
			b.dirty, dirty[o.journal(&b.notice)] = false, b
		}
	}
	o.open.close()
	health := o.health.take()
	o.mu.Unlock()
	for name, b := range dirty {
		if failed := syncFile(name); failed != nil {
			o.mu.Lock()
			b.dirty, b.unsaved, err = true, true, errors.Join(err, failed)
			o.mu.Unlock()
		}
	}
	if len(dirty) > 0 {
		err = errors.Join(err, durable.SyncDir(o.cfg.Dir))
	}
	if health != nil {
		err = errors.Join(err, durable.WriteFile(filepath.Join(o.cfg.Dir, healthFile), health, 0o600))
	}
	return err
}

func syncFile(name string) error {
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// Trouble is why the last attempt on a channel failed. It is zero if that succeeded.
type Trouble struct {
	Cause string `json:"cause"`
	Gone  bool   `json:"gone,omitzero"` // it answered 410: it gets nothing until a test succeeds
}

const (
	healthFile = "channels.json"
	gone       = http.StatusGone
)

// health has the channels that are in trouble.
type health struct {
	Channels map[string]Trouble `json:"channels"` // by Keys.Fingerprint
	changed  bool
}

func (h *health) read(dir string) error {
	h.Channels = map[string]Trouble{}
	var stored health
	err := durable.ReadJSON(filepath.Join(dir, healthFile), &stored)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if stored.Channels != nil {
		h.Channels = stored.Channels
	}
	return err
}

func (h *health) note(channel string, t Trouble) {
	was := h.Channels[channel]
	if t.Gone = t.Gone || was.Gone && t.Cause != ""; t == was {
		return
	}
	if h.Channels[channel], h.changed = t, true; t.Cause == "" {
		delete(h.Channels, channel)
	}
}

// take returns the content of the file, or nil if it has not changed.
func (h *health) take() []byte {
	if !h.changed {
		return nil
	}
	h.changed = false
	data, _ := json.Marshal(h) // causes are valid UTF-8
	return data
}

// Trouble returns why the last attempt on a channel failed.
func (o *Outbox) Trouble(c *thread.Channel) Trouble {
	key := o.Fingerprint(c)
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.health.Channels[key]
}
