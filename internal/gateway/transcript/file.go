package transcript

import (
	"bufio"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
)

// A segment's file has a magic string, the segment's wrapped key, its owner, and frames. A frame is a length and that
// many encrypted bytes, with its offset as the nonce. The first frame has the header, and the others have compressed
// records.
//
// The owner repeats the header's organization, session and users. It is encrypted with Config.OwnerSecret, so that an
// erasure finds a user's files also while the key for transcripts is missing.

const (
	magic          = "andon-t2"
	ownerlessMagic = "andon-t1" // Release 0.7 and earlier wrote no owner.
	keyLabel       = "andon-t1"
	maxOwnerBytes  = 1 << 20
	keySize        = 32
	keyEnd         = len(magic) + 12 + keySize + 16 // with the nonce and the tag
	maxFrameBytes  = 1 << 30
	filesInFolder  = 4096
)

// header says whose requests a segment has.
type header struct {
	Origin
	Boot      string
	Began     int64 // when its first request arrived, in Unix nanoseconds
	Continues bool  // the session had a segment already
}

var errDamaged = errors.New("the segment is damaged")

var allowInvalidText = jsontext.AllowInvalidUTF8(true)

// newSegmentCipher returns the cipher of a key of keySize bytes.
func newSegmentCipher(key []byte) cipher.AEAD {
	block, _ := aes.NewCipher(key)
	aead, _ := cipher.NewGCM(block) // It accepts every AES cipher.
	return aead
}

func makeNonce(offset int64) []byte {
	return binary.LittleEndian.AppendUint64(make([]byte, 4, 12), uint64(offset))
}

// appendFrame appends a frame that will be at an offset of its file.
func appendFrame(dst []byte, aead cipher.AEAD, offset int64, content []byte) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(content)+aead.Overhead()))
	return aead.Seal(dst, makeNonce(offset), content, nil)
}

// beginFile creates a segment's key, and returns its cipher and the beginning of its file.
func (s *Store) beginFile(h *header) (cipher.AEAD, []byte) {
	key := make([]byte, keySize)
	rand.Read(key)
	aead := newSegmentCipher(key)
	content, _ := json.Marshal(h, allowInvalidText) // It has only strings and numbers.
	owner, _ := json.Marshal(Origin{Org: h.Org, Session: h.Session, Users: h.Users}, allowInvalidText)
	owner = s.ownerKeys.Encrypt(owner, magic)
	data := append([]byte(magic), s.keys.Encrypt(key, keyLabel)...)
	data = binary.LittleEndian.AppendUint32(data, uint32(len(owner)))
	data = append(data, owner...)
	return aead, appendFrame(data, aead, int64(len(data)), content)
}

// fileStart is what precedes the frames of a file. Its parts are still encrypted.
type fileStart struct {
	key, owner []byte
	size       int64
}

func readStart(in io.Reader) (fileStart, error) {
	fixed := make([]byte, keyEnd)
	if _, err := io.ReadFull(in, fixed); err != nil {
		return fileStart{}, errDamaged
	}
	start := fileStart{key: fixed[len(magic):], size: int64(keyEnd)}
	version := string(fixed[:len(magic)])
	if version == ownerlessMagic {
		return start, nil
	}
	var length uint32
	err := binary.Read(in, binary.LittleEndian, &length)
	if err != nil || version != magic || length > maxOwnerBytes {
		return fileStart{}, errDamaged
	}
	start.owner = make([]byte, length)
	start.size += 4 + int64(length)
	if _, err := io.ReadFull(in, start.owner); err != nil {
		return fileStart{}, errDamaged
	}
	return start, nil
}

// readOwner returns whose requests a file has, and reports whether the file says so.
func (s *Store) readOwner(file io.Reader) (owner Origin, isKnown bool) {
	start, err := readStart(file)
	if err != nil {
		return owner, false
	}
	content, err := s.ownerKeys.Decrypt(start.owner, magic)
	if err != nil {
		return owner, false
	}
	err = json.Unmarshal(content, &owner, allowInvalidText)
	return owner, err == nil
}

// frameReader reads the frames of one file.
type frameReader struct {
	in           io.Reader
	aead         cipher.AEAD
	offset, size int64
	frame        []byte
}

// readHeader begins to read the first size bytes of a segment's file.
func (s *Store) readHeader(file io.Reader, size int64) (*frameReader, *header, error) {
	in := bufio.NewReader(file)
	start, err := readStart(in)
	if err != nil {
		return nil, nil, err
	}
	key, err := s.keys.Decrypt(start.key, keyLabel)
	if err != nil {
		return nil, nil, err
	}
	r := &frameReader{in: in, aead: newSegmentCipher(key), offset: start.size, size: size}
	content, err := r.next()
	h := new(header)
	if err != nil || json.Unmarshal(content, h, allowInvalidText) != nil {
		return nil, nil, errDamaged
	}
	return r, h, nil
}

// next returns the content of the next frame, which is valid until the next call. The error is io.EOF at the end.
// After errDamaged, later frames may still be readable.
func (r *frameReader) next() ([]byte, error) {
	start := r.offset
	if start >= r.size {
		return nil, io.EOF
	}
	r.offset = r.size // Without its length, no later frame can be found.
	var prefix [4]byte
	_, err := io.ReadFull(r.in, prefix[:])
	length := int64(binary.LittleEndian.Uint32(prefix[:]))
	if err != nil || length == 0 || length > maxFrameBytes || start+4+length > r.size {
		return nil, errDamaged
	}
	if int64(cap(r.frame)) < length {
		r.frame = make([]byte, length)
	}
	frame := r.frame[:length]
	if _, err := io.ReadFull(r.in, frame); err != nil {
		return nil, errDamaged
	}
	r.offset = start + 4 + length
	content, err := r.aead.Open(frame[:0], makeNonce(start), frame, nil)
	if err != nil {
		return nil, errDamaged
	}
	return content, nil
}

func (s *Store) locateFolder(folder uint64) string {
	return filepath.Join(s.cfg.Dir, strconv.FormatUint(folder, 10))
}

func (s *Store) locateFile(number uint64) string {
	return filepath.Join(s.locateFolder(number/filesInFolder), strconv.FormatUint(number, 10))
}

// listFolders returns the numbers of a store's folders.
func listFolders(dir string) (numbers []uint64, err error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if number, err := strconv.ParseUint(entry.Name(), 10, 48); err == nil {
			numbers = append(numbers, number)
		}
	}
	return numbers, err
}

// appendToFile appends to a segment's file, which it creates if isNew is set.
func appendToFile(name string, data []byte, isNew bool) error {
	flags := os.O_WRONLY | os.O_APPEND
	if isNew {
		flags |= os.O_CREATE | os.O_EXCL
	}
	file, err := os.OpenFile(name, flags, 0o600)
	if isNew && errors.Is(err, os.ErrNotExist) {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			return err
		}
		file, err = os.OpenFile(name, flags, 0o600)
	}
	if err != nil {
		return err
	}
	_, err = file.Write(data)
	return errors.Join(err, file.Close())
}

// destroyFile overwrites a segment's key and removes its file. With waits, the key is gone from the disk when it returns.
func destroyFile(name string, waits bool) error {
	file, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err == nil { // Removing the file still works if this fails, for example on a full disk.
		file.WriteAt(make([]byte, keyEnd), 0)
		if waits {
			file.Sync()
		}
		file.Close()
	}
	err = os.Remove(name)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}
