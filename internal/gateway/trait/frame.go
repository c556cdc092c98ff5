package trait

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"andon/internal/lib/durable"
)

// sealer reads and writes files of frames. A frame is its length (4 bytes), then a payload that
// AES-GCM has encrypted and authenticated.
type sealer struct{ cipher.AEAD }

func newSealer(secret []byte) sealer {
	m := hmac.New(sha256.New, secret)
	m.Write([]byte("andon traits v1"))
	block, err := aes.NewCipher(m.Sum(nil))
	if err != nil {
		panic(err) // cannot happen: the key has 32 bytes
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(err) // cannot happen: the cipher is AES
	}
	return sealer{aead}
}

func (s sealer) frame(payload []byte) []byte {
	size := len(payload) + s.Overhead()
	return s.Seal(binary.LittleEndian.AppendUint32(make([]byte, 0, 4+size), uint32(size)), nil, payload, nil)
}

// read returns the payloads of a file up to its first damage, and whether there is none. A file
// that does not exist is whole.
func (s sealer) read(name string) (payloads [][]byte, whole bool) {
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, errors.Is(err, fs.ErrNotExist)
	}
	for len(data) >= 4 {
		end := 4 + uint64(binary.LittleEndian.Uint32(data))
		if end > uint64(len(data)) {
			break
		}
		payload, err := s.Open(nil, nil, data[4:end], nil)
		if err != nil {
			break
		}
		payloads, data = append(payloads, payload), data[end:]
	}
	return payloads, len(data) == 0
}

// append adds a frame to a file. It does not wait for the disk.
func (s sealer) append(name string, payload []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(s.frame(payload))
	return errors.Join(err, f.Close())
}

// replace makes a frame the whole content of a file, durably.
func (s sealer) replace(name string, payload []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	return durable.WriteFile(name, s.frame(payload), 0o600)
}

// replaceOrRemove is replace for a file that holds what has to be deleted: that is gone even if
// the disk is full.
func (s sealer) replaceOrRemove(name string, payload []byte) error {
	err := s.replace(name, payload)
	if err != nil {
		_ = os.Remove(name) // the error of the write is the one to report
	}
	return err
}

// changes returns the frame with the callers that have changed, or with all of them; nil if there
// is nothing to write.
func (h *shard) changes(all bool) []byte {
	if len(h.dirty) == 0 && !all {
		return nil
	}
	b := binary.AppendVarint(nil, h.from)
	for _, c := range h.dirty {
		if c.dirty = false; !all {
			b = c.append(b)
		}
	}
	if all {
		for _, c := range h.callers {
			b = c.append(b)
		}
	}
	h.dirty, h.rewrite = nil, false
	return b
}

// read adds the callers of a frame.
func (h *shard) read(frame []byte) {
	r := fields{rest: frame}
	h.from = max(h.from, r.number())
	for len(r.rest) > 0 {
		c := r.caller()
		if r.broken {
			return
		}
		if old := h.callers[c.id]; old != nil {
			h.weight -= old.weight()
		}
		h.callers[c.id] = c
		h.weight += c.weight()
	}
}

func (c *caller) append(b []byte) []byte {
	text := func(s string) { b = append(binary.AppendVarint(b, int64(len(s))), s...) }
	name, flagged := "", int64(0)
	if c.flagged {
		name, flagged = c.name, 1
	}
	for _, n := range [...]int64{int64(c.user), c.first, c.last, c.requests, c.notServed, flagged, int64(len(c.stoppedBy)), int64(len(c.traits))} {
		b = binary.AppendVarint(b, n)
	}
	for _, s := range [...]string{c.org, c.key, name, c.model, c.tier, c.surface} {
		text(s)
	}
	for _, id := range c.stoppedBy {
		text(id)
	}
	for i := range c.traits {
		t := &c.traits[i]
		b = binary.AppendVarint(binary.AppendVarint(binary.AppendVarint(b, int64(t.kind)), t.first-c.first), c.last-t.last)
		text(t.value)
	}
	return b
}

// fields reads what caller.append has written.
type fields struct {
	rest   []byte
	broken bool
}

func (r *fields) number() int64 {
	n, size := binary.Varint(r.rest)
	r.broken = r.broken || size <= 0
	r.rest = r.rest[max(size, 0):]
	return n
}

// upTo reads a number from 0 to most.
func (r *fields) upTo(most int) int {
	n := r.number()
	if n < 0 || n > int64(most) {
		r.broken = true
		return 0
	}
	return int(n)
}

func (r *fields) text() string {
	n := r.upTo(max(len(r.rest)-1, 0))
	if r.broken = r.broken || n > len(r.rest); r.broken {
		return ""
	}
	s := string(r.rest[:n])
	r.rest = r.rest[n:]
	return s
}

func (r *fields) caller() *caller {
	c := &caller{user: uint64(r.number()), first: r.number(), last: r.number(), requests: r.number(), notServed: r.number(), flagged: r.number() == 1}
	c.stoppedBy, c.traits = make([]string, r.upTo(len(r.rest))), make([]seen, r.upTo((kindUse+1)*perKind))
	for _, s := range [...]*string{&c.org, &c.key, &c.name, &c.model, &c.tier, &c.surface} {
		*s = r.text()
	}
	for i := range c.stoppedBy {
		c.stoppedBy[i] = r.text()
	}
	for i := range c.traits {
		c.traits[i] = seen{kind: uint8(r.upTo(kindUse)), first: c.first + r.number(), last: c.last - r.number(), value: r.text()}
	}
	c.id = idOf(c.org, c.key, c.user)
	return c
}
