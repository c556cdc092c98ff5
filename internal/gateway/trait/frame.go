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

// sealer reads and writes files of frames. A frame is a length of 4 bytes, followed by a payload that is encrypted
// and authenticated with AES-GCM.
type sealer struct{ cipher.AEAD }

func newSealer(secret []byte) sealer {
	m := hmac.New(sha256.New, secret)
	m.Write([]byte("andon traits v1"))
	block, err := aes.NewCipher(m.Sum(nil))
	if err != nil {
		panic(err) // This cannot happen, because the key has 32 bytes.
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(err) // This cannot happen, because the cipher is AES.
	}
	return sealer{aead}
}

func (s sealer) sealFrame(payload []byte) []byte {
	size := len(payload) + s.Overhead()
	return s.Seal(binary.LittleEndian.AppendUint32(make([]byte, 0, 4+size), uint32(size)), nil, payload, nil)
}

// readFrames returns the payloads of a file up to the first damaged frame, and reports whether the file is intact. A
// file that does not exist counts as intact.
func (s sealer) readFrames(name string) (payloads [][]byte, intact bool) {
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
		payloads = append(payloads, payload)
		data = data[end:]
	}
	return payloads, len(data) == 0
}

// appendFrame adds a frame to a file. It does not sync the file.
func (s sealer) appendFrame(name string, payload []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(s.sealFrame(payload))
	return errors.Join(err, f.Close())
}

// replaceFile durably replaces the content of a file with one frame.
func (s sealer) replaceFile(name string, payload []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	return durable.WriteFile(name, s.sealFrame(payload), 0o600)
}

// replaceOrRemove is like replaceFile, for a file that contains data that must be deleted. If the write fails, for
// example on a full disk, it removes the file.
func (s sealer) replaceOrRemove(name string, payload []byte) error {
	err := s.replaceFile(name, payload)
	if err != nil {
		_ = os.Remove(name) // The error of the write is the one to report.
	}
	return err
}

// encodeChanges returns a frame with the callers that have changed, or with all callers. It returns nil if there is
// nothing to write.
func (sh *shard) encodeChanges(all bool) []byte {
	if len(sh.dirty) == 0 && !all {
		return nil
	}
	b := binary.AppendVarint(nil, sh.evictedUntil)
	for _, c := range sh.dirty {
		c.dirty = false
		if !all {
			b = c.appendEncoded(b)
		}
	}
	if all {
		for _, c := range sh.callers {
			b = c.appendEncoded(b)
		}
	}
	sh.dirty = nil
	sh.needsRewrite = false
	return b
}

// decodeFrame adds the callers in a frame to the shard.
func (sh *shard) decodeFrame(frame []byte) {
	d := callerDecoder{rest: frame}
	sh.evictedUntil = max(sh.evictedUntil, d.readNumber())
	for len(d.rest) > 0 {
		c := d.readCaller()
		if d.broken {
			return
		}
		if old := sh.callers[c.id]; old != nil {
			sh.size -= old.countBytes()
		}
		sh.callers[c.id] = c
		sh.size += c.countBytes()
	}
}

// appendEncoded appends the caller's stored form. It includes the user's name only if the caller is flagged.
func (c *caller) appendEncoded(b []byte) []byte {
	appendString := func(s string) { b = append(binary.AppendVarint(b, int64(len(s))), s...) }
	name := ""
	flagged := int64(0)
	if c.flagged {
		name = c.name
		flagged = 1
	}
	numbers := [...]int64{
		int64(c.user), c.first, c.last, c.requests, c.notServed, flagged, int64(len(c.stoppedBy)), int64(len(c.traits)),
	}
	for _, n := range numbers {
		b = binary.AppendVarint(b, n)
	}
	for _, s := range [...]string{c.org, c.key, name, c.model, c.tier, c.surface} {
		appendString(s)
	}
	for _, id := range c.stoppedBy {
		appendString(id)
	}
	for i := range c.traits {
		t := &c.traits[i]
		b = binary.AppendVarint(b, int64(t.kind))
		b = binary.AppendVarint(b, t.first-c.first)
		b = binary.AppendVarint(b, c.last-t.last)
		appendString(t.value)
	}
	return b
}

// callerDecoder reads what caller.appendEncoded has written.
type callerDecoder struct {
	rest   []byte
	broken bool
}

func (d *callerDecoder) readNumber() int64 {
	n, size := binary.Varint(d.rest)
	d.broken = d.broken || size <= 0
	d.rest = d.rest[max(size, 0):]
	return n
}

// readBounded reads a number between 0 and limit.
func (d *callerDecoder) readBounded(limit int) int {
	n := d.readNumber()
	if n < 0 || n > int64(limit) {
		d.broken = true
		return 0
	}
	return int(n)
}

func (d *callerDecoder) readString() string {
	n := d.readBounded(max(len(d.rest)-1, 0))
	d.broken = d.broken || n > len(d.rest)
	if d.broken {
		return ""
	}
	s := string(d.rest[:n])
	d.rest = d.rest[n:]
	return s
}

func (d *callerDecoder) readCaller() *caller {
	c := &caller{
		user:      uint64(d.readNumber()),
		first:     d.readNumber(),
		last:      d.readNumber(),
		requests:  d.readNumber(),
		notServed: d.readNumber(),
		flagged:   d.readNumber() == 1,
	}
	c.stoppedBy = make([]string, d.readBounded(len(d.rest)))
	c.traits = make([]traitRecord, d.readBounded((kindUse+1)*maxTraitsPerKind))
	for _, s := range [...]*string{&c.org, &c.key, &c.name, &c.model, &c.tier, &c.surface} {
		*s = d.readString()
	}
	for i := range c.stoppedBy {
		c.stoppedBy[i] = d.readString()
	}
	for i := range c.traits {
		c.traits[i] = traitRecord{
			kind:  uint8(d.readBounded(kindUse)),
			first: c.first + d.readNumber(),
			last:  c.last - d.readNumber(),
			value: d.readString(),
		}
	}
	c.id = hashCaller(c.org, c.key, c.user)
	return c
}
