package order

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"andon/internal/lib/durable"
)

// A follower's folder holds a signed state, stored twice, and the signed orders since:
//
//	state.json       the state of the last resync
//	state.copy.json  the same, written after it; until then the previous state
//	tail.log         orders since then
//	emergency/ID     emergency orders not yet adopted
//	forgotten/NAME   what the control plane lost, and the gateway keeps in force
//	successions.json, successions.copy.json
//	                 the changes of the control plane's key
//
// A tail record is a length and a CRC-32C, 4 bytes each, big-endian, then the signed order. The
// CRC detects torn writes; only the signature decides whether an order counts. If any single
// file is lost or broken, or a write is interrupted at any moment, one state with its tail can
// still be read.
const (
	stateFile    = "state.json"
	copyFile     = "state.copy.json"
	brokenSuffix = ".broken" // suffix of a file that did not verify
	tailFile     = "tail.log"
	emergencyDir = "emergency"
)

const (
	recordHeader = 8
	maxRecord    = 64 << 20 // no message on the bus is larger
)

// stateFiles has the files of the state, in the order in which they are written.
var stateFiles = [...]string{stateFile, copyFile}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// OpenFollower reads the data in dir, which it creates if needed, and verifies all signatures
// again, since the disk is not trusted. A torn or broken tail is read up to the damage, and a
// broken state is replaced by its copy; [Follower.Damage] reports both. OpenFollower fails only
// if the folder cannot be created.
func OpenFollower(dir string, trust Trust) (*Follower, error) {
	if err := os.MkdirAll(filepath.Join(dir, emergencyDir), 0o700); err != nil {
		return nil, fmt.Errorf("cannot create the folder for the gateway's policy: %w", err)
	}
	f := &Follower{dir: dir, line: lineage{anchors: trust}, state: splitState{State: &State{}}, raw: map[string][]byte{}}
	f.loadLinks()
	f.loadState()
	f.loadTail()
	f.loadEmergencies()
	f.loadKept()
	return f, nil
}

func (f *Follower) path(name string) string { return filepath.Join(f.dir, name) }

// loadState reads the state or, if that is broken, its copy, and repairs the other.
func (f *Follower) loadState() {
	var good []byte
	var mend []string
	broken := false
	for _, name := range stateFiles {
		data, err := os.ReadFile(f.path(name))
		if errors.Is(err, fs.ErrNotExist) {
			mend = append(mend, name)
			continue
		}
		if err == nil && good != nil && bytes.Equal(data, good) {
			continue
		}
		var s State
		var by PublicKey
		if err == nil {
			s, by, err = f.line.keptState(data)
		}
		if err != nil {
			f.setAside(name, err)
			mend = append(mend, name)
			broken = true
			continue
		}
		if good == nil || s.Revision > f.state.Revision {
			f.setState(splitKeys(s, APIKeys{}), by)
			good = data
		}
	}
	f.lost = f.lost || broken && good == nil
	for _, name := range mend {
		if good == nil {
			break
		}
		if err := durable.WriteFile(f.path(name), good, 0o600); err != nil {
			f.note("cannot rewrite the policy file %s: %w", name, err) // a full disk must not stop a gateway
		}
	}
}

// setAside records that a file is broken, and renames it. If the disk cannot be written, the
// file stays where it is.
func (f *Follower) setAside(name string, why error) {
	f.note("the policy file %s is damaged and was ignored: %w", name, why)
	if err := os.Rename(f.path(name), f.path(name)+brokenSuffix); err != nil {
		f.note("cannot rename the damaged policy file %s: %w", name, err)
	}
}

// loadTail replays the orders in the tail, and cuts off a torn end so that later records can be
// read.
func (f *Follower) loadTail() {
	data, err := os.ReadFile(f.path(tailFile))
	if errors.Is(err, fs.ErrNotExist) {
		f.clean = true
		return
	} else if err != nil {
		f.lost = true
		f.setAside(tailFile, err)
		return
	}
	records, good := splitTail(data)
	f.tail = len(records)
	if good < len(data) {
		f.lost = true
		f.note("the policy file %s is damaged at byte %d of %d, so the rest was ignored", tailFile, good, len(data))
	}
	for i, r := range records {
		if err := f.replay(r); err != nil {
			f.lost = true
			f.note("in %s, policy update %d of %d does not follow revision %d, so it and all later updates were ignored: %w", tailFile, i+1, len(records), f.state.Revision, err)
			break
		}
	}
	f.clean = good == len(data) || os.Truncate(f.path(tailFile), int64(good)) == nil
}

// replay applies one order of the tail.
func (f *Follower) replay(record []byte) error {
	o, head, by, err := f.line.keptOrder(record)
	if err != nil {
		return err
	}
	if o.Revision <= f.state.Revision {
		return nil // older than the state
	}
	next, err := f.state.applyOrder(&o, head)
	if err != nil {
		return err
	}
	f.setState(next, by)
	return nil
}

// splitTail splits a tail into records. good is the offset at which the valid ones end.
func splitTail(data []byte) (records [][]byte, good int) {
	for len(data)-good >= recordHeader {
		rest := data[good:]
		n := int(binary.BigEndian.Uint32(rest))
		if n > maxRecord || n > len(rest)-recordHeader {
			break
		}
		body := rest[recordHeader : recordHeader+n]
		if crc32.Checksum(body, castagnoli) != binary.BigEndian.Uint32(rest[4:]) {
			break
		}
		records = append(records, body)
		good += recordHeader + n
	}
	return records, good
}

// encodeTail returns the records of signed orders.
func encodeTail(orders [][]byte) (records []byte) {
	for _, signed := range orders {
		records = binary.BigEndian.AppendUint32(records, uint32(len(signed)))
		records = binary.BigEndian.AppendUint32(records, crc32.Checksum(signed, castagnoli))
		records = append(records, signed...)
	}
	return records
}

func remove(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (f *Follower) emergencyPath(id string) string { return filepath.Join(f.dir, emergencyDir, id) }

// loadEmergencies reads the stored emergency orders. It ignores their window, which was checked
// when they were accepted.
func (f *Follower) loadEmergencies() {
	entries, err := os.ReadDir(filepath.Join(f.dir, emergencyDir)) // sorted by name
	if err != nil {
		f.lost = true
		f.note("cannot read the stored emergency orders: %w", err)
	}
	for _, entry := range entries {
		name := entry.Name()
		path := f.emergencyPath(name)
		if strings.HasSuffix(name, ".tmp") || strings.HasSuffix(name, durable.Suffix) { // partly written: the order was never enforced from this file
			os.Remove(path)
			continue
		}
		var e Emergency
		data, err := os.ReadFile(path)
		if err == nil {
			e, err = OpenEmergency(data, f.Trust())
		}
		if err == nil && e.ID != name {
			err = fmt.Errorf("the file contains a different emergency order, %s", e.ID)
		}
		if err != nil {
			f.lost = true
			f.note("the stored emergency order %.40q is damaged and was ignored: %w", name, err)
			continue
		}
		f.raw[e.ID] = data
		f.emergencies = append(f.emergencies, e)
	}
	f.dropAdopted()
}
